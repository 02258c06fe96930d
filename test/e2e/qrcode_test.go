package e2e

import (
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"

	"moniker/test/support/rig"
)

const (
	qrLabel  = "On Android"
	qrBlocks = "█▀▄"
)

// TestScannedCodeSubscribesToCallsAtNtfy plays bob, who scans the code and is then called by alice. Only the terminals
// at which bob asks for the code may show it.
func TestScannedCodeSubscribesToCallsAtNtfy(t *testing.T) {
	requireNtfy(t, "tmux", "zbarimg", "curl")
	c := startPushCluster(t)
	alice, secondTerminal := c.logIn(t, "alice", "n1"), c.logIn(t, "bob", "n1")
	secondTerminal.sendLine("/register")
	secondTerminal.waitFor("registered", waitTimeout)

	withSSH := c.startClientInTmux(t, "bob", 80, 24, c.sshLine(t, "bob", "TERM=tmux-256color"))
	withSSH.typeText("/set push on\r")
	link := c.scanCode(withSSH)
	topic := c.findWholeAddress(t, withSSH.textAboveCode())

	withChat := c.startClientInTmux(t, "bob", 80, 24, []string{"env", "-u", "NO_COLOR", program, "chat", "-F", c.path("ssh_config"), "bob@n2"})
	withChat.typeText("/set push\r")
	if other := c.scanCode(withChat); other != link || c.findWholeAddress(t, withChat.textAboveCode()) != topic {
		t.Errorf("moniker chat shows %s, want %s and its address:\n%s", other, link, withChat.screen())
	}

	stream := streamURL(t, link)
	if want := c.ntfy + "/" + topic + "/json"; stream != want {
		t.Fatalf("the link %s subscribes to %s, want %s", link, stream, want)
	}
	phone := c.launchAndAwaitOutput(t, `"open"`, "curl", "-sSN", "--noproxy", "*", stream)
	alice.sendLine("/join #ops") // She creates the room, because only its operators may call it.
	alice.waitForPrompt("#ops alice>")
	secondTerminal.sendLine("/join #ops")
	secondTerminal.waitForPrompt("#ops bob>")
	alice.sendLine("@all the database is down")
	phone.Out.Await(t, `"priority":5`)
	phone.Out.Await(t, "alice")

	// A terminal that shows the call has received all earlier output.
	alice.waitFor("Called ", waitTimeout)
	secondTerminal.waitFor("the database is down", waitTimeout)
	outputs := c.collectLogs(t)
	outputs["a colleague's terminal"] = alice.Out.String() + alice.transcript()
	outputs["the user's second terminal"] = secondTerminal.Out.String() + secondTerminal.transcript()
	assertNoSecret(t, outputs, strings.TrimPrefix(topic, "moniker-"), "ntfy://", qrLabel)
	assertNoSecret(t, outputs, strings.Split(qrBlocks, "")...)
}

func TestNtfyAddressIsWholeWithAndWithoutCode(t *testing.T) {
	requireNtfy(t, "tmux", "zbarimg")
	c := startPushCluster(t)
	for _, tc := range []struct {
		user          string
		width, height int
		variable      string
		setting       string
		hasCode       bool
	}{
		{user: "forty", width: 40, height: 24, hasCode: true},
		{user: "smallest", width: 37, height: 22, hasCode: true},
		{user: "sixteen", width: 80, height: 24, variable: "TERM=screen", hasCode: true},
		{user: "narrow", width: 36, height: 24},
		{user: "low", width: 80, height: 21},
		{user: "nocolor", width: 80, height: 24, variable: "NO_COLOR=1"},
		{user: "colouroff", width: 80, height: 24, setting: "/set colour off\r"},
	} {
		t.Run(tc.user, func(t *testing.T) {
			line := c.sshLine(t, tc.user, strings.Fields("TERM=tmux-256color "+tc.variable)...)
			p := c.startClientInTmux(t, tc.user, tc.width, tc.height, line)
			room := "#" + tc.user // Notices about the other users must not scroll the screen.
			p.typeText("/join " + room + "\r")
			rig.Eventually(t, waitTimeout, "the user is in "+room, func() bool { return p.endsWithPrompt(p.screen(), room) })
			p.typeText(tc.setting + "/register\r/set push on\r")
			if tc.hasCode {
				stream := streamURL(t, c.scanCode(p))
				if topic := c.findWholeAddress(t, p.capture("-J", "-S", "-")); stream != c.ntfy+"/"+topic+"/json" {
					t.Errorf("the code subscribes to %s, want the topic %s", stream, topic)
				}
				return
			}
			p.waitFor(c.ntfy)
			p.typeText("/names\r") // A code would come before the answer to this command.
			p.waitFor(", 1: " + tc.user)
			c.checkAddressWithoutCode(t, p.capture("-J", "-S", "-"))
		})
	}

	t.Run("pipe", func(t *testing.T) {
		answer := c.runSSH(t, "pipe", "pipe", "n2", "/register\n/set push on\n/set push\n").Want(t, exitOK)
		c.checkAddressWithoutCode(t, answer.Out+answer.Err)
	})
}

// sshLine returns the command line that logs a user in with colours, unless one of the variables turns them off.
func (c pushCluster) sshLine(t *testing.T, user string, variables ...string) []string {
	t.Helper()
	return slices.Concat([]string{"env", "-u", "NO_COLOR", "-u", "COLORTERM"}, variables,
		[]string{"ssh", "-o", "SendEnv=NO_COLOR"}, c.sshArgs(t, user, user, "n2"))
}

// scanCode waits for a QR code with a prompt below it, and returns the code's text. It fails the test unless zbarimg
// reads the same text on a dark and on a light terminal.
func (c pushCluster) scanCode(p *tmuxPane) (link string) {
	p.t.Helper()
	isDrawn := func() bool {
		screen := p.screen()
		return strings.ContainsAny(screen, qrBlocks) && strings.HasSuffix(screen, ">")
	}
	if !rig.WaitUntil(waitTimeout, isDrawn) {
		p.t.Fatalf("%s has no QR code:\n%s", p.name, p.screenWithScrollback())
	}
	for theme, defaults := range terminalThemes() {
		scan := run(p.t, c.env, "", "zbarimg", "--quiet", "--raw", "--nodbus", "-Sdisable", "-Sqrcode.enable", p.screenshot(defaults))
		text := strings.TrimSuffix(scan.Out, "\n")
		if scan.Exit != exitOK || (link != "" && text != link) {
			p.t.Fatalf("the scan of a %s terminal fails or differs from %q: %s\n%s", theme, link, scan, p.screen())
		}
		link = text
	}
	return link
}

// textAboveCode returns the visible text above the QR code, with wrapped rows joined.
func (p *tmuxPane) textAboveCode() string {
	p.t.Helper()
	screen := p.capture("-J")
	return screen[:strings.IndexAny(screen, qrBlocks)]
}

// streamURL returns the URL at which ntfy's Android app subscribes when it opens a link.
func streamURL(t *testing.T, link string) string {
	t.Helper()
	parts, err := url.Parse(link)
	if err != nil || parts.Scheme != "ntfy" {
		t.Fatalf("%q is not a link for ntfy's app: %v", link, err)
	}
	scheme := "https"
	if parts.Query().Get("secure") == "false" {
		scheme = "http"
	}
	return scheme + "://" + parts.Host + parts.Path + "/json"
}

// findWholeAddress returns the topic in a text. It fails the test unless the whole address is on a line of its own.
func (c pushCluster) findWholeAddress(t *testing.T, text string) (topic string) {
	t.Helper()
	topic = findTopic(t, c.ntfy, text)
	assertMatches(t, text, `(?m)^`+regexp.QuoteMeta(c.ntfy)+`/moniker-[a-z2-7_]{26} *$`)
	return topic
}

// checkAddressWithoutCode checks that a text has the whole address, and no part of a QR code.
func (c pushCluster) checkAddressWithoutCode(t *testing.T, text string) {
	t.Helper()
	c.findWholeAddress(t, text)
	if strings.ContainsAny(text, qrBlocks+"\x1b\ufffd") || strings.Contains(text, qrLabel) {
		t.Errorf("want no label, block characters or escape bytes in:\n%s", text)
	}
}
