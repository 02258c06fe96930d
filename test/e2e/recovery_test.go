package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"moniker/test/ports"
	"moniker/test/rig"
)

// addresses returns the --ssh and --peer options of the demo's node with a number, so that
// ssh_config reaches a new node in its place.
func (d *demo) addresses(number int) []string {
	at := d.port + number - 1
	return []string{"--ssh", fmt.Sprintf("127.0.0.1:%d", at), "--peer", fmt.Sprintf("127.0.0.1:%d", at+ports.Offset)}
}

// joins starts a node with an empty folder, which joins the cluster of another one.
func (d *demo) joins(t *testing.T, node string, number int, member string) {
	t.Helper()
	token := filepath.Join(d.base, "token")
	if err := os.WriteFile(token, []byte(d.admin(t, member, "token", "create").Want(t, exitDone).Out), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.RemoveAll(d.path(node)); err != nil {
		t.Fatal(err)
	}
	var at int
	fmt.Sscanf(member, "n%d", &at)
	line := []string{program, "serve", "--dir", d.path(node), "--name", node, "--join", d.addresses(at)[3], "--token", "@" + token}
	d.startNode(t, node+" is ready", append(line, d.addresses(number)...)...)
}

// awaitVoters waits until all n nodes of the cluster vote.
func (d *demo) awaitVoters(t *testing.T, node string, n int) {
	t.Helper()
	rig.Eventually(t, waitMax, fmt.Sprintf("%d nodes vote", n), func() bool {
		return strings.Contains(d.admin(t, node, "status").Out, fmt.Sprintf("%d of %d voters up", n, n))
	})
}

// talk has alice and bob say things that must outlive the cluster. It returns alice's token.
func talk(t *testing.T, d *demo) uint64 {
	t.Helper()
	alice, bob := d.person(t, "alice", "n1"), d.person(t, "bob", "n2")
	alice.say("hello from before")
	bob.hears("alice", "hello from before", waitMax)
	bob.say("/msg alice between us")
	alice.waitFor("between us", waitMax)
	alice.say("/set clock seconds")
	alice.waitForPrompt("#lobby alice>")
	return number(t, ask[nickAnswer](t, d, "nick", "show", "alice").Token)
}

// goesOn checks that alice finds her name and what was said, with the known_hosts of before, and
// that nobody else can have the name.
func goesOn(t *testing.T, d *demo, node string, before uint64) {
	t.Helper()
	if r := d.pipe(t, "mallory", "alice", node, "me\n"); r.Exit == exitDone {
		t.Errorf("mallory is alice: %s", r)
	}
	alice := d.terminal(t, "alice", "alice", node)
	alice.waitForPrompt("#lobby alice>")
	alice.wants("Welcome back, alice.")
	alice.wants("hello from before")
	alice.say("/query bob")
	alice.waitFor("between us", waitMax)
	alice.say("/query")
	alice.say("hello from after")
	rig.Eventually(t, waitMax, "alice is heard", func() bool {
		return regexp.MustCompile(`\d\d:\d\d:\d\d[ >] *alice  hello from after`).MatchString(alice.text())
	})
	if token := number(t, ask[nickAnswer](t, d, node, "nick", "show", "alice").Token); token <= before {
		t.Errorf("alice has token %d, and had %d", token, before)
	}
}

// TestBackupIsRestoredAfterTheLossOfAllNodes takes the backup by SSH, as an operator does.
func TestBackupIsRestoredAfterTheLossOfAllNodes(t *testing.T) {
	d := startDemo(t)
	token := talk(t, d)
	d.change(t, "operator", "add", fingerprint(t, d.path("keys", "bob.pub")))
	backup := filepath.Join(d.base, "moniker.backup")
	saved := d.pipe(t, "bob", "bob", "n2", "", "admin", "backup").Want(t, exitDone)
	if !strings.HasPrefix(saved.Err, "Keep this backup secret") {
		t.Errorf("stderr is %q", saved.Err)
	}
	if err := os.WriteFile(backup, []byte(saved.Out), 0o600); err != nil {
		t.Fatal(err)
	}
	if exit := d.stop(t, syscall.SIGTERM); exit != exitDone {
		t.Errorf("the demo ended with status %d", exit)
	}
	for _, n := range nodes() {
		if err := os.RemoveAll(d.path(n)); err != nil {
			t.Fatal(err)
		}
	}

	restore := append([]string{"restore", "--dir", d.path("n1"), "--from", backup, "--name", "n1"}, d.addresses(1)...)
	moniker(t, d.env, restore...).Want(t, exitDone, "Restored the backup that n2 made on ", "moniker serve --dir ")
	moniker(t, d.env, restore...).Want(t, exitRefused, "n1 is not empty.")
	d.serve(t, "n1")
	goesOn(t, d, "n1", token)
	d.joins(t, "n2", 2, "n1")
	d.joins(t, "n3", 3, "n1")
	d.awaitVoters(t, "n3", 3)
	bob := d.person(t, "bob", "n2")
	bob.heardOnce("alice", "hello from before")
	bob.heardOnce("alice", "hello from after")
	d.pipe(t, "bob", "bob", "n2", "", "admin", "status").Want(t, exitDone, "quorum yes")
}

// TestSurvivorOfThreeIsRecovered answers the command's question in a terminal. Another node of the
// old cluster starts again later, and harms nobody.
func TestSurvivorOfThreeIsRecovered(t *testing.T) {
	d := startDemo(t)
	token := talk(t, d)
	moniker(t, d.env, "recover", "--dir", d.path("n2"), "--yes").Want(t, exitRefused, "n2 is in use by a running node")
	d.stop(t, syscall.SIGTERM)
	if err := os.RemoveAll(d.path("n3")); err != nil {
		t.Fatal(err)
	}

	operator := newPerson(t, "the operator", d.env, program, "recover", "--dir", d.path("n2"))
	operator.waitFor("Type yes to go on:", waitMax)
	operator.wants("The data of n2 ends at entry ")
	operator.say("yes")
	operator.waitFor("n2 is a cluster of its own now.", waitMax)
	if exit := operator.gone(); exit != exitDone {
		t.Fatalf("exit status %d:\n%s", exit, operator.text())
	}
	d.serve(t, "n2")
	goesOn(t, d, "n2", token)

	old := d.launch(t, program, "serve", "--dir", d.path("n1"))
	rig.Eventually(t, waitMax, "n1 runs alone", func() bool {
		return strings.Contains(d.admin(t, "n1", "status").Out, "quorum no")
	})
	d.joins(t, "n3", 3, "n2")
	if s := d.status(t, "n2"); len(s.Nodes) != 2 {
		t.Errorf("the new cluster has %+v", s.Nodes)
	}
	if old.Out.Has("n1 is ready") {
		t.Error("a node of the old cluster serves users")
	}
	old.Signal(syscall.SIGTERM)
	old.Wait(waitMax)
	d.joins(t, "n1", 1, "n2")
	d.awaitVoters(t, "n1", 3)
	d.person(t, "bob", "n1").heardOnce("alice", "hello from after")
}

// killed runs a command again and again until it ends by itself, and kills it a little later each
// time. before runs before each try, and after runs after it.
func (d *demo) killed(t *testing.T, args []string, before, after func()) {
	t.Helper()
	for ended, delay := false, time.Duration(0); !ended; delay += delay/4 + 5*time.Millisecond*slower {
		before()
		c, err := spawn(program, d.env, args...)
		if err != nil {
			t.Fatal(err)
		}
		_, ended = c.Wait(delay)
		c.Kill()
		after()
	}
}

// TestKilledRecoveryCanBeRepeated kills recover and restore after different times. The folder can
// always be recovered or restored, and has everything.
func TestKilledRecoveryCanBeRepeated(t *testing.T) {
	d := startDemo(t)
	token := talk(t, d)
	saved, backup := filepath.Join(d.base, "saved"), filepath.Join(d.base, "backup")
	if err := os.WriteFile(backup, []byte(d.admin(t, "n1", "backup").Want(t, exitDone).Out), 0o600); err != nil {
		t.Fatal(err)
	}
	d.stop(t, syscall.SIGTERM)
	if err := os.Rename(d.path("n2"), saved); err != nil {
		t.Fatal(err)
	}
	remove := func(node string) {
		if err := os.RemoveAll(d.path(node)); err != nil {
			t.Fatal(err)
		}
	}

	again := []string{"recover", "--dir", d.path("n2"), "--yes"}
	d.killed(t, again, func() {
		remove("n2")
		if out, err := exec.Command("cp", "-a", saved, d.path("n2")).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	}, func() {
		moniker(t, d.env, again...).Want(t, exitDone, "\n  moniker serve --dir ")
	})
	d.serve(t, "n2")
	goesOn(t, d, "n2", token)

	restore := append([]string{"restore", "--dir", d.path("n1"), "--from", backup, "--name", "n1"}, d.addresses(1)...)
	d.killed(t, restore, func() { remove("n1") }, func() {
		if r := moniker(t, d.env, restore...); r.Exit == exitRefused { // it was done already
			r.Want(t, exitRefused, "n1 is not empty.")
			moniker(t, d.env, "recover", "--dir", d.path("n1")).Want(t, exitDone, "n1 needs no other node for a majority.")
		}
	})
	d.serve(t, "n1")
	goesOn(t, d, "n1", token)
}
