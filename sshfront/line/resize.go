package line

import "strconv"

// askPosition asks for the cursor's position and then for the position of the right edge. The
// terminal sends both answers as input.
const askPosition = "\x1b[6n\x1b7\x1b[9999C\x1b[6n\x1b8"

// drawnCursor is the cursor's position after the last drawing, with the facts that show how a
// resize may change the live area.
type drawnCursor struct {
	row, col int      // counted from the top of the live area
	joined   int      // width of the row above, if the terminal treats it and the cursor's row as one line; else 0
	atEnd    bool     // only blanks follow in the cursor's cell and after it
	blanks   int      // number of blanks at the end of the text, before and after the cursor
	wide     bool     // the text has characters of two cells
	rowEnds  []uint16 // end of the text in each row above these
}

// resizeProbe finds out what a resize did to the live area. When the terminal gets narrower,
// some terminals cut the rows that are now too long. Others wrap them again, so that there are
// more rows than the editor drew. Terminals do not announce which kind they are, and the next
// resize may happen before any output arrives. A wrong guess would erase a finished line.
//
// Therefore the editor asks the terminal for the cursor's position and the width. The live
// area stays as it is until an answer arrives that matches the known width and distinguishes
// the two kinds. If the editor must print something earlier, or no answer distinguishes them,
// it erases only the rows that belong to the live area in both cases. An old row may then
// remain visible.
//
// One case cannot be detected: the terminal gets narrower and wide again while the output that
// follows its answer is on the way.
//
// While the kind is unknown, the editor draws the cursor's row as the continuation of the row
// above, without a line break. On a terminal that wraps again, the cursor then ends up in
// another column, and the answer shows it. Once the kind is known, every row ends in a line
// break, so that a wider terminal changes nothing.
type resizeProbe struct {
	cuts, wraps      bool // behaviour observed so far; if both were seen, cuts decides
	expectWraps      bool // decides if an answer fits both kinds
	resized          bool // the width changed after the last drawing
	mustAsk          bool // the next drawing must ask for the position
	awaited          int  // number of expected answers, two for each question
	firstColumn      int  // column of the first of the two answers
	valid            bool // the last expected answer will still describe what is on the screen
	width            int
	narrowest        int // the smallest width since the last drawing
	ifCut, ifWrapped guess
	widePadding      int  // wide characters may have moved the cursor this far beyond ifWrapped.col
	blanks           int  // removed blanks may have moved it this far back
	mayWaitAtEdge    bool // the cursor may wait at the end of the row above
}

// guess is the expected state after a resize, for one of the two kinds of terminal: the
// cursor's column, and the number of rows of the live area above those that can be erased
// safely.
type guess struct{ col, stale int }

func (t *resizeProbe) known() bool { return t.cuts || t.wraps }

// ExpectRewrap reports that the terminal is known to wrap its rows again after a resize. Its answers cannot show
// that if the new width divides the old one.
func (e *Editor) ExpectRewrap() { e.screen.probe.expectWraps = true }

// Resize sets the size of the terminal. If the width changes, the next AppendRedraw without
// finished lines may only ask the terminal for its cursor position. The AppendRedraw after the
// answer then draws.
func (e *Editor) Resize(width, height int) {
	s := &e.screen
	was := s.width
	s.setSize(width, height)
	s.markDirty(changed)
	if s.drawn && s.width != was {
		s.rowsToErase = s.probe.onResize(&s.cursor, s.width)
	}
}

// onResize records a new width and returns how many rows above the cursor can be erased safely
// before the answer arrives.
func (t *resizeProbe) onResize(m *drawnCursor, width int) int {
	t.discard()
	if !t.resized || width < t.narrowest {
		t.narrowest = width
	}
	t.resized = true
	t.width = width
	t.mustAsk = true
	off := m.joined + m.col
	least, exact := m.minRowsAbove(width), m.rowsAbove(width)+off/width
	if m.blanks > 0 {
		exact = least
	}
	up := min(m.row, least)
	t.ifCut = guess{min(m.col, t.narrowest-1), m.row - up}
	t.ifWrapped = guess{off % width, exact - up}
	t.widePadding, t.blanks = 0, min(m.blanks, off)
	if m.wide {
		t.widePadding = off / width
	}
	t.mayWaitAtEdge = m.atEnd && m.blanks == 0 && t.ifWrapped.col == 0 && off > 0
	return up
}

// rowsAbove returns the number of rows above the cursor's line on a terminal that has wrapped
// its rows again.
func (m *drawnCursor) rowsAbove(width int) int {
	n := len(m.rowEnds)
	for _, end := range m.rowEnds {
		n += max(0, int(end)-1) / width
	}
	return n
}

// minRowsAbove returns the smallest possible number of rows above the cursor on such a
// terminal. Terminals differ in how they treat blanks at the end of a line and a cursor after
// the text.
func (m *drawnCursor) minRowsAbove(width int) int {
	off := m.joined + m.col
	if m.atEnd {
		off = max(0, off-m.blanks-1) // assume that all blanks are before the cursor
	}
	return m.rowsAbove(width) + off/width
}

// typed records that b was written at the end of the text, in the same row.
func (m *drawnCursor) typed(b []byte) {
	n := blanks(b, len(b))
	if m.atEnd && n == len(b) {
		n += m.blanks
	}
	m.col = m.col + len(b)
	m.blanks = n
	m.atEnd = true
}

// question appends the question about the cursor's position. It must be sent before any output
// that moves the cursor.
func (t *resizeProbe) question(dst []byte) []byte {
	t.mustAsk, t.valid = false, true
	t.awaited += 2
	return append(dst, askPosition...)
}

// onPosition handles an answer about the cursor's position; col counts from 0. Answers come in
// pairs: the first has the column of the cursor when the question arrived, the second has the
// last column of the terminal. They are ignored if the terminal was resized again since the
// question.
func (s *screen) onPosition(col int) {
	t := &s.probe
	t.awaited--
	if t.awaited%2 == 1 {
		t.firstColumn = col
		return
	}
	if t.awaited > 0 || !t.valid || col != t.width-1 {
		return
	}
	col = t.firstColumn
	waits := t.mayWaitAtEdge && col == t.width-1
	cut := col == t.ifCut.col
	back := (t.ifWrapped.col - col + t.width) % t.width
	wrap := waits || back <= t.blanks || t.width-back <= t.widePadding
	t.cuts = t.cuts || (cut && !wrap)
	t.wraps = t.wraps || (wrap && (!cut || t.expectWraps))
	stale := 0
	switch {
	case t.cuts:
		stale = t.ifCut.stale
	case t.wraps && waits:
		stale = t.ifWrapped.stale - 1
	case t.wraps && wrap:
		stale = t.ifWrapped.stale
	}
	t.discard()
	if s.drawn {
		s.rowsToErase += max(0, stale)
		s.markDirty(changed)
	}
}

// forgetStaleRows records that the rows above the live area no longer belong to the editor.
func (t *resizeProbe) forgetStaleRows() { t.ifCut.stale, t.ifWrapped.stale = 0, 0 }

// discard records that the expected answers are of no use any more.
func (t *resizeProbe) discard() {
	t.valid, t.mustAsk = false, false
	t.forgetStaleRows()
}

// move appends the sequence that moves the cursor n times in the direction given by final. It
// appends nothing if n is not positive.
func move(dst []byte, n int, final byte) []byte {
	if n <= 0 {
		return dst
	}
	dst = append(dst, esc, '[')
	dst = strconv.AppendInt(dst, int64(n), 10)
	return append(dst, final)
}
