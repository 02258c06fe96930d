package e2e

import (
	"strings"
	"testing"
)

func TestMentionSendsDesktopNotificationAndSetsWindowTitle(t *testing.T) {
	d := startDemo(t)
	withSSH := d.logIn(t, "nora", "n1")
	for _, line := range []string{"/join #quiet", "/notify mentions", "/join #noisy", "/set desktop on", "/set title on"} {
		withSSH.sendLine(line)
	}
	withSSH.waitFor("the title of your window counts", waitTimeout)
	withChat := newTerminal(t, "noel", d.env, program, "chat", "-F", d.path("ssh_config"), "-i", d.keyPath(t, "nora"), "nora@n2")
	withChat.waitFor(" nora>", waitTimeout)
	for _, text := range []string{"chatter", "@here the disk is full"} {
		d.runSSH(t, "nils", "nils", "n3", "", "send", "quiet", text)
	}
	for _, p := range []*terminal{withSSH, withChat} {
		p.waitFor("the disk is full", waitTimeout)
		p.typeKeys("/quit\r")
		p.waitForExit()
		for _, want := range []string{"\x1b]777;notify;moniker;#quiet nils: @here the disk is full\a", "\x1b]0;(1) moniker\a", "\x1b[22;0t", "\x1b[23;0t"} {
			if out := p.Out.String(); strings.Count(out, want) != 1 {
				t.Errorf("%s did not get %q once: %q", p.name, want, out)
			}
		}
	}
}
