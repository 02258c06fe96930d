package e2e

import (
	"fmt"
	"strings"
	"testing"
)

func TestUnreadMentionsAreShownAtLogin(t *testing.T) {
	d := startDemo(t)
	d.mustAdmin(t, "setting", "set", "rate.lines", "60000")
	rooms := []string{"dev", "ops", "design", "random", "lobby"}
	mentions := map[string]string{"dev": "please review PR 91", "ops": "db2 is full again", "lobby": "are you in today?"}
	for _, room := range rooms[:4] {
		d.runSSH(t, "bob", "bob", "n1", "", "join", room)
	}
	for _, room := range rooms {
		var lines strings.Builder
		for i := range 100 {
			if text, ok := mentions[room]; ok && i == 3 {
				fmt.Fprintln(&lines, "bob:", text)
			} else {
				fmt.Fprintln(&lines, "chatter", i)
			}
		}
		if r := d.runSSH(t, "alice", "alice", "n2", lines.String(), "send", "--lines", room); r.Exit != exitOK {
			t.Fatalf("send: %+v", r)
		}
	}
	for _, login := range []func() *terminal{
		func() *terminal { return d.openTerminal(t, "bob", "bob", "n2") },
		func() *terminal {
			return newTerminal(t, "bob", d.env, program, "chat", "-F", d.path("ssh_config"), "-i", d.keyPath(t, "bob"), "bob@n2")
		},
	} {
		bob := login()
		bob.waitFor("#random bob>", waitTimeout)
		for room, text := range mentions {
			bob.assertShown(">#" + room + " alice  bob: " + text)
		}
		bob.assertShown("3 messages for you; /mentions")
		bob.Close()
	}
}
