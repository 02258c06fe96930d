package e2e

import (
	"strings"
	"testing"
)

// enters types a line and waits until a text is on the screen.
func (p *pane) enters(line, want string) {
	p.t.Helper()
	p.types(line)
	p.keys("Enter")
	p.has(want)
}

func TestQuitAndNickKeepANameAndReleaseFreesIt(t *testing.T) {
	d := startDemo(t)
	frank := d.pane(t, "frank", "n1", 80, 24)
	frank.enters("/nick frank-lunch", "#lobby frank-lunch>")
	frank.enters("/quit", "Bye. frank-lunch stays yours")
	frank.gone()
	d.settled(t)
	for _, name := range []string{"frank", "frank-lunch"} {
		// The input of this terminal ends before the name is refused.
		r := run(t, d.env, "", "ssh", append([]string{"-tt"}, d.sshArgs(t, "mallory", name, "n2")...)...).Want(t, 1)
		if !strings.Contains(r.Out, name+" belongs to another key") {
			t.Errorf("%s: %s", name, r)
		}
	}
	frank = d.pane(t, "frank", "n3", 80, 24)
	frank.enters("/release", "frank is free")
	frank.gone()
	d.settled(t)
	d.terminal(t, "mallory", "frank", "n2").waitForPrompt("#lobby frank>")
}

func TestPrivateRoomTellsTheOwnersOfANameApart(t *testing.T) {
	d := startDemo(t)
	alice, former := d.pane(t, "alice", "n1", 200, 50), d.pane(t, "lena", "n2", 80, 24)
	alice.enters("/join crew", "#crew alice>")
	former.enters("/join crew", "#crew lena>")
	alice.enters("/private", "alice made #crew private")
	former.enters("/release", "lena is free")
	former.gone()
	d.settled(t)
	lena := d.terminal(t, "mallory", "lena", "n3")
	lena.waitForPrompt("#lobby lena>")
	lena.say("/join crew")
	lena.waitFor("That room is private.", waitMax)
	d.settled(t)
	alice.enters("/kick lena", "A member who was lena before has the key "+fingerprint(t, d.key(t, "lena")+".pub")[:15])
	alice.enters("/invite lena", "lena is invited to #crew")
	lena.waitFor("alice invites you to #crew", waitMax)
	lena.say("/join crew")
	lena.waitForPrompt("#crew lena>")
}

func TestKeyFromAnOperatorBringsRoomsMessagesAndSettings(t *testing.T) {
	d := startDemo(t)
	nora := d.pane(t, "nora", "n1", 80, 24)
	nora.enters("/set tz Europe/Berlin", " there\n")
	nora.enters("/join den", "#den nora>")
	nora.enters("/private", "nora made #den private")
	nora.enters("the plan", "nora  the plan")
	d.settled(t)
	d.pipe(t, "bob", "bob", "n2", "", "send", "@nora", "between us").Want(t, exitDone)
	nora.enters("/quit", "Bye.")
	nora.gone()
	d.change(t, "key", "add", "nora", fingerprint(t, d.key(t, "nora-new")+".pub"))
	d.settled(t)
	d.pipe(t, "nora-new", "nora", "n3", "", "history", "den").Want(t, exitDone, "the plan")
	d.pipe(t, "nora-new", "nora", "n3", "/query bob\n/set tz\n").Want(t, exitDone, "between us", "Europe/Berlin")
}
