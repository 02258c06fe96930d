package line

import "moniker/sshfront/text/lang"

const (
	newlineSymbol = "⏎" // displayed for a line break in the draft
	tabSymbol     = "⇥" // displayed for a tab in the draft

	// wrapOff and wrapOn disable and enable auto-wrap. The editor draws with auto-wrap off on terminals that truncate
	// long rows when resized. If such a terminal shrinks while output is in flight, it truncates the new rows just as
	// it truncated the existing rows.
	wrapOff = "\x1b[?7l"
	wrapOn  = "\x1b[?7h"

	// eraseBelow erases from the start of the cursor's row to the end of the screen. It erases the row first, and
	// then the rest starting at the second cell. This is because tmux, PuTTY and others treat an erase from the
	// top-left cell as a screen clear and copy everything into the scrollback.
	eraseBelow = "\x1b[K\x1b[C\x1b[J\r"
)

// dirtyLevel describes how much of the live area has changed since it was last drawn.
type dirtyLevel uint8

const (
	clean    dirtyLevel = iota
	appended            // only plain characters were added at the end of the draft
	changed
)

// screen holds the size of the terminal, the contents of the live area, and the cursor's
// position after the last drawing.
type screen struct {
	width, height int
	wide          bool // the terminal draws ambiguous-width characters in two cells
	hasHint       bool // the last status item is the hint
	lang          lang.Lang
	prompt        []byte
	status        []byte
	items         []string // status items, retained for refitting after a resize; nil after SetStatus
	pinnedItem    int      // index of the status item that is dropped last when space runs out
	latest        [][]byte // rows of the newest output line, as set by SetLatest
	pending       pendingLines
	dirty         dirtyLevel
	added         []byte // characters typed since the last draw; valid when dirty == appended
	drawn         bool
	drawnRows     int // height of the live area as last drawn
	cursor        drawnCursor
	rowsToErase   int // number of rows above the cursor that the next redraw erases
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

// AppendRedraw appends to dst the bytes that update the screen. The caller must send them in one write. The bytes
// erase the live area, print finishedLines (each ending in \r\n), and redraw the live area with the cursor in
// position. If finishedLines is empty, AppendRedraw appends a minimal update, often nothing.
//
// A plain editor appends only finishedLines. For a dumb terminal, see NewDumb.
func (e *Editor) AppendRedraw(dst, finishedLines []byte) []byte {
	s := &e.screen
	switch {
	case e.plain:
		return append(dst, finishedLines...)
	case e.dumb != nil:
		return e.appendDumbTerminalRedraw(dst, finishedLines)
	}
	if len(finishedLines) == 0 && s.drawn {
		if s.dirty == clean {
			return dst
		}
		if s.dirty == appended && !s.probe.resized && s.cursor.col+len(s.added) < s.width {
			dst = append(dst, s.added...)
			s.cursor.recordAppendedText(s.added)
			s.markClean()
			return dst
		}
	}
	if s.probe.needsQuery {
		dst = s.probe.appendPositionQuery(dst)
		if len(finishedLines) == 0 {
			s.dirty = clean // postpone drawing until the terminal reports the cursor position or the contents change again
			return dst
		}
	}
	dst = s.eraseLiveArea(dst)
	if len(finishedLines) > 0 {
		dst = append(dst, finishedLines...)
		s.probe.forgetStaleRows()
	}
	return e.draw(dst)
}

// AppendClear appends the bytes that remove the live area. Call it before the connection is
// closed, for example. The next AppendRedraw draws the live area again at the cursor.
func (e *Editor) AppendClear(dst []byte) []byte {
	if e.dumb != nil {
		return e.appendDumbTerminalClear(dst)
	}
	if e.plain || !e.screen.drawn {
		return dst
	}
	dst = e.screen.eraseLiveArea(dst)
	e.screen.drawn, e.screen.rowsToErase = false, 0
	e.screen.probe.invalidateQuery()
	e.screen.markDirty(changed)
	return dst
}

// AppendClearScreen appends the bytes that clear the screen and draw the live area at the top, as users expect of
// Ctrl-L. It erases the live area first, because many terminals copy a cleared screen into the scrollback, where only
// finished lines belong. It appends nothing for plain editors and dumb terminals.
func (e *Editor) AppendClearScreen(dst []byte) []byte {
	if e.plain || e.dumb != nil {
		return dst
	}
	dst = e.screen.eraseLiveArea(dst)
	e.screen.probe.invalidateQuery()
	return e.draw(append(dst, "\x1b[H\x1b[2J"...))
}

// eraseLiveArea moves the cursor to the first row to erase, and erases the screen from there.
func (s *screen) eraseLiveArea(dst []byte) []byte {
	dst = append(dst, '\r')
	dst = appendCursorMove(dst, s.rowsToErase, 'A')
	return append(dst, eraseBelow...)
}

// draw appends the live area, starting at its first row in column 1.
func (e *Editor) draw(dst []byte) []byte {
	s := &e.screen
	if !s.layout.valid {
		s.layout = e.computeLayout()
	}
	l := &s.layout
	above := l.latest + l.pending + l.status
	row := above + l.row - l.top
	p := rowWriter{width: s.width, wide: s.wide, stopRow: above + l.draftRows, rowEnds: s.cursor.rowEnds[:0]}
	p.softWrapRow = row - 1
	if s.probe.isTerminalKindKnown() {
		p.softWrapRow = -1
	}
	if s.probe.truncates {
		dst = append(dst, wrapOff...)
	}
	for _, r := range s.latest[:l.latest] {
		dst, p.col = appendEllipsized(dst, r, s.width, s.wide)
		dst = p.endRow(dst)
	}
	if l.pending > 0 {
		dst = s.pending.draw(dst, &p, l.pending, s.lang)
	}
	if l.status > 0 {
		dst, p.col = appendEllipsized(dst, s.status, s.width, s.wide)
		dst = p.endRow(dst)
	}
	dst = p.write(dst, s.prompt, l.promptFrom)
	dst = p.write(dst, e.draft, l.draftFrom)
	if p.col == p.width && p.row+1 < p.stopRow {
		dst = p.endRow(dst)
	}
	col := min(l.col, s.width-1)
	s.cursor = drawnCursor{row: row, col: col, wide: l.wide}
	if n := e.trailingSpaceCount(); e.cursor >= len(e.draft)-n {
		s.cursor.atEnd, s.cursor.trailingSpaces = true, n
	}
	if p.row > row && col >= int(p.rowEnds[row]) { // the cursor is within the trailing spaces that rowWriter.endRow trimmed
		s.cursor.atEnd, s.cursor.trailingSpaces = true, max(s.cursor.trailingSpaces, 2*s.width-int(p.rowEnds[row]))
	}
	if p.row != row || p.col != col {
		dst = appendCursorMove(dst, p.row-row, 'A')
		dst = append(dst, '\r')
		dst = appendCursorMove(dst, col, 'C')
	}
	if s.probe.truncates {
		dst = append(dst, wrapOn...)
	}
	s.cursor.rowEnds = p.rowEnds[:row]
	if p.softWrapRow >= 0 {
		s.cursor.rowEnds, s.cursor.softWrapWidth = p.rowEnds[:row-1], s.width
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

// markDirty raises the dirty level to at least d and invalidates the cached layout.
func (s *screen) markDirty(d dirtyLevel) {
	s.dirty = max(s.dirty, d)
	s.layout.valid = false
}

// recordAppendedByte records that b was added at the end of the draft.
func (s *screen) recordAppendedByte(b byte) {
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
