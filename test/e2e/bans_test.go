package e2e

import (
	"strings"
	"syscall"
	"testing"

	"moniker/test/rig"
)

// TestNetworkBanAndUnban checks with OpenSSH that clients from a banned network are told the
// reason, with and without a terminal, and that their sessions on all nodes end. Operators can
// always connect and remove the ban.
func TestNetworkBanAndUnban(t *testing.T) {
	d := startDemo(t)
	alice := d.person(t, "alice", "n2")
	d.admin(t, "operator", "add", fingerprint(t, d.path("keys", "bob.pub"))).Want(t, exitDone)
	asOperator := func(words ...string) rig.Result {
		t.Helper()
		return d.pipe(t, "bob", "bob", "n1", "", append([]string{"admin"}, words...)...)
	}
	rig.Eventually(t, waitMax, "bob is an operator", func() bool { return asOperator("ban", "list").Exit == exitDone })
	asOperator("ban", "add", "127.0.0.1/8", "--for", "2d", "--reason", "'a drill'").Want(t, exitDone, "127.0.0.0/8 is banned for 2 d.")
	alice.waitFor("127.0.0.0/8, which is your network, is banned from this cluster", waitMax)
	if exit := alice.gone(); exit != exitRefused {
		t.Errorf("alice is put out with exit status %d", exit)
	}
	const told = "127.0.0.0/8, which is your network, is banned from this cluster for 2 d more: a drill."
	rig.Eventually(t, waitMax, "n3 has heard of it", func() bool {
		r := d.pipe(t, "alice", "alice", "n3", "hello\n")
		return r.Exit == exitRefused && strings.Contains(r.Err, told)
	})
	d.pipe(t, "alice", "alice", "n3", "", "who").Want(t, exitRefused, "moniker: "+told)
	d.settled(t)
	back := d.terminal(t, "alice", "alice", "n1")
	back.waitFor("is banned from this cluster", waitMax)
	if back.gone() != exitRefused || back.saw("Another name") {
		t.Errorf("alice, who came back, saw\n%s", back.text())
	}
	asOperator("ban", "list").Want(t, exitDone, "127.0.0.0/8", "a drill")
	asOperator("ban", "remove", "127.0.0.0/8").Want(t, exitDone, "127.0.0.0/8 is no longer banned.")
	rig.Eventually(t, waitMax, "alice may come in again", func() bool { return d.pipe(t, "alice", "alice", "n3", "", "who").Exit == exitDone })
	d.person(t, "alice", "n3").waitFor("Welcome back, alice.", waitMax)
}

// TestUserBanAndUnban checks that a ban holds on every node, also for other names of the user.
func TestUserBanAndUnban(t *testing.T) {
	d := startDemo(t)
	alice, mallory := d.person(t, "alice", "n1"), d.person(t, "mallory", "n2")
	d.admin(t, "mute", "add", "mallory", "--for", "10m").Want(t, exitDone, "mallory (SHA256:")
	mallory.waitFor("You are muted in this cluster", waitMax)
	d.admin(t, "nick", "rename", "mallory", "guest-1").Want(t, exitDone, "mallory is now called guest-1.")
	mallory.waitForPrompt("#lobby guest-1>")
	d.admin(t, "ban", "add", "guest-1", "--reason", "a drill").Want(t, exitDone, "guest-1 (SHA256:", " is banned. 1 session ended.")
	mallory.waitFor("You are banned from this cluster: a drill.", waitMax)
	if exit := mallory.gone(); exit != exitRefused {
		t.Errorf("mallory is put out with exit status %d", exit)
	}
	for _, node := range []string{"n1", "n3"} {
		rig.Eventually(t, waitMax, node+" has heard of it", func() bool {
			r := d.pipe(t, "mallory", "another", node, "hello\n")
			return r.Exit == exitRefused && r.Err == "You are banned from this cluster: a drill.\n"
		})
	}
	d.admin(t, "ban", "remove", "guest-1").Want(t, exitDone, "guest-1 is no longer banned.")
	d.admin(t, "mute", "remove", "guest-1").Want(t, exitDone, "mallory is no longer muted.")
	d.settled(t)
	if r := d.pipe(t, "mallory", "mallory", "n3", "hello\n"); r.Exit != exitRefused || !strings.Contains(r.Err, "refuse the name mallory") {
		t.Errorf("with the name that an operator took away: %s", r)
	}
	back := d.terminal(t, "mallory", "guest-1", "n3")
	back.waitForPrompt("#lobby guest-1>")
	d.admin(t, "nick", "rename", "guest-1", "mallory").Want(t, exitDone, "guest-1 is now called mallory.")
	back.waitForPrompt("#lobby mallory>")
	back.say("that was a drill")
	alice.hears("mallory", "that was a drill", waitMax)
	d.admin(t, "nick", "history", "mallory").Want(t, exitDone, "renamed by an operator")
}

// TestAdminAsksOnlyAtATerminal checks the question through the socket and through OpenSSH. All users of a demo
// come from one address.
func TestAdminAsksOnlyAtATerminal(t *testing.T) {
	d := startDemo(t)
	d.person(t, "alice", "n2")
	d.person(t, "mallory", "n2")
	d.change(t, "operator", "add", d.path("keys", "bob.pub")).Want(t, exitDone)
	d.settled(t)
	local := []string{program, "admin", "--dir", d.path("n1"), "ban", "add", "mallory", "--address"}
	remote := append([]string{"ssh", "-t"}, d.sshArgs(t, "bob", "bob", "n1", append([]string{"admin"}, local[4:]...)...)...)
	ask := func(line []string) *terminal {
		t.Helper()
		p := newPerson(t, "bob", d.env, line...)
		p.waitFor("Ban the address all the same? [y/N]", waitMax)
		return p
	}
	for _, line := range [][]string{local, remote} {
		for _, keys := range []string{"n\r", "\x03", "\x04"} {
			p := ask(line)
			p.press(keys)
			if p.gone() != exitRefused || !p.saw("nothing was changed") {
				t.Errorf("after %q:\n%s", keys, p.text())
			}
		}
	}
	if r := d.change(t, "ban", "list"); strings.Contains(r.Out, "mallory") {
		t.Fatalf("without a yes: %s", r)
	}
	for _, line := range [][]string{local, remote} {
		p := ask(line)
		p.press("y\r")
		if p.gone() != exitDone || !p.saw("127.0.0.1/32 is banned") {
			t.Errorf("after a yes:\n%s", p.text())
		}
	}
	run(t, d.env, "", local[0], local[1:]...).Want(t, exitDone, "is banned")
	for _, input := range []string{"", "the next line of a loop\n"} {
		run(t, d.env, input, "ssh", append([]string{"-tt"}, remote[2:]...)...).Want(t, exitDone, "is banned")
	}

	waiting := []*terminal{ask(local), ask(remote)}
	d.kill(t, "n1", syscall.SIGTERM)
	for _, p := range waiting {
		if p.gone() != 3 || !p.saw("n1 is stopping") {
			t.Errorf("when the node stops:\n%s", p.text())
		}
	}
}
