package overssh

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/gdamore/tcell/v3/vt"

	"moniker/test/support/fronttest"
	"moniker/test/support/golden"
	"moniker/test/support/rig"
)

const (
	probeAnswer = "\x1b[1;3R" // a terminal's answer to the probe of character widths
	altOne      = "\x1b1"
)

// logInWithColour logs alice in at a terminal that has not answered the probe yet.
func logInWithColour(o fronttest.TwoNodeFixture, width int, env map[string]string) *fronttest.User {
	alice := o.H1.NewSession(o.H1.Dial("alice", "alice"))
	for name, value := range env {
		o.H1.Must(alice.Session.Setenv(name, value))
	}
	o.H1.Must(alice.Session.RequestPty("xterm-256color", 24, width, nil))
	o.H1.Must(alice.Session.Shell())
	o.Press(alice, "")
	return alice
}

// colourScreen returns the screen, with each coloured run as {ATTRIBUTES COLOUR|TEXT}.
func colourScreen(u *fronttest.User, width int) string {
	screen := rig.NewScreen(width, 24)
	defer screen.Close()
	fmt.Fprint(screen, u.Out.String())
	var rows []string
	for _, cells := range screen.Cells() {
		row, open := "", ""
		for x := 0; x < len(cells); x += max(cells[x].W, 1) {
			if look := lookOf(cells[x]); look != open {
				row += closeLook(open) + look
				open = look
			}
			row += fmt.Sprintf("%1s", cells[x].C)
		}
		rows = append(rows, strings.TrimRight(row+closeLook(open), " "))
	}
	return strings.TrimRight(strings.Join(rows, "\n"), "\n") + "\n"
}

func lookOf(c vt.Cell) string {
	const defaultColour = "#C0C0C0"
	if c.C == "" || c.S.Fg().CSS() == defaultColour {
		return ""
	}
	look := "{"
	if c.S.Attr()&vt.Bold != 0 {
		look += "bold "
	}
	if c.S.Attr()&vt.Reverse != 0 {
		look += "inverse "
	}
	return look + c.S.Fg().CSS() + "|"
}

func closeLook(open string) string {
	if open == "" {
		return ""
	}
	return "}"
}

// privateScreens returns alice's screens during a talk in a private room and a conversation.
func privateScreens(t *testing.T, width int, theme string, env map[string]string) (all string) {
	fronttest.WithTwoNodes(t, func(o fronttest.TwoNodeFixture) {
		alice := logInWithColour(o, width, env)
		show := func(title string, keys ...string) {
			o.Press(alice, keys...)
			all += "== " + title + "\n" + colourScreen(alice, width)
			o.Press(alice, "\x0c")
		}
		o.Press(alice, probeAnswer+"/set theme "+theme+"\r", "/join #operations-europe\r", altOne, "\x0c")
		o.Press(o.Bob, "/join #operations-europe\r", "news\r", "/join #dev\r", "news\r", "/join #ops\r", "/private\r", "alice: the list\r",
			"/msg alice is dave up to the job on friday?\r")
		show("counts", "/away\r", "/rooms\r")
		show("Alt-Up", replyKey)
		show("a private room", "no\r", "/join #ops\r")
		show("the return", altOne, "/join #ops\r")
		o.Press(o.Bob, "/open\r", "/open\r")
		show("the room is opened")
		show("held lines", failedSwitch, "I resign\r", "who is on call?\r")
		show("too long", ctrlC, "\x0c", "\x1b[200~"+strings.Repeat("x\n", 250)+"\x1b[201~", "\r", "\x15")
	})
	return all
}

func TestPrivatePlacesMatchGoldenScreens(t *testing.T) {
	checkGolden(t, "private-80-dark", privateScreens(t, 80, "dark", nil))
	checkGolden(t, "private-40-zh_CN", privateScreens(t, 40, "auto", map[string]string{"LANG": "zh_CN.UTF-8"}))
	coloured := privateScreens(t, 40, "light", nil)
	checkGolden(t, "private-40-light", coloured)
	text := regexp.MustCompile(`\{[^|]*\||\}`).ReplaceAllString(coloured, "")
	if plain := privateScreens(t, 40, "light", map[string]string{"NO_COLOR": "1"}); plain != text {
		t.Errorf("without colour, the screens have other text:\n%s", golden.Diff(text, plain))
	}
}

func TestPromptOfScriptHasNoColour(t *testing.T) {
	fronttest.WithTwoNodes(t, func(o fronttest.TwoNodeFixture) {
		script := startScript(o, "")
		o.Press(script, "/query bob\r")
		if out := script.Out.String(); !strings.HasSuffix(out, "\n@bob alice> ") {
			o.T.Errorf("the output is %q", out)
		}
	})
}
