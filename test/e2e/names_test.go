package e2e

import (
	"strings"
	"testing"
)

// sendLineAndWait types a line, presses Enter and waits until want is on the screen.
func (p *tmuxPane) sendLineAndWait(line, want string) {
	p.t.Helper()
	p.typeText(line)
	p.pressKeys("Enter")
	p.waitFor(want)
}

func TestNicknameStaysOwnedUntilExplicitlyReleased(t *testing.T) {
	d := startDemo(t)
	frank := d.logInWithTmux(t, "frank", "n1", 80, 24)
	frank.sendLineAndWait("/nick frank-lunch", "#lobby frank-lunch>")
	frank.sendLineAndWait("/quit", "Bye. frank-lunch stays yours")
	frank.waitForExit()
	d.awaitConvergence(t)
	for _, name := range []string{"frank", "frank-lunch"} {
		// This terminal's input reaches EOF before the nickname is refused.
		r := run(t, d.env, "", "ssh", append([]string{"-tt"}, d.sshArgs(t, "mallory", name, "n2")...)...).Want(t, 1)
		if !strings.Contains(r.Out, name+" belongs to another key") {
			t.Errorf("%s: %s", name, r)
		}
	}
	frank = d.logInWithTmux(t, "frank", "n3", 80, 24)
	frank.sendLineAndWait("/release", "frank is free")
	frank.waitForExit()
	d.awaitConvergence(t)
	d.openTerminal(t, "mallory", "frank", "n2").waitForPrompt("#lobby frank>")
}

func TestNewNicknameOwnerDoesNotInheritPrivateRoomAccess(t *testing.T) {
	d := startDemo(t)
	alice, former := d.logInWithTmux(t, "alice", "n1", 200, 50), d.logInWithTmux(t, "lena", "n2", 80, 24)
	alice.sendLineAndWait("/join crew", "#crew alice>")
	former.sendLineAndWait("/join crew", "#crew lena>")
	alice.sendLineAndWait("/private", "alice made #crew private")
	former.sendLineAndWait("/release", "lena is free")
	former.waitForExit()
	d.awaitConvergence(t)
	lena := d.openTerminal(t, "mallory", "lena", "n3")
	lena.waitForPrompt("#lobby lena>")
	lena.sendLine("/join crew")
	lena.waitFor("That room is private.", waitTimeout)
	d.awaitConvergence(t)
	alice.sendLineAndWait("/kick lena", "A member who was lena before has the key "+fingerprint(t, d.keyPath(t, "lena")+".pub")[:15])
	alice.sendLineAndWait("/invite lena", "lena is invited to #crew")
	lena.waitFor("alice invites you to #crew", waitTimeout)
	lena.sendLine("/join crew")
	lena.waitForPrompt("#crew lena>")
}

func TestUserKeepsTheirDataWhenOperatorAddsNewKey(t *testing.T) {
	d := startDemo(t)
	nora := d.logInWithTmux(t, "nora", "n1", 80, 24)
	nora.sendLineAndWait("/set tz Europe/Berlin", " there\n")
	nora.sendLineAndWait("/join den", "#den nora>")
	nora.sendLineAndWait("/private", "nora made #den private")
	nora.sendLineAndWait("the plan", "nora  the plan")
	d.awaitConvergence(t)
	d.runSSH(t, "bob", "bob", "n2", "", "send", "@nora", "between us").Want(t, exitOK)
	nora.sendLineAndWait("/quit", "Bye.")
	nora.waitForExit()
	d.mustAdmin(t, "key", "add", "nora", fingerprint(t, d.keyPath(t, "nora-new")+".pub"))
	d.awaitConvergence(t)
	d.runSSH(t, "nora-new", "nora", "n3", "", "history", "den").Want(t, exitOK, "the plan")
	d.runSSH(t, "nora-new", "nora", "n3", "/query bob\n/set tz\n").Want(t, exitOK, "between us", "Europe/Berlin")
}
