package e2e

import (
	"fmt"
	"strings"
	"testing"

	"moniker/test/support/rig"
)

func TestRealClientsReadMessagesEvictedFromMemory(t *testing.T) {
	d := startDemo(t)
	for _, setting := range [][2]string{{"limit.history.messages", "20"}, {"rate.burst", "100"}} {
		d.mustAdmin(t, "setting", "set", setting[0], setting[1])
	}
	d.runSSH(t, "alice", "alice", "n1", "hello\n").Want(t, exitOK, "hello")
	lines := "alice: the disk is full\n"
	for n := range 40 {
		lines += fmt.Sprintf("line %d.\n", n)
	}
	d.runSSH(t, "bob", "bob", "n2", lines, "send", "--lines", "lobby").Want(t, exitOK)

	if r := d.runSSH(t, "alice", "alice", "n2", "", "history", "--raw", "--since", "2d", "lobby"); r.Out != "hello\n"+lines || r.Err != "" {
		t.Errorf("history: %+v", r)
	}
	if r := d.runSSH(t, "alice", "alice", "n2", "", "mentions"); !strings.Contains(r.Out, "the disk is full") || r.Err != "" {
		t.Errorf("mentions: %+v", r)
	}
	alice := d.openTerminal(t, "alice", "alice", "n2")
	alice.waitFor("#lobby alice>", waitTimeout)
	alice.assertShown("alice: the disk is full")
	alice.typeKeys("/history 30\r")
	alice.waitFor("For older ones: /history more", waitTimeout)
	alice.typeKeys("/history more\r")
	rig.Eventually(t, waitTimeout, "the first line is shown again", func() bool { return strings.Count(alice.Out.String(), "line 0.") == 2 })
}
