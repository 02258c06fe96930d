package e2e

import (
	"syscall"
	"testing"

	"moniker/test/support/rig"
)

// The test suspends OpenSSH for longer than the keepalive timeout, as closing a laptop does, so the user's nickname
// enters its grace period. When the client resumes, it must still have its draft and show the messages posted in the
// meantime.
func TestSuspendedClientResumesWithDraftAndMissedMessages(t *testing.T) {
	d := startDemo(t)
	d.mustAdmin(t, "setting", "set", "keepalive.interval", "1s")
	d.awaitConvergence(t)
	alice, bob := d.logIn(t, "alice", "n1"), d.logIn(t, "bob", "n2")
	alice.typeKeys("half a ")
	alice.waitForPrompt("#lobby alice> half a")
	if err := alice.Signal(syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	state := func(want string) func() bool {
		return func() bool { return runAdminJSON[nickJSON](t, d, "nick", "show", "alice").State == want }
	}
	rig.Eventually(t, waitTimeout, "alice is gone", state("grace"))
	bob.sendLine("while you sleep")
	bob.waitForMessage("bob", "while you sleep", waitTimeout)
	if err := alice.Signal(syscall.SIGCONT); err != nil {
		t.Fatal(err)
	}
	alice.waitFor("1 message in the ", waitTimeout)
	alice.waitForMessage("bob", "while you sleep", waitTimeout)
	alice.waitForPrompt("#lobby alice> half a")
	rig.Eventually(t, waitTimeout, "alice is back", state("held"))
	alice.sendLine("line")
	bob.waitForMessage("alice", "half a line", waitTimeout)
}
