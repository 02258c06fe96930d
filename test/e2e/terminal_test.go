package e2e

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"moniker/test/support/rig"
)

const (
	screenWidth  = 80
	screenHeight = 60 // high enough that nothing scrolls away
)

// terminal is an emulated terminal that runs OpenSSH or another client.
type terminal struct {
	*rig.Terminal
	t    *testing.T
	name string
}

// logIn connects a user with their own nickname and key, and waits for the prompt.
func (d *demoCluster) logIn(t *testing.T, name, node string) *terminal {
	t.Helper()
	p := d.openTerminal(t, name, name, node)
	p.waitFor("#lobby "+name+">", waitTimeout)
	return p
}

// openTerminal starts ssh in a terminal with the given nickname and the key of keyOwner. It does not wait for the
// prompt.
func (d *demoCluster) openTerminal(t *testing.T, keyOwner, name, node string) *terminal {
	t.Helper()
	return newTerminal(t, name, d.env, append([]string{"ssh"}, d.sshArgs(t, keyOwner, name, node)...)...)
}

// newTerminal runs a command in an emulated terminal.
func newTerminal(t *testing.T, name string, env []string, line ...string) *terminal {
	t.Helper()
	return newTerminalOfWidth(t, screenWidth, name, env, line...)
}

func newTerminalOfWidth(t *testing.T, width int, name string, env []string, line ...string) *terminal {
	t.Helper()
	term, err := rig.StartInTerminal(rig.Command(env, line...), width, screenHeight)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(term.Close)
	return &terminal{term, t, name}
}

// dateSeparator matches the row that is shown above the first message of a new day.
var dateSeparator = regexp.MustCompile(`^-- (Mon|Tue|Wed|Thu|Fri|Sat|Sun) \d+ [A-Z][a-z]{2}( \d{4})? -*$`)

// rows returns the rows of the screen, without trailing spaces and without date separators.
func (p *terminal) rows() []string {
	return slices.DeleteFunc(p.Screen.Rows(), dateSeparator.MatchString)
}

func (p *terminal) screenText() string { return strings.Join(p.rows(), "\n") }

func (p *terminal) screenContains(s string) bool { return strings.Contains(p.screenText(), s) }

var controlSequence = regexp.MustCompile(`\x1b\[[0-?]*[ -/]*[@-~]|\x1b\][^\x07\x1b]*(\x07|\x1b\\)`)

// transcript returns everything that was ever on the screen, without control sequences.
func (p *terminal) transcript() string { return controlSequence.ReplaceAllString(p.Out.String(), "") }

// transcriptContains reports whether the text is or was on the screen.
func (p *terminal) transcriptContains(s string) bool { return strings.Contains(p.transcript(), s) }

// waitFor waits until the text is on the screen.
func (p *terminal) waitFor(s string, timeout time.Duration) {
	p.t.Helper()
	if !rig.WaitUntil(timeout, func() bool { return p.screenContains(s) }) {
		p.t.Fatalf("%s does not see %q within %s; the screen is\n%s", p.name, s, timeout, p.screenText())
	}
}

// waitUntil waits for an effect of what the user has typed, and prints the user's screen if it does not occur.
func (p *terminal) waitUntil(what string, ok func() bool) {
	p.t.Helper()
	if !rig.WaitUntil(waitTimeout, ok) {
		p.t.Fatalf("not within %s: %s; the screen of %s is\n%s", waitTimeout, what, p.name, p.screenText())
	}
}

// waitForPrompt waits until the last row of the screen equals prompt.
func (p *terminal) waitForPrompt(prompt string) {
	p.t.Helper()
	if !rig.WaitUntil(waitTimeout, func() bool { return p.lastRow() == prompt }) {
		p.t.Fatalf("%s has no prompt %q within %s; the screen is\n%s", p.name, prompt, waitTimeout, p.screenText())
	}
}

func (p *terminal) lastRow() string {
	rows := p.rows()
	if len(rows) == 0 {
		return ""
	}
	return rows[len(rows)-1]
}

// assertShown fails the test unless s is or was on the screen.
func (p *terminal) assertShown(s string) {
	p.t.Helper()
	if !p.transcriptContains(s) && !p.screenContains(s) {
		p.t.Fatalf("%s has not seen %q; the screen is\n%s", p.name, s, p.screenText())
	}
}

// typeKeys sends raw keystrokes to the terminal.
func (p *terminal) typeKeys(keys string) {
	p.t.Helper()
	if _, err := p.Keyboard.WriteString(keys); err != nil {
		p.t.Fatalf("%s cannot type: %v; the screen is\n%s", p.name, err, p.screenText())
	}
}

// sendLine types a line and presses Enter.
func (p *terminal) sendLine(line string) {
	p.t.Helper()
	p.typeKeys(line + "\r")
}

// postAfterLogin sends the first line of a login, and waits until isPosted returns true.
func (p *terminal) postAfterLogin(line string, isPosted func() bool) {
	p.t.Helper()
	p.sendLine(line)
	p.waitForFirstPost(line, isPosted)
}

// waitForFirstPost waits until isPosted returns true for the first line of a login. If the user has another session, a
// draft or several places, the node holds a line that overtakes the receipt for the first prompt. A test cannot see that
// receipt, and a busy machine can delay it without limit. If the node says that it holds the line for this reason,
// waitForFirstPost confirms the line as a user would.
func (p *terminal) waitForFirstPost(line string, isPosted func() bool) {
	p.t.Helper()
	p.waitUntil(line+" is posted", func() bool {
		if isPosted() {
			return true
		}
		if p.screenContains("Not sent, because you typed it before you saw that you are in") && strings.HasSuffix(p.lastRow(), "> "+line) {
			p.confirmHeldLine() // This may be repeated, because an Enter does not count before the receipt for the notice.
		}
		return false
	})
}

// confirmHeldLine presses Enter after the half second without an Enter that a held line requires. The screen must
// already show the effect of the previous Enter.
func (p *terminal) confirmHeldLine() {
	p.t.Helper()
	<-time.After(time.Second / 2)
	p.typeKeys("\r")
}

// countMessages returns how many messages on the screen have the given author and text. A message has the form "10:31
// alice text".
func (p *terminal) countMessages(author, text string) int {
	line := regexp.MustCompile(`^\d\d:\d\d[ >] *` + regexp.QuoteMeta(author) + `  ` + regexp.QuoteMeta(text) + `$`)
	n := 0
	for _, r := range p.rows() {
		if line.MatchString(r) {
			n++
		}
	}
	return n
}

// showsMessage returns a condition that is true if a message with the given author and text is on the screen.
func (p *terminal) showsMessage(author, text string) func() bool {
	return func() bool { return p.countMessages(author, text) > 0 }
}

// waitForMessage waits until a message with the given author and text is on the screen.
func (p *terminal) waitForMessage(author, text string, timeout time.Duration) {
	p.t.Helper()
	if !rig.WaitUntil(timeout, p.showsMessage(author, text)) {
		p.t.Fatalf("%s does not hear %q of %s within %s; the screen is\n%s", p.name, text, author, timeout, p.screenText())
	}
}

// assertMessageOnce checks that a message is on the screen exactly once.
func (p *terminal) assertMessageOnce(author, text string) {
	p.t.Helper()
	if n := p.countMessages(author, text); n != 1 {
		p.t.Fatalf("%s sees %q of %s %d times; the screen is\n%s", p.name, text, author, n, p.screenText())
	}
}

// findRow returns the index of the first row that contains s, or -1.
func (p *terminal) findRow(s string) int {
	for i, r := range p.rows() {
		if strings.Contains(r, s) {
			return i
		}
	}
	return -1
}

// waitForExit waits for the client to exit and returns its exit status.
func (p *terminal) waitForExit() int {
	p.t.Helper()
	return p.waitForExitWithin(waitTimeout)
}

func (p *terminal) waitForExitWithin(timeout time.Duration) int {
	p.t.Helper()
	exit, ok := p.Wait(timeout)
	if !ok {
		p.t.Fatalf("%s is still connected after %s; the screen is\n%s", p.name, timeout, p.screenText())
	}
	return exit
}
