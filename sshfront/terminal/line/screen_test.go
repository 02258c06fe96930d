package line

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/clipperhouse/displaywidth"

	"moniker/test/support/rig"
)

// terminalFixture is an editor connected to a terminal emulator.
type terminalFixture struct {
	t      testing.TB
	e      *Editor
	screen *rig.Screen
	w, h   int
	acts   []Action
	silent bool // the terminal does not reply to queries
}

func newTerminal(t testing.TB, w, h int, prompt string) *terminalFixture {
	d := &terminalFixture{t: t, e: New(w, h), screen: rig.NewScreen(w, h), w: w, h: h}
	d.e.SetPrompt(prompt)
	d.redraw("")
	return d
}

func (f *terminalFixture) close() { f.screen.Close() }

// write sends b to the emulator and feeds the emulator's replies to the editor.
func (f *terminalFixture) write(b []byte) {
	if before, after, ok := bytes.Cut(b, []byte(cursorPositionQuery)); ok && !f.silent {
		f.write(before)
		at := f.screen.Cursor()
		f.write(after)
		f.pressKeys(fmt.Sprintf("\x1b[%d;%dR\x1b[%d;%dR", at.Y+1, at.X+1, at.Y+1, f.w))
		return
	}
	if _, err := f.screen.Write(b); err != nil {
		f.t.Fatal(err)
	}
}

func (f *terminalFixture) redraw(above string) { f.write(f.e.AppendRedraw(nil, []byte(above))) }

// pressKeys feeds s and redraws.
func (f *terminalFixture) pressKeys(s string) {
	f.e.Feed([]byte(s), func(a Action) { f.acts = append(f.acts, a) })
	f.redraw("")
}

func (f *terminalFixture) resize(w int) {
	f.w = w
	f.screen.SetWidth(w)
	f.e.Resize(w, f.h)
	f.redraw("")
}

// rows returns the rows on the screen, without trailing spaces and without empty rows at the bottom.
func (f *terminalFixture) rows() []string { return f.screen.Rows() }

// expectScreen checks the rows on the screen and the position of the cursor.
func (f *terminalFixture) expectScreen(row, col int, want ...string) {
	f.t.Helper()
	if got := f.rows(); !slices.Equal(got, want) {
		f.t.Errorf("screen\n%s\nwant\n%s", formatRows(got), formatRows(want))
	}
	if p := f.screen.Cursor(); int(p.Y) != row || int(p.X) != col {
		f.t.Errorf("cursor at row %d, column %d, want %d, %d", p.Y, p.X, row, col)
	}
}

func formatRows(rows []string) string {
	var b strings.Builder
	for i, r := range rows {
		fmt.Fprintf(&b, "%2d|%s|\n", i, r)
	}
	return b.String()
}

// screenModel is a reference model of the screen that renders everything from scratch each time.
type screenModel struct {
	w, h     int
	finished []string
	latest   []string
	pending  []string
	scrolled int
}

// renderLiveArea returns the rows of the live area and the position of the cursor.
func (p *screenModel) renderLiveArea(status, prompt, draft string, cur int) (rows []string, row, col int) {
	rows, row, col = p.renderDraft(prompt, draft, cur)
	room := maxLiveRows(p.h)
	var above []string
	if status != "" && (room > 2 || room == 2 && len(rows) == 1) {
		room--
		above = []string{ellipsizeStatus(status, p.w)}
	}
	if n := min(len(p.pending), max(0, room-len(rows)), p.h/2); n > 0 {
		shown := slices.Clone(p.pending[len(p.pending)-n:])
		if n > 1 && n < len(p.pending) {
			shown[0] = fmt.Sprintf(" and %d more", len(p.pending)-n+1)
		}
		for i, r := range shown {
			if w := displaywidth.String(r); w > p.w && p.w > 3 {
				shown[i] = displaywidth.TruncateString(r, p.w, "...")
			} else if w > p.w {
				shown[i] = displaywidth.TruncateString(r, p.w, "")
			}
		}
		above = append(shown, above...)
		room -= n
	}
	if n := len(p.latest); n <= min(room-len(rows), p.h/2) {
		above = append(slices.Clone(p.latest), above...)
		room -= n
	}
	top := min(max(0, len(rows)-room), row)
	return append(above, rows[top:min(len(rows), top+room)]...), row - top + len(above), col
}

// ellipsizeStatus truncates an ASCII status to width cells, at a word boundary if possible.
func ellipsizeStatus(status string, width int) string {
	if len(status) <= width {
		return status
	}
	words := strings.Split(status, " ")
	for n := len(words) - 1; n > 0; n-- {
		whole := strings.TrimRight(strings.Join(words[:n], " "), " ")
		if whole != "" && len(whole) <= width-len(ellipsis) {
			return whole + ellipsis
		}
	}
	return status[:width-len(ellipsis)] + ellipsis
}

// renderDraft returns the rows of prompt and draft and the position of the cursor.
func (p *screenModel) renderDraft(prompt, draft string, cur int) (rows []string, row, col int) {
	row = -1
	line, width := "", 0
	put := func(cell string, w int) {
		if width+w > p.w {
			rows, line, width = append(rows, line), "", 0
		}
		line, width = line+cell, width+w
	}
	for g := displaywidth.StringGraphemes(prompt); g.Next(); {
		put(g.Value(), g.Width())
	}
	at := 0
	for g := displaywidth.StringGraphemes(draft); g.Next(); {
		cell, w := g.Value(), g.Width()
		if cell == "\n" {
			cell, w = "⏎", 1
		}
		put(cell, w)
		if at >= cur && row < 0 {
			row, col = len(rows), width-w
		}
		at += len(g.Value())
		if g.Value() == "\n" {
			rows, line, width = append(rows, line), "", 0
		}
	}
	if width == p.w {
		rows, line, width = append(rows, line), "", 0
	}
	rows = append(rows, line)
	if row < 0 {
		row, col = len(rows)-1, width
	}
	return rows, row, col
}

// check compares the whole screen of d with the model.
func (p *screenModel) check(d *terminalFixture, status, prompt string) error {
	live, row, col := p.renderLiveArea(status, prompt, d.e.Draft(), d.e.Cursor())
	all := append(slices.Clone(p.finished), live...)
	p.scrolled = max(p.scrolled, len(all)-p.h)
	got := d.rows()
	for y := range p.h {
		want, have := "", ""
		if i := p.scrolled + y; i < len(all) {
			want = strings.TrimRight(all[i], " ")
		}
		if y < len(got) {
			have = got[y]
		}
		if want != have {
			return fmt.Errorf("row %d: %q, want %q\nscreen\n%s\nmodel\n%s", y, have, want, formatRows(got), formatRows(all))
		}
	}
	at := d.screen.Cursor()
	if y := len(p.finished) - p.scrolled + row; int(at.Y) != y || int(at.X) != col {
		return fmt.Errorf("cursor %d,%d, want %d,%d\n%s", at.Y, at.X, y, col, formatRows(got))
	}
	return nil
}
