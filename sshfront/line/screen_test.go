package line

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/clipperhouse/displaywidth"

	"moniker/test/rig"
)

// terminal is an editor connected to a terminal emulator.
type terminal struct {
	t      testing.TB
	e      *Editor
	screen *rig.Screen
	w, h   int
	acts   []Action
	silent bool // the terminal does not answer questions
}

func newTerminal(t testing.TB, w, h int, prompt string) *terminal {
	d := &terminal{t: t, e: New(w, h), screen: rig.NewScreen(w, h), w: w, h: h}
	d.e.SetPrompt(prompt)
	d.redraw("")
	return d
}

func (d *terminal) close() { d.screen.Close() }

// write sends b to the emulator and feeds the answers to the editor.
func (d *terminal) write(b []byte) {
	if i := bytes.Index(b, []byte(askPosition)); i >= 0 && !d.silent {
		d.write(b[:i])
		at := d.screen.Cursor()
		d.write(b[i+len(askPosition):])
		d.press(fmt.Sprintf("\x1b[%d;%dR\x1b[%d;%dR", at.Y+1, at.X+1, at.Y+1, d.w))
		return
	}
	if _, err := d.screen.Write(b); err != nil {
		d.t.Fatal(err)
	}
}

func (d *terminal) redraw(above string) { d.write(d.e.AppendRedraw(nil, []byte(above))) }

// press feeds s and redraws.
func (d *terminal) press(s string) {
	d.e.Feed([]byte(s), func(a Action) { d.acts = append(d.acts, a) })
	d.redraw("")
}

func (d *terminal) resize(w int) {
	d.w = w
	d.screen.SetWidth(w)
	d.e.Resize(w, d.h)
	d.redraw("")
}

// rows returns the rows on the screen, without blanks at the right and empty rows at the
// bottom.
func (d *terminal) rows() []string { return d.screen.Rows() }

// shows checks the rows on the screen and the position of the cursor.
func (d *terminal) shows(row, col int, want ...string) {
	d.t.Helper()
	if got := d.rows(); !slices.Equal(got, want) {
		d.t.Errorf("screen\n%s\nwant\n%s", frame(got), frame(want))
	}
	if p := d.screen.Cursor(); int(p.Y) != row || int(p.X) != col {
		d.t.Errorf("cursor at row %d, column %d, want %d, %d", p.Y, p.X, row, col)
	}
}

func frame(rows []string) string {
	var b strings.Builder
	for i, r := range rows {
		fmt.Fprintf(&b, "%2d|%s|\n", i, r)
	}
	return b.String()
}

// screenModel is a simple model of the screen that renders everything again each time.
type screenModel struct {
	w, h     int
	finished []string
	latest   []string
	pending  []string
	scrolled int
}

// live returns the rows of the live area and the position of the cursor.
func (p *screenModel) live(status, prompt, draft string, cur int) (rows []string, row, col int) {
	rows, row, col = p.draft(prompt, draft, cur)
	room := liveRows(p.h)
	var above []string
	if status != "" && (room > 2 || room == 2 && len(rows) == 1) {
		room--
		above = []string{shortened(status, p.w)}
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

// shortened returns a status of one-cell characters as it is shown in width cells: cut after a
// word if possible.
func shortened(status string, width int) string {
	if len(status) <= width {
		return status
	}
	words := strings.Split(status, " ")
	for n := len(words) - 1; n > 0; n-- {
		whole := strings.TrimRight(strings.Join(words[:n], " "), " ")
		if whole != "" && len(whole) <= width-len(dots) {
			return whole + dots
		}
	}
	return status[:width-len(dots)] + dots
}

// draft returns the rows of prompt and draft and the position of the cursor.
func (p *screenModel) draft(prompt, draft string, cur int) (rows []string, row, col int) {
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
func (p *screenModel) check(d *terminal, status, prompt string) error {
	live, row, col := p.live(status, prompt, d.e.Draft(), d.e.Cursor())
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
			return fmt.Errorf("row %d: %q, want %q\nscreen\n%s\nmodel\n%s", y, have, want, frame(got), frame(all))
		}
	}
	at := d.screen.Cursor()
	if y := len(p.finished) - p.scrolled + row; int(at.Y) != y || int(at.X) != col {
		return fmt.Errorf("cursor %d,%d, want %d,%d\n%s", at.Y, at.X, y, col, frame(got))
	}
	return nil
}
