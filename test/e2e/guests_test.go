package e2e

import (
	"strings"
	"testing"
)

// TestGuestsLogInWithoutKey checks with OpenSSH, which first tries to log in without a key. A user
// with a key never becomes a guest. A user without one becomes a guest if guests are allowed, and
// is otherwise told how to create a key.
func TestGuestsLogInWithoutKey(t *testing.T) {
	d := startDemo(t)
	keyless := func(name, node string) []string {
		args := d.sshArgs(t, "alice", name, node)
		return append([]string{"ssh", "-o", "PubkeyAuthentication=no", "-o", "BatchMode=no"}, args...)
	}
	out := newPerson(t, "carol", d.env, keyless("carol", "n1")...)
	out.waitFor("To make one: ssh-keygen -t ed25519", waitMax)
	if status := out.gone(); status == 0 {
		t.Error("somebody without a key is let in")
	}
	if r := d.admin(t, "setting", "set", "guests", "1"); r.Exit != 0 {
		t.Fatalf("%+v", r)
	}
	d.settled(t)
	alice := d.person(t, "alice", "n1")
	if text := alice.text(); strings.Contains(text, "guest") {
		t.Errorf("alice has a key and is greeted by\n%s", text)
	}
	carol := newPerson(t, "carol", d.env, keyless("carol", "n2")...)
	carol.waitFor("You are a guest: the name is yours until you leave.", waitMax)
	carol.waitForPrompt("#lobby carol>")
	carol.say("hello")
	alice.hears("carol", "hello", waitMax)
	alice.say("/names")
	alice.waitFor("carol (guest)", waitMax)
	owner := ask[nickAnswer](t, d, "nick", "show", "alice").Owner
	if want := fingerprint(t, d.path("keys", "alice.pub")); owner != want {
		t.Errorf("alice is %s's, want %s", owner, want)
	}
	carol.press("\x04")
	carol.waitFor("Bye. carol is free now.", waitMax)
	carol.gone()
	alice.waitFor("carol left", waitMax)
}
