package e2e

import (
	"strings"
	"testing"
)

// TestGuestsLogInWithoutKey checks guest logins with OpenSSH. A user who has a key must never become a guest, even
// though OpenSSH first tries to log in without a key. A user without a key becomes a guest if guests are allowed, and
// is otherwise shown how to create a key.
func TestGuestsLogInWithoutKey(t *testing.T) {
	d := startDemo(t)
	keyless := func(name, node string) []string {
		args := d.sshArgs(t, "alice", name, node)
		return append([]string{"ssh", "-o", "PubkeyAuthentication=no", "-o", "BatchMode=no"}, args...)
	}
	out := newTerminal(t, "carol", d.env, keyless("carol", "n1")...)
	out.waitFor("To create one: ssh-keygen -t ed25519", waitTimeout)
	if status := out.waitForExit(); status == 0 {
		t.Error("somebody without a key is let in")
	}
	if r := d.runAdmin(t, "setting", "set", "guests", "1"); r.Exit != 0 {
		t.Fatalf("setting set gave %+v, want status 0", r)
	}
	d.awaitConvergence(t)
	alice := d.logIn(t, "alice", "n1")
	if text := alice.screenText(); strings.Contains(text, "guest") {
		t.Errorf("alice has a key and is greeted by\n%s", text)
	}
	carol := newTerminal(t, "carol", d.env, keyless("carol", "n2")...)
	carol.waitFor("You are a guest: the nickname is yours until you leave.", waitTimeout)
	carol.waitForPrompt("#lobby carol>")
	carol.sendLine("hello")
	alice.waitForMessage("carol", "hello", waitTimeout)
	alice.sendLine("/names")
	alice.waitFor("carol (guest)", waitTimeout)
	owner := runAdminJSON[nickJSON](t, d, "nick", "show", "alice").Owner
	if want := fingerprint(t, d.path("keys", "alice.pub")); owner != want {
		t.Errorf("alice is %s's, want %s", owner, want)
	}
	carol.typeKeys("\x04")
	carol.waitFor("Bye. carol is free now.", waitTimeout)
	carol.waitForExit()
	alice.waitFor("carol left", waitTimeout)
}
