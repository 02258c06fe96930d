package e2e

import (
	"fmt"
	"regexp"
	"slices"
	"syscall"
	"testing"
)

// This test runs the real `moniker chat` binary with a terminal, a key file and an ssh_config. The details of session
// resumption are tested in sshfront, on two nodes in one process.
func TestMonikerChatFailsOverWhenNodesAreKilled(t *testing.T) {
	const lines, killEvery = 60, 20
	d := startDemo(t)
	d.mustAdmin(t, "setting", "set", "rate.lines", "60000")
	bob := d.logIn(t, "bob", "n3")
	alice := newTerminal(t, "alice", d.env, program, "chat", "-F", d.path("ssh_config"), "alice@n1") // The client discovers the other nodes.
	alice.waitFor("#lobby alice>", waitTimeout)
	var want []string
	for i := range lines {
		want = append(want, fmt.Sprint(i))
		text := fmt.Sprintf("n%d.", i)
		alice.typeKeys(text[:1])
		switch i {
		case killEvery:
			bob.waitForMatch(0, fmt.Sprintf(`alice  n%d\.`, i-killEvery/2), waitTimeout)
			d.kill(t, "n1", syscall.SIGKILL)
		case 2 * killEvery:
			bob.waitForMatch(0, fmt.Sprintf(`alice  n%d\.`, i-killEvery/2), waitTimeout)
			d.restartNode(t, "n1")
			d.kill(t, "n2", syscall.SIGKILL)
		}
		alice.typeKeys(text[1:] + "\r")
	}
	for _, p := range []*terminal{bob, alice} {
		p.waitForMatch(0, fmt.Sprintf(`alice  n%d\.`, lines-1), waitTimeout)
		var got []string
		for _, m := range regexp.MustCompile(`alice  n(\d+)\.`).FindAllStringSubmatch(p.transcript(), -1) {
			got = append(got, m[1])
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s saw %v", p.name, got)
		}
	}
	alice.runStep(commandStep{"/search from:alice after:1h", `n10\. \[50\]`})
	alice.runStep(commandStep{"/search", `n0\. \[60\]`})
	alice.runStep(commandStep{"/context 60", `n5\. \[55\]`})
	alice.typeKeys("/quit\r")
	if exit := alice.waitForExit(); exit != exitOK {
		t.Errorf("moniker chat ended with status %d", exit)
	}
}
