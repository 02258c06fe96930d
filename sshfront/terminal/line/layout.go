package line

import "bytes"

// layout is the position of prompt and draft on the screen at the current width. Rows count
// from the start of the prompt, including rows that are not shown.
type layout struct {
	valid      bool
	wide       bool // the text contains double-width characters
	row, col   int  // position of the cursor
	top        int  // first row that is shown
	draftRows  int  // maximum number of rows that are shown
	latest     int  // number of rows for the newest output line; the next field is the number of rows for unsent lines
	pending    int
	status     int // height of the status row: 0 or 1
	promptFrom int // promptFrom and draftFrom are the byte offsets at which the first shown row starts
	draftFrom  int
}

// rowWriter writes text and tracks the cursor position on a terminal of the given width. It emits explicit line
// breaks instead of relying on the terminal's auto-wrap.
type rowWriter struct {
	width, row, col int
	wide            bool     // the terminal draws ambiguous-width characters in two cells
	stopRow         int      // writing stops before the row with this index
	softWrapRow     int      // index of the row that soft-wraps into the next row; negative if there is none
	rowEnds         []uint16 // column at which the text ends in each finished row
}

// advance moves the cursor past a character that is w cells wide, wrapping first if the character does not fit.
func (p *rowWriter) advance(w int) {
	if p.col+w > p.width {
		p.row++
		p.col = 0
	}
	p.col += w
}

// write appends text[from:] to dst, stopping before row p.stopRow.
func (p *rowWriter) write(dst, text []byte, from int) []byte {
	for i := from; i < len(text); {
		if n := asciiPrefixLen(text[i:], p.width-p.col); n > 0 {
			dst = append(dst, text[i:i+n]...)
			p.col += n
			i += n
			continue
		}
		n, w := graphemeAt(text, i, p.wide)
		if p.col+w > p.width {
			if p.row+1 >= p.stopRow {
				return dst
			}
			dst = p.endRow(dst)
		}
		p.col += w
		dst = appendGrapheme(dst, text[i:i+n])
		if text[i] == '\n' {
			if p.row+1 >= p.stopRow {
				return dst
			}
			if p.row == p.softWrapRow { // do not soft-wrap this row: that would require padding it with spaces, which some terminals drop
				p.softWrapRow = -1
			}
			dst = p.endRow(dst)
		}
		i += n
	}
	return dst
}

// endRow finishes the current row and moves to the next. It trims trailing spaces, because terminals differ in
// whether they retain them when reflowing after a resize.
func (p *rowWriter) endRow(dst []byte) []byte {
	if p.row == p.softWrapRow {
		for ; p.col < p.width; p.col++ {
			dst = append(dst, ' ')
		}
		dst = append(dst, ' ', '\r') // the extra space makes the terminal wrap
	} else {
		n := countTrailingSpaces(dst, p.col)
		p.col -= n
		dst = append(dst[:len(dst)-n], '\r', '\n')
	}
	p.rowEnds = append(p.rowEnds, uint16(p.col))
	p.row, p.col = p.row+1, 0
	return dst
}

// countTrailingSpaces returns the number of spaces at the end of b, up to limit.
func countTrailingSpaces(b []byte, limit int) int {
	n := 0
	for n < limit && b[len(b)-1-n] == ' ' {
		n++
	}
	return n
}

// trailingSpaceCount returns the number of spaces at the end of the combined prompt and draft.
func (e *Editor) trailingSpaceCount() int {
	n := countTrailingSpaces(e.draft, len(e.draft))
	if n < len(e.draft) {
		return n
	}
	p := e.screen.prompt
	for i := bytes.LastIndexByte(p, esc); i >= 0 && i+controlSequenceLen(p[i:]) == len(p); i = bytes.LastIndexByte(p, esc) {
		p = p[:i]
	}
	return n + countTrailingSpaces(p, len(p))
}

// computeLayout finds the cursor position, allocates rows to the sections of the live area, and selects the draft
// rows to show. It shows the last rows of the draft, scrolling up if necessary to keep the cursor visible.
func (e *Editor) computeLayout() layout {
	l := layout{valid: true}
	p := rowWriter{width: e.screen.width}
	for i := 0; i < len(e.screen.prompt); {
		n, w := graphemeAt(e.screen.prompt, i, e.screen.wide)
		p.advance(w)
		i += n
		l.wide = l.wide || w > 1
	}
	found := false
	for i := 0; i < len(e.draft); {
		n, w := graphemeAt(e.draft, i, e.screen.wide)
		p.advance(w)
		if i >= e.cursor && !found {
			found = true
			l.row = p.row
			l.col = p.col - w
		}
		if e.draft[i] == '\n' {
			p.row, p.col = p.row+1, 0
		}
		i += n
		l.wide = l.wide || w > 1
	}
	if p.col == p.width {
		p.row, p.col = p.row+1, 0
	}
	if !found {
		l.row, l.col = p.row, p.col
	}
	e.screen.allocateRows(&l, p.row+1)
	l.top = min(max(0, p.row+1-l.draftRows), l.row)
	e.findTopRowOffsets(&l)
	return l
}

// findTopRowOffsets sets l.promptFrom and l.draftFrom to the byte offsets at which the first shown row starts.
func (e *Editor) findTopRowOffsets(l *layout) {
	if l.top == 0 {
		return
	}
	p := rowWriter{width: e.screen.width}
	l.promptFrom, l.draftFrom = len(e.screen.prompt), len(e.draft)
	for i := 0; i < len(e.screen.prompt); {
		n, w := graphemeAt(e.screen.prompt, i, e.screen.wide)
		p.advance(w)
		if p.row >= l.top {
			l.promptFrom, l.draftFrom = i, 0
			return
		}
		i += n
	}
	for i := 0; i < len(e.draft); {
		n, w := graphemeAt(e.draft, i, e.screen.wide)
		p.advance(w)
		if p.row >= l.top {
			l.draftFrom = i
			return
		}
		if e.draft[i] == '\n' {
			p.row, p.col = p.row+1, 0
		}
		i += n
	}
}

// asciiPrefixLen returns the number of printable ASCII characters at the start of text, up to limit. It excludes a
// final character that might combine with the one after it.
func asciiPrefixLen(text []byte, limit int) int {
	limit = min(limit, len(text))
	n := 0
	for n < limit && text[n] >= ' ' && text[n] < del {
		n++
	}
	if n > 0 && n < len(text) && text[n] >= del {
		n--
	}
	return n
}

// appendTruncated appends as much of text as fits into width cells, and also returns the number of cells used. It
// appends all colour sequences, even those in the part of text that does not fit.
func appendTruncated(dst, text []byte, width int, wide bool) ([]byte, int) {
	used := 0
	for i := 0; i < len(text); {
		n, w := graphemeAt(text, i, wide)
		if used+w <= width {
			dst = append(dst, text[i:i+n]...)
			used += w
		} else if text[i] != esc {
			width = used
		}
		i += n
	}
	return dst, used
}
