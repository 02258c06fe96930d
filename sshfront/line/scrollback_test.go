package line

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
)

// scrollTerminal is a terminal emulator that keeps its whole scrollback. It can behave like
// each kind of terminal after a resize. It knows only ASCII and the sequences that the editor
// sends.
type scrollTerminal struct {
	w, h int
	terminalKind
	rows     [][]byte
	wrapped  []bool // the row continues in the next one
	row, col int    // col == w while a wrap is pending
	top      int    // first row of the screen
	off      bool   // wrapping is off
	answers  string
	saved    [2]int
}

// terminalKind lists the differences between terminals after a resize.
type terminalKind struct {
	wraps bool // rows that are now too long are wrapped again; otherwise they are cut
	edge  bool // a cursor after a full row stays there; otherwise it moves to the next row
	trim  bool // blanks at the end of a row are dropped when it is wrapped again
	pull  bool // a taller screen shows more rows of the scrollback
	keeps bool // a screen that is erased from its first cell goes to the scrollback
}

func (f *scrollTerminal) write(b []byte) {
	b = bytes.ReplaceAll(b, []byte(newlineSign), []byte("$")) // a cell has one byte
	for i := 0; i < len(b); i++ {
		switch c := b[i]; c {
		case '\r':
			f.col = 0
		case '\n':
			f.row++
		case esc:
			if b[i+1] == '7' || b[i+1] == '8' {
				f.save(b[i+1] == '7')
				i++
				continue
			}
			n := sequence(b[i:])
			f.sequence(b[i+2:i+n-1], b[i+n-1])
			i += n - 1
		default:
			f.put(c)
		}
		f.grow()
	}
}

func (f *scrollTerminal) save(yes bool) {
	if yes {
		f.saved = [2]int{f.row, f.col}
	}
	f.row, f.col = f.saved[0], f.saved[1]
}

func (f *scrollTerminal) put(c byte) {
	if f.col == f.w && f.off {
		f.col--
	}
	if f.col == f.w {
		f.wrapped[f.row] = true
		f.row, f.col = f.row+1, 0
	}
	f.grow()
	for len(f.rows[f.row]) <= f.col {
		f.rows[f.row] = append(f.rows[f.row], ' ')
	}
	f.rows[f.row][f.col] = c
	f.col++
}

func (f *scrollTerminal) sequence(param []byte, final byte) {
	p, _ := parseParams(param)
	n := p.n[0]
	switch final {
	case 'A':
		f.row = max(f.top, f.row-max(n, 1))
	case 'C':
		f.col = min(f.w-1, f.col+max(n, 1))
	case 'H':
		f.row, f.col = f.top, 0
	case 'J', 'K':
		f.grow()
		if f.keeps && final == 'J' && f.row == f.top && f.col == 0 {
			for f.row < len(f.rows) && len(bytes.TrimRight(bytes.Join(f.rows[f.row:], nil), " ")) > 0 {
				f.row++
			}
			f.top = f.row
			f.grow()
		}
		f.rows[f.row] = f.rows[f.row][:min(f.col, len(f.rows[f.row]))]
		f.wrapped[f.row] = false
		if final == 'J' {
			f.rows, f.wrapped = f.rows[:f.row+1], f.wrapped[:f.row+1]
		}
	case 'n':
		f.answers += fmt.Sprintf("\x1b[%d;%dR", f.row-f.top+1, min(f.col, f.w-1)+1)
	case 'h', 'l':
		if string(param) == "?7" {
			f.off = final == 'l'
		}
	}
}

func (f *scrollTerminal) grow() {
	for len(f.rows) <= f.row {
		f.rows, f.wrapped = append(f.rows, nil), append(f.wrapped, false)
	}
	f.top = max(f.top, f.row-f.h+1)
}

func (f *scrollTerminal) resize(w, h int) {
	if f.wraps && w != f.w {
		f.wrap(w)
	}
	for i := range f.rows {
		f.rows[i] = f.rows[i][:min(len(f.rows[i]), w)]
	}
	f.w, f.h, f.col = w, h, min(f.col, w-1)
	if f.pull {
		f.top = max(0, len(f.rows)-h)
	}
	f.top = min(f.top, f.row)
	f.grow()
}

// wrap wraps all lines again for width w.
func (f *scrollTerminal) wrap(w int) {
	g := scrollTerminal{w: w, h: f.h, terminalKind: f.terminalKind}
	for i := 0; i < len(f.rows); i++ {
		var line []byte
		at := -1
		for ; ; i++ {
			if i == f.row {
				at = len(line) + f.col
			}
			line = append(line, f.rows[i]...)
			if !f.wrapped[i] {
				break
			}
		}
		if f.trim {
			line = bytes.TrimRight(line, " ")
			at = min(at, max(len(line), w-1))
		}
		from, size := len(g.rows), len(line)
		for len(line) > w {
			g.rows, g.wrapped = append(g.rows, line[:w:w]), append(g.wrapped, true)
			line = line[w:]
		}
		g.rows, g.wrapped = append(g.rows, line), append(g.wrapped, false)
		if at >= 0 {
			g.row, g.col = from+at/w, at%w
			if f.edge && at == size && at > 0 && at%w == 0 {
				g.row, g.col = g.row-1, w-1
			}
		}
	}
	g.grow()
	f.rows, f.wrapped, f.row, f.col, f.top = g.rows, g.wrapped, g.row, g.col, max(0, len(g.rows)-f.h)
}

// resizeFixture is an editor connected to a scrollTerminal, with the expected contents.
type resizeFixture struct {
	f        *scrollTerminal
	e        *Editor
	finished []string
	pending  []string
	latest   []string
	strict   bool // no old row may remain on the screen
	silent   bool // the terminal does not answer questions
	edged    bool // the last resize moved the cursor to the edge, perhaps to a row of its own
}

func newResizeFixture(w, h int, k terminalKind) *resizeFixture {
	s := &resizeFixture{f: &scrollTerminal{w: w, h: h, terminalKind: k}, e: New(w, h), strict: true}
	s.e.SetPrompt("> ")
	s.redraw()
	return s
}

func (s *resizeFixture) redraw() {
	s.f.write(s.e.AppendRedraw(nil, nil))
	s.answer()
	if s.e.screen.probe.valid { // no answer, so force the next drawing
		s.e.screen.markDirty(changed)
		s.f.write(s.e.AppendRedraw(nil, nil))
	}
}

// answer delivers the terminal's answers to the editor.
func (s *resizeFixture) answer() {
	if in := s.f.answers; in != "" && !s.silent {
		s.f.answers = ""
		s.press(in)
	}
}

func (s *resizeFixture) press(keys string) {
	s.e.Feed([]byte(keys), func(Action) {})
	s.f.write(s.e.AppendRedraw(nil, nil))
}

func (s *resizeFixture) printLine() {
	s.finished = append(s.finished, fmt.Sprintf("<%03d>", len(s.finished)))
	s.f.write(s.e.AppendRedraw(nil, []byte(s.finished[len(s.finished)-1]+"\r\n")))
	s.answer()
}

func (s *resizeFixture) resize(w, h int) {
	if at, t := &s.e.screen.cursor, &s.e.screen.probe; !t.cuts || s.f.wraps {
		off := at.joined + at.col
		up, actual := min(at.row, at.minRowsAbove(w)), at.row
		if s.f.wraps {
			actual = at.rowsAbove(w) + off/w
		}
		tells := t.known() || at.blanks == 0 && off%w != min(at.col, w-1) && !(at.atEnd && off%w == 0) && !t.resized
		s.strict = s.strict && !(t.resized && s.edged)
		s.edged = at.atEnd && off%w == 0
		tells = tells && !s.silent && (at.blanks == 0 || !s.f.trim && at.minRowsAbove(w) == at.rowsAbove(w)+off/w)
		s.strict = s.strict && (tells || up == actual)
	}
	s.strict = s.strict && h >= s.f.h
	s.f.resize(w, h)
	s.e.Resize(w, h)
}

// check fails unless the terminal shows each finished line once, complete and in order, with
// the live area below. If strict is set, there must be no other rows.
func (s *resizeFixture) check(t interface {
	Helper()
	Fatalf(string, ...any)
}) {
	t.Helper()
	var finished []string
	last := -1
	text := ""
	ends := make([]int, len(s.f.rows)) // end of each row in text
	for i, r := range s.f.rows {
		text += string(r)
		ends[i] = len(text)
		if !s.f.wrapped[i] {
			text += "\n"
		}
	}
	for at := strings.Index(text, "<"); at >= 0; {
		end := min(at+len("<000>"), len(text))
		finished = append(finished, text[at:end])
		last = slices.IndexFunc(ends, func(n int) bool { return n >= end })
		next := strings.Index(text[at+1:], "<")
		at += 1 + next
		if next < 0 {
			break
		}
	}
	if !slices.Equal(finished, s.finished) {
		t.Fatalf("finished lines %q, want %q\n%s", finished, s.finished, s.text())
	}
	p := screenModel{w: s.f.w, h: s.f.h, pending: s.pending, latest: s.latest}
	want, row, col := p.live(string(s.e.screen.status), "> ", s.e.Draft(), s.e.Cursor())
	got := s.f.rows
	from := len(got) - len(want)
	if s.strict {
		from = last + 1
	}
	if from < 0 || from < last+1 || len(got)-from < len(want) {
		t.Fatalf("the live area is %q\n%s", want, s.text())
	}
	for i := range max(len(want), len(got)-from) {
		have, w := strings.TrimRight(string(got[from+i]), " "), ""
		if i < len(want) {
			w = strings.ReplaceAll(strings.TrimRight(want[i], " "), newlineSign, "$")
		}
		if have != w {
			t.Fatalf("row %d is %q, want %q of %q\n%s", i, have, w, want, s.text())
		}
	}
	if s.f.row != from+row || s.f.col != col {
		t.Fatalf("cursor at %d,%d, want %d,%d\n%s", s.f.row, s.f.col, from+row, col, s.text())
	}
}

func (s *resizeFixture) text() string {
	return frame(strings.Split(string(bytes.Join(s.f.rows, []byte("\n"))), "\n"))
}
