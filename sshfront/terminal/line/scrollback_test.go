package line

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
)

// scrollbackTerminal is a terminal emulator that keeps its whole scrollback. It can behave like
// each kind of terminal after a resize. It knows only ASCII and the sequences that the editor
// sends.
type scrollbackTerminal struct {
	w, h int
	terminalKind
	rows         [][]byte
	wrapped      []bool // the row continues in the next one
	row, col     int    // the cursor position; the column equals the width while a wrap is pending
	top          int    // first row of the screen
	wrapDisabled bool   // wrapping is off
	answers      string
	saved        [2]int
}

// terminalKind describes how a terminal behaves when it is resized or cleared.
type terminalKind struct {
	reflows            bool // rows that no longer fit are reflowed instead of truncated
	defersWrap         bool // the cursor stays at the end of a completely filled row instead of moving to the next row
	trimsSpaces        bool // trailing spaces are dropped when a row is reflowed
	pullsScrollback    bool // a taller screen shows more rows of the scrollback
	savesClearedScreen bool // a screen that is erased from its first cell goes to the scrollback
}

func (s *scrollbackTerminal) write(b []byte) {
	b = bytes.ReplaceAll(b, []byte(newlineSymbol), []byte("$")) // the emulator stores one byte per cell
	for i := 0; i < len(b); i++ {
		switch c := b[i]; c {
		case '\r':
			s.col = 0
		case '\n':
			s.row++
		case esc:
			if b[i+1] == '7' || b[i+1] == '8' {
				s.saveOrRestoreCursor(b[i+1] == '7')
				i++
				continue
			}
			n := controlSequenceLen(b[i:])
			s.handleCSI(b[i+2:i+n-1], b[i+n-1])
			i += n - 1
		default:
			s.putChar(c)
		}
		s.growToCursor()
	}
}

func (s *scrollbackTerminal) saveOrRestoreCursor(save bool) {
	if save {
		s.saved = [2]int{s.row, s.col}
	}
	s.row, s.col = s.saved[0], s.saved[1]
}

func (s *scrollbackTerminal) putChar(c byte) {
	if s.col == s.w && s.wrapDisabled {
		s.col--
	}
	if s.col == s.w {
		s.wrapped[s.row] = true
		s.row, s.col = s.row+1, 0
	}
	s.growToCursor()
	for len(s.rows[s.row]) <= s.col {
		s.rows[s.row] = append(s.rows[s.row], ' ')
	}
	s.rows[s.row][s.col] = c
	s.col++
}

func (s *scrollbackTerminal) handleCSI(param []byte, final byte) {
	p, _ := parseCSIParams(param)
	n := p.n[0]
	switch final {
	case 'A':
		s.row = max(s.top, s.row-max(n, 1))
	case 'C':
		s.col = min(s.w-1, s.col+max(n, 1))
	case 'H':
		s.row, s.col = s.top, 0
	case 'J', 'K':
		s.growToCursor()
		if s.savesClearedScreen && final == 'J' && s.row == s.top && s.col == 0 {
			for s.row < len(s.rows) && len(bytes.TrimRight(bytes.Join(s.rows[s.row:], nil), " ")) > 0 {
				s.row++
			}
			s.top = s.row
			s.growToCursor()
		}
		s.rows[s.row] = s.rows[s.row][:min(s.col, len(s.rows[s.row]))]
		s.wrapped[s.row] = false
		if final == 'J' {
			s.rows, s.wrapped = s.rows[:s.row+1], s.wrapped[:s.row+1]
		}
	case 'n':
		s.answers += fmt.Sprintf("\x1b[%d;%dR", s.row-s.top+1, min(s.col, s.w-1)+1)
	case 'h', 'l':
		if string(param) == "?7" {
			s.wrapDisabled = final == 'l'
		}
	}
}

func (s *scrollbackTerminal) growToCursor() {
	for len(s.rows) <= s.row {
		s.rows, s.wrapped = append(s.rows, nil), append(s.wrapped, false)
	}
	s.top = max(s.top, s.row-s.h+1)
}

func (s *scrollbackTerminal) resize(w, h int) {
	if s.reflows && w != s.w {
		s.reflow(w)
	}
	for i := range s.rows {
		s.rows[i] = s.rows[i][:min(len(s.rows[i]), w)]
	}
	s.w, s.h, s.col = w, h, min(s.col, w-1)
	if s.pullsScrollback {
		s.top = max(0, len(s.rows)-h)
	}
	s.top = min(s.top, s.row)
	s.growToCursor()
}

// reflow rewraps all lines to width w.
func (s *scrollbackTerminal) reflow(w int) {
	g := scrollbackTerminal{w: w, h: s.h, terminalKind: s.terminalKind}
	for i := 0; i < len(s.rows); i++ {
		var line []byte
		at := -1
		for ; ; i++ {
			if i == s.row {
				at = len(line) + s.col
			}
			line = append(line, s.rows[i]...)
			if !s.wrapped[i] {
				break
			}
		}
		if s.trimsSpaces {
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
			if s.defersWrap && at == size && at > 0 && at%w == 0 {
				g.row, g.col = g.row-1, w-1
			}
		}
	}
	g.growToCursor()
	s.rows, s.wrapped, s.row, s.col, s.top = g.rows, g.wrapped, g.row, g.col, max(0, len(g.rows)-s.h)
}

// resizeFixture is an editor connected to a scrollbackTerminal, with the expected contents.
type resizeFixture struct {
	f            *scrollbackTerminal
	e            *Editor
	finished     []string
	pending      []string
	latest       []string
	strict       bool // no old row may remain on the screen
	silent       bool // the terminal does not reply to queries
	cursorAtEdge bool // the last resize left the cursor at the right edge, where some terminals move it to a new row
}

func newResizeFixture(w, h int, k terminalKind) *resizeFixture {
	s := &resizeFixture{f: &scrollbackTerminal{w: w, h: h, terminalKind: k}, e: New(w, h), strict: true}
	s.e.SetPrompt("> ")
	s.redraw()
	return s
}

func (s *resizeFixture) redraw() {
	s.f.write(s.e.AppendRedraw(nil, nil))
	s.deliverReplies()
	if s.e.screen.probe.valid { // the terminal has not replied, so force the next redraw
		s.e.screen.markDirty(changed)
		s.f.write(s.e.AppendRedraw(nil, nil))
	}
}

// deliverReplies feeds the terminal's pending query replies to the editor.
func (s *resizeFixture) deliverReplies() {
	if in := s.f.answers; in != "" && !s.silent {
		s.f.answers = ""
		s.pressKeys(in)
	}
}

func (s *resizeFixture) pressKeys(keys string) {
	s.e.Feed([]byte(keys), func(Action) {})
	s.f.write(s.e.AppendRedraw(nil, nil))
}

func (s *resizeFixture) printLine() {
	s.finished = append(s.finished, fmt.Sprintf("<%03d>", len(s.finished)))
	s.f.write(s.e.AppendRedraw(nil, []byte(s.finished[len(s.finished)-1]+"\r\n")))
	s.deliverReplies()
}

func (s *resizeFixture) resize(w, h int) {
	if at, t := &s.e.screen.cursor, &s.e.screen.probe; !t.truncates || s.f.reflows {
		off := at.softWrapWidth + at.col
		up, actual := min(at.row, at.minRowsAbove(w)), at.row
		if s.f.reflows {
			actual = at.rowsAbove(w) + off/w
		}
		conclusive := t.isTerminalKindKnown() || at.trailingSpaces == 0 && off%w != min(at.col, w-1) && !(at.atEnd && off%w == 0) && !t.resized
		s.strict = s.strict && !(t.resized && s.cursorAtEdge)
		s.cursorAtEdge = at.atEnd && off%w == 0
		conclusive = conclusive && !s.silent && (at.trailingSpaces == 0 || !s.f.trimsSpaces && at.minRowsAbove(w) == at.rowsAbove(w)+off/w)
		s.strict = s.strict && (conclusive || up == actual)
	}
	s.strict = s.strict && h >= s.f.h
	s.f.resize(w, h)
	s.e.Resize(w, h)
}

// checkScreen fails unless the terminal shows each finished line once, complete and in order, with
// the live area below. If strict is set, there must be no other rows.
func (s *resizeFixture) checkScreen(t interface {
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
		t.Fatalf("finished lines %q, want %q\n%s", finished, s.finished, s.dumpScreen())
	}
	p := screenModel{w: s.f.w, h: s.f.h, pending: s.pending, latest: s.latest}
	want, row, col := p.renderLiveArea(string(s.e.screen.status), "> ", s.e.Draft(), s.e.Cursor())
	got := s.f.rows
	from := len(got) - len(want)
	if s.strict {
		from = last + 1
	}
	if from < 0 || from < last+1 || len(got)-from < len(want) {
		t.Fatalf("the live area is %q\n%s", want, s.dumpScreen())
	}
	for i := range max(len(want), len(got)-from) {
		have, w := strings.TrimRight(string(got[from+i]), " "), ""
		if i < len(want) {
			w = strings.ReplaceAll(strings.TrimRight(want[i], " "), newlineSymbol, "$")
		}
		if have != w {
			t.Fatalf("row %d is %q, want %q of %q\n%s", i, have, w, want, s.dumpScreen())
		}
	}
	if s.f.row != from+row || s.f.col != col {
		t.Fatalf("cursor at %d,%d, want %d,%d\n%s", s.f.row, s.f.col, from+row, col, s.dumpScreen())
	}
}

func (s *resizeFixture) dumpScreen() string {
	return formatRows(strings.Split(string(bytes.Join(s.f.rows, []byte("\n"))), "\n"))
}
