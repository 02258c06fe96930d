package e2e

import (
	"fmt"
	"regexp"
	"slices"
	"syscall"
	"testing"
)

// The rules are tested in sshfront, on two nodes in one process. This is the program itself, with a
// terminal, a key file and an ssh_config.
func TestMonikerChatGoesOnWhileItsNodesAreKilled(t *testing.T) {
	const lines, each = 60, 20
	d := startDemo(t)
	d.change(t, "setting", "set", "rate.lines", "60000")
	bob := d.person(t, "bob", "n3")
	alice := newPerson(t, "alice", d.env, program, "chat", "-F", d.path("ssh_config"), "alice@n1") // it learns the others
	alice.waitFor("#lobby alice>", waitMax)
	var want []string
	for i := range lines {
		want = append(want, fmt.Sprint(i))
		text := fmt.Sprintf("n%d.", i)
		alice.press(text[:1])
		switch i {
		case each:
			bob.shows(0, fmt.Sprintf(`alice  n%d\.`, i-each/2), waitMax)
			d.kill(t, "n1", syscall.SIGKILL)
		case 2 * each:
			bob.shows(0, fmt.Sprintf(`alice  n%d\.`, i-each/2), waitMax)
			d.serve(t, "n1")
			d.kill(t, "n2", syscall.SIGKILL)
		}
		alice.press(text[1:] + "\r")
	}
	for _, p := range []*terminal{bob, alice} {
		p.shows(0, fmt.Sprintf(`alice  n%d\.`, lines-1), waitMax)
		var got []string
		for _, m := range regexp.MustCompile(`alice  n(\d+)\.`).FindAllStringSubmatch(p.shown(), -1) {
			got = append(got, m[1])
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s saw %v", p.name, got)
		}
	}
	alice.does(step{"/search from:alice after:1h", `n10\. \[50\]`})
	alice.does(step{"/search", `n0\. \[60\]`})
	alice.does(step{"/context 60", `n5\. \[55\]`})
	alice.press("/quit\r")
	if exit := alice.gone(); exit != exitDone {
		t.Errorf("moniker chat ended with status %d", exit)
	}
}
