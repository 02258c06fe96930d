package e2e

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"moniker/test/rig"
)

const (
	screenWidth  = 80
	screenHeight = 60 // high enough that nothing scrolls away
)

// terminal is an emulated terminal that runs OpenSSH.
type terminal struct {
	*rig.Terminal
	t    *testing.T
	name string
}

// person logs in with the user's own name and waits for the prompt.
func (d *demo) person(t *testing.T, name, node string) *terminal {
	t.Helper()
	p := d.terminal(t, name, name, node)
	p.waitFor("#lobby "+name+">", waitMax)
	return p
}

// terminal logs in as name with the key of who.
func (d *demo) terminal(t *testing.T, who, name, node string) *terminal {
	t.Helper()
	return newPerson(t, name, d.env, append([]string{"ssh"}, d.sshArgs(t, who, name, node)...)...)
}

// newPerson runs a command in an emulated terminal.
func newPerson(t *testing.T, name string, env []string, line ...string) *terminal {
	t.Helper()
	term, err := rig.StartInTerminal(command(env, line...), screenWidth, screenHeight)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(term.Close)
	return &terminal{term, t, name}
}

// dayLine matches the row above the first message of another day.
var dayLine = regexp.MustCompile(`^-- (Mon|Tue|Wed|Thu|Fri|Sat|Sun) \d+ [A-Z][a-z]{2}( \d{4})? -*$`)

// rows returns the rows of the screen without trailing blanks and without the row for another day.
func (p *terminal) rows() []string {
	return slices.DeleteFunc(p.Screen.Rows(), dayLine.MatchString)
}

func (p *terminal) text() string { return strings.Join(p.rows(), "\n") }

func (p *terminal) sees(s string) bool { return strings.Contains(p.text(), s) }

var controls = regexp.MustCompile(`\x1b\[[0-?]*[ -/]*[@-~]|\x1b\][^\x07\x1b]*(\x07|\x1b\\)`)

// shown returns everything that was ever on the screen, without control sequences.
func (p *terminal) shown() string { return controls.ReplaceAllString(p.Out.String(), "") }

// saw reports whether the text is or was on the screen.
func (p *terminal) saw(s string) bool { return strings.Contains(p.shown(), s) }

// waitFor waits until the text is on the screen.
func (p *terminal) waitFor(s string, within time.Duration) {
	p.t.Helper()
	if !rig.Holds(within, func() bool { return p.sees(s) }) {
		p.t.Fatalf("%s does not see %q within %s; the screen is\n%s", p.name, s, within, p.text())
	}
}

// waitForPrompt waits until the last row is an empty prompt.
func (p *terminal) waitForPrompt(prompt string) {
	p.t.Helper()
	if !rig.Holds(waitMax, func() bool { return p.last() == prompt }) {
		p.t.Fatalf("%s has no prompt %q within %s; the screen is\n%s", p.name, prompt, waitMax, p.text())
	}
}

func (p *terminal) last() string {
	rows := p.rows()
	if len(rows) == 0 {
		return ""
	}
	return rows[len(rows)-1]
}

// wants checks that exactly this text was on the screen.
func (p *terminal) wants(s string) {
	p.t.Helper()
	if !p.saw(s) && !p.sees(s) {
		p.t.Fatalf("%s has not seen %q; the screen is\n%s", p.name, s, p.text())
	}
}

// press sends keys.
func (p *terminal) press(keys string) {
	p.t.Helper()
	if _, err := p.Keyboard.WriteString(keys); err != nil {
		p.t.Fatalf("%s cannot type: %v; the screen is\n%s", p.name, err, p.text())
	}
}

// say types a line and presses Enter.
func (p *terminal) say(line string) {
	p.t.Helper()
	p.press(line + "\r")
}

// said counts the messages by author with that text on the screen, in the form "10:31 alice text".
func (p *terminal) said(author, text string) int {
	line := regexp.MustCompile(`^\d\d:\d\d[ >] *` + regexp.QuoteMeta(author) + `  ` + regexp.QuoteMeta(text) + `$`)
	n := 0
	for _, r := range p.rows() {
		if line.MatchString(r) {
			n++
		}
	}
	return n
}

// hears waits for a message.
func (p *terminal) hears(author, text string, within time.Duration) {
	p.t.Helper()
	if !rig.Holds(within, func() bool { return p.said(author, text) > 0 }) {
		p.t.Fatalf("%s does not hear %q of %s within %s; the screen is\n%s", p.name, text, author, within, p.text())
	}
}

// heardOnce checks that a message is on the screen exactly once.
func (p *terminal) heardOnce(author, text string) {
	p.t.Helper()
	if n := p.said(author, text); n != 1 {
		p.t.Fatalf("%s sees %q of %s %d times; the screen is\n%s", p.name, text, author, n, p.text())
	}
}

// row returns the first row that contains s, or -1.
func (p *terminal) row(s string) int {
	for i, r := range p.rows() {
		if strings.Contains(r, s) {
			return i
		}
	}
	return -1
}

// gone waits for the end of ssh and returns its exit status.
func (p *terminal) gone() int {
	p.t.Helper()
	return p.goneWithin(waitMax)
}

func (p *terminal) goneWithin(within time.Duration) int {
	p.t.Helper()
	exit, ok := p.Wait(within)
	if !ok {
		p.t.Fatalf("%s is still connected after %s; the screen is\n%s", p.name, within, p.text())
	}
	return exit
}
