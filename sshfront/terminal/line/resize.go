package line

import "strconv"

// cursorPositionQuery asks the terminal for the cursor position and then for the position of the right edge. Both
// replies arrive as input.
const cursorPositionQuery = "\x1b[6n\x1b7\x1b[9999C\x1b[6n\x1b8"

// drawnCursor records the cursor position after the last draw, and the information needed to predict how a resize
// changes the live area.
type drawnCursor struct {
	row, col       int      // cursor position, measured from the top left corner of the live area
	softWrapWidth  int      // width of the row above if it soft-wraps into the cursor's row, else 0
	atEnd          bool     // there are only spaces at and after the cursor
	trailingSpaces int      // number of spaces at the end of the text, on either side of the cursor
	wide           bool     // the text contains double-width characters
	rowEnds        []uint16 // text width of each row above the cursor's line
}

// resizeProbe determines what a resize did to the live area. When the window gets narrower, some terminals truncate
// the rows that no longer fit. Others reflow them, which produces more rows than the editor drew. Terminals do not
// announce which kind they are, and another resize may happen before any output arrives. A wrong guess would erase a
// finished line.
//
// The editor therefore asks the terminal for the cursor position and the width. The live area stays unchanged until a
// reply arrives that matches the known width and shows whether the terminal truncates or reflows. If the editor must
// print something earlier, or no reply is conclusive, it erases only the rows that belong to the live area on both
// kinds of terminal. A stale row may then remain visible.
//
// The editor cannot detect one case: after reporting the cursor position, the terminal shrinks and grows back while
// the editor's next output is still in flight.
//
// Until the editor knows whether the terminal truncates or reflows, it joins the cursor's row to the previous row
// with a soft wrap. On a resize, a reflowing terminal then moves the cursor to a different column, and the cursor
// position report reveals the move. Once the behaviour is known, the editor ends every row with a hard line break, so
// that widening the terminal changes nothing.
type resizeProbe struct {
	truncates, reflows      bool // how the terminal has treated long rows on earlier resizes; if both fields are set, the editor assumes truncation
	expectReflow            bool // assume reflow if a reply is consistent with both kinds of terminal
	resized                 bool // the width has changed since the last redraw
	needsQuery              bool // the next redraw must query the cursor position
	pendingReplies          int  // number of outstanding replies, two per query
	firstColumn             int  // cursor column from the first of a query's two replies
	valid                   bool // the latest cursor position query still applies to the screen, so its reply can be used
	width                   int
	narrowest               int // the smallest width since the last redraw
	ifTruncated, ifReflowed resizePrediction
	widePadding             int  // after a reflow, double-width characters may put the cursor up to this many cells right of the predicted column
	trailingSpaces          int  // a terminal that trims trailing spaces may put the cursor up to this many cells left of the predicted column
	mayDeferWrap            bool // the cursor may remain at the end of the previous row, with its wrap deferred
}

// resizePrediction is the screen state that the editor expects after a resize, for one kind of terminal (truncating
// or reflowing). The col field is the cursor column. At first the editor erases only the rows that are safe to erase
// on both kinds. The stale field is the number of old live-area rows that remain above the erased rows.
type resizePrediction struct{ col, stale int }

func (t *resizeProbe) isTerminalKindKnown() bool { return t.truncates || t.reflows }

// ExpectRewrap tells the editor that the terminal reflows its rows on resize. The editor needs this hint when the old
// width is a multiple of the new width, because truncating and reflowing terminals can then report the same cursor
// column.
func (e *Editor) ExpectRewrap() { e.screen.probe.expectReflow = true }

// Resize sets the terminal size. After a width change, an AppendRedraw with no finished lines may do nothing but
// query the cursor position. The live area is then redrawn by the first AppendRedraw after the reply.
func (e *Editor) Resize(width, height int) {
	s := &e.screen
	oldWidth := s.width
	s.setSize(width, height)
	s.markDirty(changed)
	if s.drawn && s.width != oldWidth {
		s.rowsToErase = s.probe.onResize(&s.cursor, s.width)
	}
}

// onResize records a new width. It returns how many rows above the cursor can be erased safely before the terminal
// reports the cursor position.
func (t *resizeProbe) onResize(m *drawnCursor, width int) int {
	t.invalidateQuery()
	if !t.resized || width < t.narrowest {
		t.narrowest = width
	}
	t.resized = true
	t.width = width
	t.needsQuery = true
	off := m.softWrapWidth + m.col
	least, exact := m.minRowsAbove(width), m.rowsAbove(width)+off/width
	if m.trailingSpaces > 0 {
		exact = least
	}
	up := min(m.row, least)
	t.ifTruncated = resizePrediction{min(m.col, t.narrowest-1), m.row - up}
	t.ifReflowed = resizePrediction{off % width, exact - up}
	t.widePadding, t.trailingSpaces = 0, min(m.trailingSpaces, off)
	if m.wide {
		t.widePadding = off / width
	}
	t.mayDeferWrap = m.atEnd && m.trailingSpaces == 0 && t.ifReflowed.col == 0 && off > 0
	return up
}

// rowsAbove returns the number of live-area rows above the cursor's line after the terminal has reflowed them to
// width.
func (m *drawnCursor) rowsAbove(width int) int {
	n := len(m.rowEnds)
	for _, end := range m.rowEnds {
		n += max(0, int(end)-1) / width
	}
	return n
}

// minRowsAbove returns a lower bound on the number of live-area rows above the cursor after a reflow to width. The
// exact number varies, because terminals differ in how they treat trailing spaces and a cursor at the end of the
// text.
func (m *drawnCursor) minRowsAbove(width int) int {
	off := m.softWrapWidth + m.col
	if m.atEnd {
		off = max(0, off-m.trailingSpaces-1) // assume that all trailing spaces are before the cursor
	}
	return m.rowsAbove(width) + off/width
}

// recordAppendedText records that b was written at the end of the text, in the same row.
func (m *drawnCursor) recordAppendedText(b []byte) {
	n := countTrailingSpaces(b, len(b))
	if m.atEnd && n == len(b) {
		n += m.trailingSpaces
	}
	m.col = m.col + len(b)
	m.trailingSpaces = n
	m.atEnd = true
}

// appendPositionQuery appends the cursor position query. The query must be sent before any output that moves the
// cursor.
func (t *resizeProbe) appendPositionQuery(dst []byte) []byte {
	t.needsQuery, t.valid = false, true
	t.pendingReplies += 2
	return append(dst, cursorPositionQuery...)
}

// handlePositionReply handles a cursor position report with the zero-based column col. Reports come in pairs. The
// first gives the cursor column at the time of the query, and the second gives the terminal's last column. Both are
// ignored if the terminal was resized again after the query.
func (s *screen) handlePositionReply(col int) {
	t := &s.probe
	t.pendingReplies--
	if t.pendingReplies%2 == 1 {
		t.firstColumn = col
		return
	}
	if t.pendingReplies > 0 || !t.valid || col != t.width-1 {
		return
	}
	col = t.firstColumn
	waits := t.mayDeferWrap && col == t.width-1
	cut := col == t.ifTruncated.col
	back := (t.ifReflowed.col - col + t.width) % t.width
	wrap := waits || back <= t.trailingSpaces || t.width-back <= t.widePadding
	t.truncates = t.truncates || (cut && !wrap)
	t.reflows = t.reflows || (wrap && (!cut || t.expectReflow))
	stale := 0
	switch {
	case t.truncates:
		stale = t.ifTruncated.stale
	case t.reflows && waits:
		stale = t.ifReflowed.stale - 1
	case t.reflows && wrap:
		stale = t.ifReflowed.stale
	}
	t.invalidateQuery()
	if s.drawn {
		s.rowsToErase += max(0, stale)
		s.markDirty(changed)
	}
}

// forgetStaleRows stops tracking the leftover rows that a resize put above the live area, so that the editor never
// tries to erase them.
func (t *resizeProbe) forgetStaleRows() { t.ifTruncated.stale, t.ifReflowed.stale = 0, 0 }

// invalidateQuery cancels any position query, so that outstanding replies are ignored.
func (t *resizeProbe) invalidateQuery() {
	t.valid, t.needsQuery = false, false
	t.forgetStaleRows()
}

// appendCursorMove appends a CSI sequence that moves the cursor by n cells. The final byte selects the direction,
// such as 'A' for up. It appends nothing if n is not positive.
func appendCursorMove(dst []byte, n int, final byte) []byte {
	if n <= 0 {
		return dst
	}
	dst = append(dst, esc, '[')
	dst = strconv.AppendInt(dst, int64(n), 10)
	return append(dst, final)
}
