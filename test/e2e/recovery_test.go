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

	"moniker/test/support/rig"
)

// restoreArgs returns the arguments that restore a backup as the given node.
func restoreArgs(n *rig.Node, backup string) []string {
	return []string{"restore", "--dir", n.Dir, "--from", backup, "--name", n.Name, "--ssh", n.SSH, "--peer", n.Peer}
}

// joinFreshNode starts a node with an empty data directory and joins it to the cluster through member.
func (d *demoCluster) joinFreshNode(t *testing.T, name, member string) {
	t.Helper()
	token := d.node(member).CreateToken(t)
	d.node(name).Wipe(t)
	d.node(name).Start(t, d.node(member).JoinFlags(t, token)...)
}

// awaitVoters waits until all n nodes of the cluster vote.
func (d *demoCluster) awaitVoters(t *testing.T, node string, n int) {
	t.Helper()
	rig.Eventually(t, waitTimeout, fmt.Sprintf("%d nodes vote", n), func() bool {
		return strings.Contains(d.runAdmin(t, node, "status").Out, fmt.Sprintf("%d of %d voters up", n, n))
	})
}

// seedChatData posts messages as alice and bob, so that a test can check that the messages survive a disaster
// recovery. It returns the fencing token of alice's nickname.
func seedChatData(t *testing.T, d *demoCluster) uint64 {
	t.Helper()
	alice, bob := d.logIn(t, "alice", "n1"), d.logIn(t, "bob", "n2")
	alice.sendLine("hello from before")
	bob.waitForMessage("alice", "hello from before", waitTimeout)
	bob.sendLine("/msg alice between us")
	alice.waitFor("between us", waitTimeout)
	alice.sendLine("/set clock seconds")
	alice.waitForPrompt("#lobby alice>")
	return parseFencingToken(t, runAdminJSON[nickJSON](t, d, "nick", "show", "alice").Token)
}

// checkChatDataRecovered checks that alice can log in with her old known_hosts and still has her nickname and
// messages. No other user may claim the nickname, and its fencing token must be greater than oldToken.
func checkChatDataRecovered(t *testing.T, d *demoCluster, node string, oldToken uint64) {
	t.Helper()
	if r := d.runSSH(t, "mallory", "alice", node, "me\n"); r.Exit == exitOK {
		t.Errorf("mallory is alice: %s", r)
	}
	alice := d.openTerminal(t, "alice", "alice", node)
	alice.waitForPrompt("#lobby alice>")
	alice.assertShown("Welcome back, alice.")
	alice.assertShown("hello from before")
	alice.sendLine("/query bob")
	alice.waitFor("between us", waitTimeout)
	alice.sendLine("/query")
	alice.sendLine("hello from after")
	rig.Eventually(t, waitTimeout, "alice is heard", func() bool {
		return regexp.MustCompile(`\d\d:\d\d:\d\d[ >] *alice  hello from after`).MatchString(alice.screenText())
	})
	if token := parseFencingToken(t, runAdminJSON[nickJSON](t, d, node, "nick", "show", "alice").Token); token <= oldToken {
		t.Errorf("alice has token %d, and had %d", token, oldToken)
	}
}

// TestBackupIsRestoredAfterTheLossOfAllNodes takes a backup over SSH as an operator, deletes all nodes, and rebuilds
// the cluster from the backup.
func TestBackupIsRestoredAfterTheLossOfAllNodes(t *testing.T) {
	d := startDemo(t)
	token := seedChatData(t, d)
	d.mustAdmin(t, "operator", "add", fingerprint(t, d.path("keys", "bob.pub")))
	backup := filepath.Join(d.base, "moniker.backup")
	saved := d.runSSH(t, "bob", "bob", "n2", "", "admin", "backup").Want(t, exitOK)
	if !strings.HasPrefix(saved.Err, "Keep this backup secret") {
		t.Errorf("stderr is %q", saved.Err)
	}
	if err := os.WriteFile(backup, []byte(saved.Out), 0o600); err != nil {
		t.Fatal(err)
	}
	if exit := d.stop(t, syscall.SIGTERM); exit != exitOK {
		t.Errorf("the demo ended with status %d", exit)
	}
	for _, n := range nodeNames() {
		d.node(n).Wipe(t)
	}

	restore := restoreArgs(d.node("n1"), backup)
	runMoniker(t, d.env, restore...).Want(t, exitOK, "Restored the backup that n2 created on ", "moniker serve --dir ")
	runMoniker(t, d.env, restore...).Want(t, exitRefused, "n1 is not empty.")
	d.restartNode(t, "n1")
	checkChatDataRecovered(t, d, "n1", token)
	d.joinFreshNode(t, "n2", "n1")
	d.joinFreshNode(t, "n3", "n1")
	d.awaitVoters(t, "n3", 3)
	bob := d.logIn(t, "bob", "n2")
	bob.assertMessageOnce("alice", "hello from before")
	bob.assertMessageOnce("alice", "hello from after")
	d.runSSH(t, "bob", "bob", "n2", "", "admin", "status").Want(t, exitOK, "quorum yes")
}

// TestClusterIsRecoveredFromSingleSurvivingNode runs `moniker recover` in a terminal and confirms its prompt. Another
// node of the old cluster restarts later and must not affect the new cluster.
func TestClusterIsRecoveredFromSingleSurvivingNode(t *testing.T) {
	d := startDemo(t)
	token := seedChatData(t, d)
	runMoniker(t, d.env, "recover", "--dir", d.path("n2"), "--yes").Want(t, exitRefused, "n2 is in use by a running node")
	d.stop(t, syscall.SIGTERM)
	d.node("n3").Wipe(t)

	operator := newTerminal(t, "the operator", d.env, program, "recover", "--dir", d.path("n2"))
	operator.waitFor("Type yes to continue:", waitTimeout)
	operator.assertShown("The data of n2 ends at entry ")
	operator.sendLine("yes")
	operator.waitFor("n2 is a cluster of its own now.", waitTimeout)
	if exit := operator.waitForExit(); exit != exitOK {
		t.Fatalf("exit status %d:\n%s", exit, operator.screenText())
	}
	d.restartNode(t, "n2")
	checkChatDataRecovered(t, d, "n2", token)

	old := d.node("n1")
	old.Relaunch(t)
	rig.Eventually(t, waitTimeout, "n1 runs alone", func() bool {
		return strings.Contains(d.runAdmin(t, "n1", "status").Out, "quorum no")
	})
	d.joinFreshNode(t, "n3", "n2")
	if s := d.awaitLeaderStatus(t, "n2"); len(s.Nodes) != 2 {
		t.Errorf("the new cluster has %+v", s.Nodes)
	}
	if old.Out.Has("n1 is ready") {
		t.Error("a node of the old cluster serves users")
	}
	stopNode(t, old.Process, syscall.SIGTERM)
	d.joinFreshNode(t, "n1", "n2")
	d.awaitVoters(t, "n1", 3)
	d.logIn(t, "bob", "n1").assertMessageOnce("alice", "hello from after")
}

// killAtIncreasingDelays runs a moniker command repeatedly and kills it after a longer delay each time, until the
// command finishes on its own. The two callbacks run before and after each attempt.
func (d *demoCluster) killAtIncreasingDelays(t *testing.T, args []string, before, after func()) {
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

// TestKilledRecoveryCanBeRepeated kills `moniker recover` and `moniker restore` at various points. Running the
// command again must always work and lose no data.
func TestKilledRecoveryCanBeRepeated(t *testing.T) {
	d := startDemo(t)
	token := seedChatData(t, d)
	saved, backup := filepath.Join(d.base, "saved"), filepath.Join(d.base, "backup")
	if err := os.WriteFile(backup, []byte(d.runAdmin(t, "n1", "backup").Want(t, exitOK).Out), 0o600); err != nil {
		t.Fatal(err)
	}
	d.stop(t, syscall.SIGTERM)
	if err := os.Rename(d.path("n2"), saved); err != nil {
		t.Fatal(err)
	}

	recoverArgs := []string{"recover", "--dir", d.path("n2"), "--yes"}
	d.killAtIncreasingDelays(t, recoverArgs, func() {
		d.node("n2").Wipe(t)
		if out, err := exec.Command("cp", "-a", saved, d.path("n2")).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	}, func() {
		runMoniker(t, d.env, recoverArgs...).Want(t, exitOK, "\n  moniker serve --dir ")
	})
	d.restartNode(t, "n2")
	checkChatDataRecovered(t, d, "n2", token)

	restore := restoreArgs(d.node("n1"), backup)
	d.killAtIncreasingDelays(t, restore, func() { d.node("n1").Wipe(t) }, func() {
		if r := runMoniker(t, d.env, restore...); r.Exit == exitRefused { // The killed restore had already finished.
			r.Want(t, exitRefused, "n1 is not empty.")
			runMoniker(t, d.env, "recover", "--dir", d.path("n1")).Want(t, exitOK, "n1 needs no other node for a majority.")
		}
	})
	d.restartNode(t, "n1")
	checkChatDataRecovered(t, d, "n1", token)
}
