package line

import "moniker/sshfront/lang"

const (
	newlineSign = "⏎" // ends a row at a line break inside a draft
	tabSign     = "⇥" // and for a tab

	// On terminals that cut long rows, the editor draws with wrapping off. If the terminal
	// gets narrower before the output arrives, the drawn rows are then cut like all others.
	wrapOff = "\x1b[?7l"
	wrapOn  = "\x1b[?7h"

	// eraseBelow erases the screen from the first cell of the cursor's row. If a program erases
	// from the first cell of the screen, tmux, PuTTY and others take it for a cleared screen and
	// copy everything into the scrollback. Therefore the row is erased on its own, and the rest
	// from its second cell.
	eraseBelow = "\x1b[K\x1b[C\x1b[J\r"
)

// dirty says how much of the live area differs from what is on the screen.
type dirty uint8

const (
	clean    dirty = iota
	appended       // only plain characters were added at the end of the draft
	changed
)

// screen holds the size of the terminal, the contents of the live area, and the cursor's
// position after the last drawing.
type screen struct {
	width, height int
	wide          bool // the terminal draws ambiguous characters in two cells
	hinted        bool // the last of items is the hint
	lang          lang.Lang
	inline        bool // a line break in the draft begins no row, as in release 0.2.0
	prompt        []byte
	status        []byte
	items         []string // items of the status, to fit them again after a resize; nil after SetStatus
	keep          int      // index of the item that is left out last
	latest        [][]byte // the rows of SetLatest
	pending       pending
	dirty         dirty
	added         []byte // characters typed since the last drawing, if dirty is appended
	drawn         bool
	drawnRows     int // of the live area
	cursor        drawnCursor
	rowsToErase   int // number of rows above the cursor that the next drawing erases
	probe         resizeProbe
	layout        layout
}

// SetLang sets the language of the editor's own texts, such as the prompt of a search.
func (e *Editor) SetLang(l lang.Lang) { e.screen.lang = l }

// SetPrompt replaces the prompt. s must be printable text and may contain SGR sequences.
func (e *Editor) SetPrompt(s string) {
	if e.search.open {
		e.search.prompt = []byte(s)
		return
	}
	if s != string(e.screen.prompt) {
		e.screen.prompt = []byte(s)
		e.screen.markDirty(changed)
	}
}

// AppendRedraw appends to dst the bytes that update the screen. The caller must send them in
// one write. They erase the live area, print above (finished lines, each ending in \r\n), and
// draw the live area again with the cursor in its place. Without above, AppendRedraw appends
// as little as possible, often nothing.
//
// A plain editor only appends above. For a dumb terminal, see NewDumb.
func (e *Editor) AppendRedraw(dst, above []byte) []byte {
	s := &e.screen
	switch {
	case e.plain:
		return append(dst, above...)
	case e.dumb != nil:
		return e.appendEcho(dst, above)
	}
	if len(above) == 0 && s.drawn {
		if s.dirty == clean {
			return dst
		}
		if s.dirty == appended && !s.probe.resized && s.cursor.col+len(s.added) < s.width {
			dst = append(dst, s.added...)
			s.cursor.typed(s.added)
			s.markClean()
			return dst
		}
	}
	if s.probe.mustAsk {
		dst = s.probe.question(dst)
		if len(above) == 0 {
			s.dirty = clean // draw after the answer, or when something else changes
			return dst
		}
	}
	dst = s.eraseLive(dst)
	if len(above) > 0 {
		dst = append(dst, above...)
		s.probe.forgetStaleRows()
	}
	return e.draw(dst)
}

// AppendClear appends the bytes that remove the live area. Call it before the connection is
// closed, for example. The next AppendRedraw draws the live area again at the cursor.
func (e *Editor) AppendClear(dst []byte) []byte {
	if e.dumb != nil {
		return e.closeLine(dst)
	}
	if e.plain || !e.screen.drawn {
		return dst
	}
	dst = e.screen.eraseLive(dst)
	e.screen.drawn, e.screen.rowsToErase = false, 0
	e.screen.probe.discard()
	e.screen.markDirty(changed)
	return dst
}

// AppendClearScreen appends the bytes that clear the screen and draw the live area at the top,
// as users expect of Ctrl-L. Many terminals keep in the scrollback what they clear. So the live
// area is erased first, and only finished lines are kept. Plain editors and dumb terminals append
// nothing.
func (e *Editor) AppendClearScreen(dst []byte) []byte {
	if e.plain || e.dumb != nil {
		return dst
	}
	dst = e.screen.eraseLive(dst)
	e.screen.probe.discard()
	return e.draw(append(dst, "\x1b[H\x1b[2J"...))
}

// eraseLive moves the cursor to the first row to erase, and erases the screen from there.
func (s *screen) eraseLive(dst []byte) []byte {
	dst = append(dst, '\r')
	dst = move(dst, s.rowsToErase, 'A')
	return append(dst, eraseBelow...)
}

// draw appends the live area, starting at its first row in column 1.
func (e *Editor) draw(dst []byte) []byte {
	s := &e.screen
	if !s.layout.valid {
		s.layout = e.measure()
	}
	l := &s.layout
	above := l.latest + l.pending + l.status
	row := above + l.row - l.top
	p := pen{width: s.width, wide: s.wide, inline: s.inline, stop: above + l.draftRows, rowEnds: s.cursor.rowEnds[:0]}
	p.unbroken = row - 1
	if s.probe.known() {
		p.unbroken = -1
	}
	if s.probe.cuts {
		dst = append(dst, wrapOff...)
	}
	for _, r := range s.latest[:l.latest] {
		dst, p.col = appendShort(dst, r, s.width, s.wide)
		dst = p.next(dst)
	}
	if l.pending > 0 {
		dst = s.pending.draw(dst, &p, l.pending, s.lang)
	}
	if l.status > 0 {
		dst, p.col = appendShort(dst, s.status, s.width, s.wide)
		dst = p.next(dst)
	}
	dst = p.write(dst, s.prompt, l.promptFrom)
	dst = p.write(dst, e.draft, l.draftFrom)
	if p.col == p.width && p.row+1 < p.stop {
		dst = p.next(dst)
	}
	col := min(l.col, s.width-1)
	s.cursor = drawnCursor{row: row, col: col, wide: l.wide}
	if n := e.trailingBlanks(); e.cursor >= len(e.draft)-n {
		s.cursor.atEnd, s.cursor.blanks = true, n
	}
	if p.row > row && col >= int(p.rowEnds[row]) { // the cursor is among the blanks that pen.next has dropped
		s.cursor.atEnd, s.cursor.blanks = true, max(s.cursor.blanks, 2*s.width-int(p.rowEnds[row]))
	}
	if p.row != row || p.col != col {
		dst = move(dst, p.row-row, 'A')
		dst = append(dst, '\r')
		dst = move(dst, col, 'C')
	}
	if s.probe.cuts {
		dst = append(dst, wrapOn...)
	}
	s.cursor.rowEnds = p.rowEnds[:row]
	if p.unbroken >= 0 {
		s.cursor.rowEnds, s.cursor.joined = p.rowEnds[:row-1], s.width
	}
	s.drawn, s.probe.resized = true, false
	s.drawnRows = p.row + 1
	s.markClean()
	return dst
}

// markClean records that the screen shows the current contents.
func (s *screen) markClean() {
	s.dirty = clean
	s.added = s.added[:0]
	s.rowsToErase = s.cursor.row
}

// markDirty records that at least d of the live area changed.
func (s *screen) markDirty(d dirty) {
	s.dirty = max(s.dirty, d)
	s.layout.valid = false
}

// typed records that b was added at the end of the draft.
func (s *screen) typed(b byte) {
	s.markDirty(appended)
	if s.dirty != appended || len(s.added) >= s.width {
		s.dirty = changed
		return
	}
	s.added = append(s.added, b)
}

func (s *screen) setSize(width, height int) {
	if width <= 0 {
		width = 80
	}
	if height <= 0 {
		height = 24
	}
	s.width, s.height = min(max(width, 2), 1<<12), min(height, 1<<12)
	if s.items != nil {
		s.fitStatus()
	}
}
