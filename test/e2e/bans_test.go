package e2e

import (
	"strings"
	"syscall"
	"testing"

	"moniker/test/support/rig"
)

// TestBannedNetworkIsRefusedUntilUnbanned checks that OpenSSH clients from a banned network see the reason, with and
// without a terminal, and that their sessions end on all nodes. Operators can still connect and remove the ban.
func TestBannedNetworkIsRefusedUntilUnbanned(t *testing.T) {
	d := startDemo(t)
	alice := d.logIn(t, "alice", "n2")
	d.runAdmin(t, "operator", "add", fingerprint(t, d.path("keys", "bob.pub"))).Want(t, exitOK)
	asOperator := func(words ...string) rig.Result {
		t.Helper()
		return d.runSSH(t, "bob", "bob", "n1", "", append([]string{"admin"}, words...)...)
	}
	rig.Eventually(t, waitTimeout, "bob is an operator", func() bool { return asOperator("ban", "list").Exit == exitOK })
	asOperator("ban", "add", "127.0.0.1/8", "--for", "2d", "--reason", "'a drill'").Want(t, exitOK, "127.0.0.0/8 is banned for 2 d.")
	alice.waitFor("127.0.0.0/8, which is your network, is banned from this cluster", waitTimeout)
	if exit := alice.waitForExit(); exit != exitRefused {
		t.Errorf("alice is put out with exit status %d", exit)
	}
	const told = "127.0.0.0/8, which is your network, is banned from this cluster for 2 d more: a drill."
	rig.Eventually(t, waitTimeout, "n3 has heard of it", func() bool {
		r := d.runSSH(t, "alice", "alice", "n3", "hello\n")
		return r.Exit == exitRefused && strings.Contains(r.Err, told)
	})
	d.runSSH(t, "alice", "alice", "n3", "", "who").Want(t, exitRefused, "moniker: "+told)
	d.awaitConvergence(t)
	back := d.openTerminal(t, "alice", "alice", "n1")
	back.waitFor("is banned from this cluster", waitTimeout)
	if back.waitForExit() != exitRefused || back.transcriptContains("Another nickname") {
		t.Errorf("alice, who came back, saw\n%s", back.screenText())
	}
	asOperator("ban", "list").Want(t, exitOK, "127.0.0.0/8", "a drill")
	asOperator("ban", "remove", "127.0.0.0/8").Want(t, exitOK, "127.0.0.0/8 is no longer banned.")
	rig.Eventually(t, waitTimeout, "alice may come in again", func() bool { return d.runSSH(t, "alice", "alice", "n3", "", "who").Exit == exitOK })
	d.logIn(t, "alice", "n3").waitFor("Welcome back, alice.", waitTimeout)
}

// TestBannedUserIsRefusedUntilUnbanned checks that a ban applies on every node, even if the user tries another
// nickname.
func TestBannedUserIsRefusedUntilUnbanned(t *testing.T) {
	d := startDemo(t)
	alice, mallory := d.logIn(t, "alice", "n1"), d.logIn(t, "mallory", "n2")
	d.runAdmin(t, "mute", "add", "mallory", "--for", "10m").Want(t, exitOK, "mallory (SHA256:")
	mallory.waitFor("You are muted in this cluster", waitTimeout)
	d.runAdmin(t, "nick", "rename", "mallory", "guest-1").Want(t, exitOK, "mallory is now called guest-1.")
	mallory.waitForPrompt("#lobby guest-1>")
	d.runAdmin(t, "ban", "add", "guest-1", "--reason", "a drill").Want(t, exitOK, "guest-1 (SHA256:", " is banned. 1 session ended.")
	mallory.waitFor("You are banned from this cluster: a drill.", waitTimeout)
	if exit := mallory.waitForExit(); exit != exitRefused {
		t.Errorf("mallory is put out with exit status %d", exit)
	}
	for _, node := range []string{"n1", "n3"} {
		rig.Eventually(t, waitTimeout, node+" has heard of it", func() bool {
			r := d.runSSH(t, "mallory", "another", node, "hello\n")
			return r.Exit == exitRefused && r.Err == "You are banned from this cluster: a drill.\n"
		})
	}
	d.runAdmin(t, "ban", "remove", "guest-1").Want(t, exitOK, "guest-1 is no longer banned.")
	d.runAdmin(t, "mute", "remove", "guest-1").Want(t, exitOK, "mallory is no longer muted.")
	d.awaitConvergence(t)
	if r := d.runSSH(t, "mallory", "mallory", "n3", "hello\n"); r.Exit != exitRefused || !strings.Contains(r.Err, "refuse the nickname mallory") {
		t.Errorf("with the name that an operator took away: %s", r)
	}
	back := d.openTerminal(t, "mallory", "guest-1", "n3")
	back.waitForPrompt("#lobby guest-1>")
	d.runAdmin(t, "nick", "rename", "guest-1", "mallory").Want(t, exitOK, "guest-1 is now called mallory.")
	back.waitForPrompt("#lobby mallory>")
	back.sendLine("that was a drill")
	alice.waitForMessage("mallory", "that was a drill", waitTimeout)
	d.runAdmin(t, "nick", "history", "mallory").Want(t, exitOK, "renamed by an operator")
}

// TestAdminAsksForConfirmationOnlyOnTerminal checks the confirmation prompt over the admin socket and over OpenSSH.
// The test bans an address. That ban needs confirmation because it affects every user of the demo, as they all
// connect from the same address.
func TestAdminAsksForConfirmationOnlyOnTerminal(t *testing.T) {
	d := startDemo(t)
	d.logIn(t, "alice", "n2")
	d.logIn(t, "mallory", "n2")
	d.mustAdmin(t, "operator", "add", d.path("keys", "bob.pub")).Want(t, exitOK)
	d.awaitConvergence(t)
	local := []string{program, "admin", "--dir", d.path("n1"), "ban", "add", "mallory", "--address"}
	remote := append([]string{"ssh", "-t"}, d.sshArgs(t, "bob", "bob", "n1", append([]string{"admin"}, local[4:]...)...)...)
	ask := func(line []string) *terminal {
		t.Helper()
		p := newTerminal(t, "bob", d.env, line...)
		p.waitFor("Ban the address anyway? [y/N]", waitTimeout)
		return p
	}
	for _, line := range [][]string{local, remote} {
		for _, keys := range []string{"n\r", "\x03", "\x04"} {
			p := ask(line)
			p.typeKeys(keys)
			if p.waitForExit() != exitRefused || !p.transcriptContains("nothing was changed") {
				t.Errorf("after %q:\n%s", keys, p.screenText())
			}
		}
	}
	if r := d.mustAdmin(t, "ban", "list"); strings.Contains(r.Out, "mallory") {
		t.Fatalf("without a yes: %s", r)
	}
	for _, line := range [][]string{local, remote} {
		p := ask(line)
		p.typeKeys("y\r")
		if p.waitForExit() != exitOK || !p.transcriptContains("127.0.0.1/32 is banned") {
			t.Errorf("after a yes:\n%s", p.screenText())
		}
	}
	run(t, d.env, "", local[0], local[1:]...).Want(t, exitOK, "is banned")
	for _, input := range []string{"", "the next line of a loop\n"} {
		run(t, d.env, input, "ssh", append([]string{"-tt"}, remote[2:]...)...).Want(t, exitOK, "is banned")
	}

	waiting := []*terminal{ask(local), ask(remote)}
	d.kill(t, "n1", syscall.SIGTERM)
	for _, p := range waiting {
		if p.waitForExit() != 3 || !p.transcriptContains("n1 is stopping") {
			t.Errorf("when the node stops:\n%s", p.screenText())
		}
	}
}
