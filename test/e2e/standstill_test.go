package e2e

import (
	"syscall"
	"testing"

	"moniker/test/rig"
)

// TestSuspendedClientGoesOn stops OpenSSH for longer than a client may be silent, as a closed laptop
// does. The others see that the user is gone. Then the terminal goes on, with the draft and with
// what was said meanwhile.
func TestSuspendedClientGoesOn(t *testing.T) {
	d := startDemo(t)
	d.change(t, "setting", "set", "keepalive.interval", "1s")
	d.settled(t)
	alice, bob := d.person(t, "alice", "n1"), d.person(t, "bob", "n2")
	alice.press("half a ")
	alice.waitForPrompt("#lobby alice> half a")
	if err := alice.Signal(syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	state := func(want string) func() bool {
		return func() bool { return ask[nickAnswer](t, d, "nick", "show", "alice").State == want }
	}
	rig.Eventually(t, waitMax, "alice is gone", state("grace"))
	bob.say("while you sleep")
	bob.hears("bob", "while you sleep", waitMax)
	if err := alice.Signal(syscall.SIGCONT); err != nil {
		t.Fatal(err)
	}
	alice.waitFor("1 message in the ", waitMax)
	alice.hears("bob", "while you sleep", waitMax)
	alice.waitForPrompt("#lobby alice> half a")
	rig.Eventually(t, waitMax, "alice is back", state("held"))
	alice.say("line")
	bob.hears("alice", "half a line", waitMax)
}
