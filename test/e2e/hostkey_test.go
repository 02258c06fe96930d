package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"moniker/test/rig"
)

// sshUser has a home folder, and reaches each node by its port, without a HostKeyAlias.
type sshUser struct {
	t          *testing.T
	d          *demo
	name, home string
}

// sshUser returns a user who has logged in at some nodes. ssh does not look at $HOME, so the configuration names
// known_hosts, and turns UpdateHostKeys on again.
func (d *demo) sshUser(t *testing.T, name string, nodes ...int) sshUser {
	t.Helper()
	u := sshUser{t, d, name, t.TempDir()}
	config := fmt.Sprintf("User %s\nIdentityFile %s\nUserKnownHostsFile %s/.ssh/known_hosts\nUpdateHostKeys yes\nHashKnownHosts yes\n"+
		"StrictHostKeyChecking accept-new\nGlobalKnownHostsFile /dev/null\nIdentitiesOnly yes\nIdentityAgent none\n", name, d.key(t, name), u.home)
	if err := os.Mkdir(filepath.Join(u.home, ".ssh"), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(u.home, "config"), []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, node := range nodes {
		u.run(node, "send", "lobby", "hello").Want(t, exitDone)
	}
	return u
}

// args returns the arguments of ssh or moniker chat for a node, which is counted from 1.
func (u sshUser) args(node int) []string {
	return []string{"-F", filepath.Join(u.home, "config"), "-p", strconv.Itoa(u.d.port + node - 1), "127.0.0.1"}
}

func (u sshUser) run(node int, command ...string) rig.Result {
	u.t.Helper()
	return run(u.t, u.d.env, "", "ssh", append(u.args(node), command...)...)
}

// open logs in at a terminal.
func (u sshUser) open(node int, client ...string) *terminal {
	u.t.Helper()
	p := newPerson(u.t, u.name, u.d.env, append(client, u.args(node)...)...)
	p.waitFor("#lobby "+u.name+">", waitMax)
	return p
}

var addsHostKey = regexp.MustCompile(`(?m)^sed .*`)

// leavesUntold ends a session in which the command that adds a host key must not have been shown.
func (p *terminal) leavesUntold() {
	p.t.Helper()
	p.does(step{"/hostkey " + p.name, `\[done\]`}) // by its answer the node has heard from the client
	p.say("/quit")
	if exit := p.gone(); exit != exitDone || p.saw("sed -i") {
		p.t.Errorf("%s has the exit status %d and was shown\n%s", p.name, exit, p.shown())
	}
}

func TestUsersOfOneAndOfTwoNodesGetThroughAHostKeyRotation(t *testing.T) {
	d := startDemo(t)
	var (
		two    = d.sshUser(t, "two", 1, 2)
		one    = d.sshUser(t, "one", 1)
		script = d.sshUser(t, "script", 1)
		absent = d.sshUser(t, "absent", 1)
		stays  = d.sshUser(t, "stays", 1)
		chat   = d.sshUser(t, "chat", 3)
	)
	wantPending := func(want ...string) {
		t.Helper()
		var got []string
		rig.Holds(waitMax, func() bool {
			got = nil
			for _, p := range ask[[]map[string]any](t, d, "n1", "hostkey", "pending") {
				got = append(got, fmt.Sprint(p["nick"]))
			}
			return slices.Equal(got, want)
		})
		shown := d.change(t, "n1", "hostkey", "show").Out
		if !slices.Equal(got, want) || !strings.Contains(shown, fmt.Sprintf("Of 6 users in the last 30 days, %d have", len(want))) {
			t.Fatalf("%v are pending, want %v:\n%s", got, want, shown)
		}
	}
	open, carried := stays.open(1, "ssh"), chat.open(3, program, "chat")

	d.change(t, "n1", "hostkey", "rotate")
	open.shows(0, `sed -i`, waitMax)
	wantPending("absent", "one", "script", "stays", "two")

	script.run(1, "help").Want(t, exitDone)
	one.open(1, "ssh").leavesUntold()
	wantPending("absent", "stays", "two")
	one.open(1, "ssh").leavesUntold() // now ssh asks for nothing
	failedOver := one.open(2, "ssh")  // for which ssh records only the old key
	failedOver.shows(0, `sed -i`, waitMax)
	failedOver.say("/quit")
	failedOver.gone()

	narrow := d.paneWith(t, "two", 44, 50, two.args(1))
	var command string
	rig.Eventually(t, waitMax, "the user of two nodes is told", func() bool {
		command = addsHostKey.FindString(narrow.captured("-J")) // as a selection copies it
		return strings.Contains(command, "known_hosts")
	})
	wantPending("absent", "stays", "two")
	if added := run(t, append(slices.Clip(d.env), "HOME="+two.home), "", "sh", "-c", command).Want(t, 0).Out; strings.Count(added, "\n") != 2 {
		t.Fatalf("%s prints\n%s", command, added)
	}
	narrow.types("/hostkey done\r")
	wantPending("absent", "stays")
	two.open(2, "ssh").leavesUntold()

	d.change(t, "n1", "hostkey", "rotate", "--finish").Want(t, exitDone, "2 have not learned", "absent")
	for _, r := range []rig.Result{two.run(1, "help"), two.run(2, "help"), one.run(1, "help"), script.run(1, "help")} {
		r.Want(t, exitDone)
	}
	absent.run(1, "help").Want(t, 255, "HOST IDENTIFICATION HAS CHANGED")
	lines := regexp.MustCompile(`(?m)^.* ssh-ed25519 .*`).FindAllString(d.change(t, "n1", "hostkey", "show").Out, -1)
	if err := os.WriteFile(filepath.Join(absent.home, ".ssh", "known_hosts"), []byte(strings.Join(lines, "\n")+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	absent.run(2, "-o", "StrictHostKeyChecking=yes", "help").Want(t, exitDone)

	d.kill(t, "n3", syscall.SIGKILL)
	carried.say("at another node")
	open.hears("chat", "at another node", waitMax)
	carried.leavesUntold()
}
