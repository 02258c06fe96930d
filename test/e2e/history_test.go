package e2e

import (
	"fmt"
	"strings"
	"testing"

	"moniker/test/rig"
)

func TestRealClientsReadWhatTheStateHasDropped(t *testing.T) {
	d := startDemo(t)
	for _, setting := range [][2]string{{"limit.history.messages", "20"}, {"rate.burst", "100"}} {
		d.change(t, "setting", "set", setting[0], setting[1])
	}
	d.pipe(t, "alice", "alice", "n1", "hello\n").Want(t, exitDone, "hello")
	lines := "alice: the disk is full\n"
	for n := range 40 {
		lines += fmt.Sprintf("line %d.\n", n)
	}
	d.pipe(t, "bob", "bob", "n2", lines, "send", "--lines", "lobby").Want(t, exitDone)

	if r := d.pipe(t, "alice", "alice", "n2", "", "history", "--raw", "--since", "2d", "lobby"); r.Out != "hello\n"+lines || r.Err != "" {
		t.Errorf("history: %+v", r)
	}
	if r := d.pipe(t, "alice", "alice", "n2", "", "mentions"); !strings.Contains(r.Out, "the disk is full") || r.Err != "" {
		t.Errorf("mentions: %+v", r)
	}
	alice := d.terminal(t, "alice", "alice", "n2")
	alice.waitFor("#lobby alice>", waitMax)
	alice.wants("alice: the disk is full")
	alice.press("/history 30\r")
	alice.waitFor("For older ones: /history more", waitMax)
	alice.press("/history more\r")
	rig.Eventually(t, waitMax, "the first line is shown again", func() bool { return strings.Count(alice.Out.String(), "line 0.") == 2 })
}
