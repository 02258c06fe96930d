package line

import (
	"bytes"
	"strings"
)

const (
	statusHead = " "
	statusSep  = " | "
	hintGap    = 3 // cells before the hint, at least
)

// SetStatus replaces the status row, or removes it if s is empty. s must be printable text and
// may contain SGR sequences. Text that is wider than the terminal is cut, after a whole word
// if possible, and ends in "...".
func (e *Editor) SetStatus(s string) {
	e.screen.items = nil
	e.screen.setStatus(s)
}

// SetStatusItems replaces the status row by items, separated by " | ". Each item must be
// printable text. Without items, the row is removed.
//
// If the terminal is too narrow, now or after a resize, items are left out from the right and
// the row ends in "...". The item with index keep is left out last, and is cut only if it does
// not fit on its own. If keep is not a valid index, no item has this priority.
func (e *Editor) SetStatusItems(items []string, keep int) { e.SetStatusHinted(items, keep, "") }

// SetStatusHinted is SetStatusItems with a hint, which stands at the right end of the row if the items
// leave room for it.
func (e *Editor) SetStatusHinted(items []string, keep int, hint string) {
	s := &e.screen
	s.items = append(s.items[:0:0], items...)
	s.keep = keep
	s.hinted = hint != "" && len(items) > 0
	if s.hinted {
		s.items = append(s.items, hint)
	}
	s.fitStatus()
}

// fitStatus makes the status row from its items. The last cell stays free of the hint, because some
// terminals wrap a full row.
func (s *screen) fitStatus() {
	items, hint := s.items, ""
	if s.hinted {
		items, hint = items[:len(items)-1], items[len(items)-1]
	}
	row := fitItems(items, s.keep, s.width, s.wide)
	if hint != "" && !strings.HasSuffix(row, dots) {
		if _, used, all := fitCells([]byte(row+hint), s.width-1-hintGap, s.wide); all {
			row += strings.Repeat(" ", s.width-1-used) + hint
		}
	}
	s.setStatus(row)
}

func (s *screen) setStatus(text string) {
	if text != string(s.status) {
		s.status = []byte(text)
		s.markDirty(changed)
	}
}

// fitItems returns the status row for items on a terminal of this width.
func fitItems(items []string, keep, width int, wide bool) string {
	if len(items) == 0 {
		return ""
	}
	row := statusHead + strings.Join(items, statusSep)
	left := append([]string(nil), items...)
	for !fits(row, width, wide) && len(left) > 1 {
		last := len(left) - 1
		if last == keep {
			last--
			keep--
		}
		left = append(left[:last], left[last+1:]...)
		row = statusHead + strings.Join(left, statusSep) + statusSep + dots
	}
	if short := statusHead + left[0]; !fits(row, width, wide) && fits(short, width, wide) {
		return short
	}
	if !fits(row, width, wide) {
		return left[0] // without the leading blank it may fit; else it is cut when it is drawn
	}
	return row
}

func fits(text string, width int, wide bool) bool {
	_, _, all := fitCells([]byte(text), width, wide)
	return all
}

// appendShort appends text, cut to width cells, and returns how many cells it takes. Colour
// sequences after the cut are still appended.
func appendShort(dst, text []byte, width int, wide bool) ([]byte, int) {
	if _, used, all := fitCells(text, width, wide); all {
		return append(dst, text...), used
	}
	if width <= len(dots) {
		return appendCut(dst, text, width, wide)
	}
	n, _, _ := fitCells(text, width-len(dots), wide)
	if text[n] != ' ' {
		if k := bytes.LastIndexByte(text[:n], ' '); k > 0 && blanks(text[:k], k) < k {
			n = k
		}
	}
	n -= blanks(text[:n], n)
	_, used, _ := fitCells(text[:n], width, wide)
	dst = append(append(dst, text[:n]...), dots...)
	for i := n; i < len(text); {
		size, _ := cluster(text, i, wide)
		if text[i] == esc {
			dst = append(dst, text[i:i+size]...)
		}
		i += size
	}
	return dst, used + len(dots)
}
