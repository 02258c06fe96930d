package line

import "bytes"

// layout is the position of prompt and draft on the screen at the current width. Rows count
// from the start of the prompt, including rows that are not shown.
type layout struct {
	valid      bool
	wide       bool // the text has characters of two cells
	row, col   int  // position of the cursor
	top        int  // first row that is shown
	draftRows  int  // maximum number of rows that are shown
	latest     int  // number of rows of each part above
	pending    int
	status     int // 0 or 1
	promptFrom int // offsets of the first byte of row top
	draftFrom  int
}

// pen follows the cursor like a terminal of the given width, but writes the line breaks
// itself.
type pen struct {
	width, row, col int
	wide            bool     // the terminal draws ambiguous characters in two cells
	inline          bool     // see screen
	stop            int      // row at which writing ends; it is not written
	unbroken        int      // row that continues in the next one without a line break, or negative
	rowEnds         []uint16 // end of the text in each finished row
}

// advance moves the pen by a character of w cells.
func (p *pen) advance(w int) {
	if p.col+w > p.width {
		p.row++
		p.col = 0
	}
	p.col += w
}

// endsRow reports whether the next character after c begins a row.
func (p *pen) endsRow(c byte) bool { return c == '\n' && !p.inline }

// write appends text, starting at offset from, and stops before row p.stop.
func (p *pen) write(dst, text []byte, from int) []byte {
	for i := from; i < len(text); {
		if n := ascii(text[i:], p.width-p.col); n > 0 {
			dst = append(dst, text[i:i+n]...)
			p.col += n
			i += n
			continue
		}
		n, w := cluster(text, i, p.wide)
		if p.col+w > p.width {
			if p.row+1 >= p.stop {
				return dst
			}
			dst = p.next(dst)
		}
		p.col += w
		dst = appendShown(dst, text[i:i+n])
		if p.endsRow(text[i]) {
			if p.row+1 >= p.stop {
				return dst
			}
			if p.row == p.unbroken { // some terminals drop the blanks that would fill it
				p.unbroken = -1
			}
			dst = p.next(dst)
		}
		i += n
	}
	return dst
}

// next ends the row. It drops blanks at the end, because some terminals do so when they wrap
// again after a resize and others do not.
func (p *pen) next(dst []byte) []byte {
	if p.row == p.unbroken {
		for ; p.col < p.width; p.col++ {
			dst = append(dst, ' ')
		}
		dst = append(dst, ' ', '\r') // the blank makes the terminal wrap
	} else {
		n := blanks(dst, p.col)
		p.col -= n
		dst = append(dst[:len(dst)-n], '\r', '\n')
	}
	p.rowEnds = append(p.rowEnds, uint16(p.col))
	p.row, p.col = p.row+1, 0
	return dst
}

// blanks returns the number of blanks at the end of b, up to limit.
func blanks(b []byte, limit int) int {
	n := 0
	for n < limit && b[len(b)-1-n] == ' ' {
		n++
	}
	return n
}

// trailingBlanks returns the number of blanks at the end of prompt and draft.
func (e *Editor) trailingBlanks() int {
	n := blanks(e.draft, len(e.draft))
	if n < len(e.draft) {
		return n
	}
	p := e.screen.prompt
	for i := bytes.LastIndexByte(p, esc); i >= 0 && i+sequence(p[i:]) == len(p); i = bytes.LastIndexByte(p, esc) {
		p = p[:i]
	}
	return n + blanks(p, len(p))
}

// measure finds the position of the cursor, divides the height of the terminal, and selects
// the rows to show: the last rows, or those from the cursor on if it is above them.
func (e *Editor) measure() layout {
	l := layout{valid: true}
	p := pen{width: e.screen.width, inline: e.screen.inline}
	for i := 0; i < len(e.screen.prompt); {
		n, w := cluster(e.screen.prompt, i, e.screen.wide)
		p.advance(w)
		i += n
		l.wide = l.wide || w > 1
	}
	found := false
	for i := 0; i < len(e.draft); {
		n, w := cluster(e.draft, i, e.screen.wide)
		p.advance(w)
		if i >= e.cursor && !found {
			found = true
			l.row = p.row
			l.col = p.col - w
		}
		if p.endsRow(e.draft[i]) {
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
	e.screen.shareRows(&l, p.row+1)
	l.top = min(max(0, p.row+1-l.draftRows), l.row)
	e.findTop(&l)
	return l
}

// findTop sets the offsets of the first byte in row l.top.
func (e *Editor) findTop(l *layout) {
	if l.top == 0 {
		return
	}
	p := pen{width: e.screen.width, inline: e.screen.inline}
	l.promptFrom, l.draftFrom = len(e.screen.prompt), len(e.draft)
	for i := 0; i < len(e.screen.prompt); {
		n, w := cluster(e.screen.prompt, i, e.screen.wide)
		p.advance(w)
		if p.row >= l.top {
			l.promptFrom, l.draftFrom = i, 0
			return
		}
		i += n
	}
	for i := 0; i < len(e.draft); {
		n, w := cluster(e.draft, i, e.screen.wide)
		p.advance(w)
		if p.row >= l.top {
			l.draftFrom = i
			return
		}
		if p.endsRow(e.draft[i]) {
			p.row, p.col = p.row+1, 0
		}
		i += n
	}
}

// ascii returns how many bytes at the start of text, up to limit, are characters of one byte
// and one cell that do not combine with the next character.
func ascii(text []byte, limit int) int {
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

// appendCut appends the part of text that fits into width cells and returns its width. Colour
// sequences after the cut are still appended.
func appendCut(dst, text []byte, width int, wide bool) ([]byte, int) {
	used := 0
	for i := 0; i < len(text); {
		n, w := cluster(text, i, wide)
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
