package line

import (
	"bytes"
	"strings"
)

const (
	statusPrefix = " "
	statusSep    = " | "
	hintGap      = 3 // minimum number of cells between the items and the hint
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
// If the terminal is too narrow, now or after a resize, items are dropped from the right and the row ends in "...".
// items[pinned] is dropped last, and is truncated only if it does not fit on its own. If the index is out of range,
// no item is pinned.
func (e *Editor) SetStatusItems(items []string, pinned int) { e.SetStatusHinted(items, pinned, "") }

// SetStatusHinted sets the status items and a hint. The hint is right-aligned in the status row, and is shown only if
// the items leave enough space. See SetStatusItems for how the items are laid out.
func (e *Editor) SetStatusHinted(items []string, pinned int, hint string) {
	s := &e.screen
	s.items = append(s.items[:0:0], items...)
	s.pinnedItem = pinned
	s.hasHint = hint != "" && len(items) > 0
	if s.hasHint {
		s.items = append(s.items, hint)
	}
	s.fitStatus()
}

// fitStatus rebuilds the status row from its items for the current width. The hint never uses the last cell, because
// some terminals wrap a full row.
func (s *screen) fitStatus() {
	items, hint := s.items, ""
	if s.hasHint {
		items, hint = items[:len(items)-1], items[len(items)-1]
	}
	row := fitStatusItems(items, s.pinnedItem, s.width, s.wide)
	if hint != "" && !strings.HasSuffix(row, ellipsis) {
		if _, used, all := findPrefixFittingWidth([]byte(row+hint), s.width-1-hintGap, s.wide); all {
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

// fitStatusItems returns the status row for items on a terminal of this width.
func fitStatusItems(items []string, pinned, width int, wide bool) string {
	if len(items) == 0 {
		return ""
	}
	row := statusPrefix + strings.Join(items, statusSep)
	left := append([]string(nil), items...)
	for !fitsWidth(row, width, wide) && len(left) > 1 {
		last := len(left) - 1
		if last == pinned {
			last--
			pinned--
		}
		left = append(left[:last], left[last+1:]...)
		row = statusPrefix + strings.Join(left, statusSep) + statusSep + ellipsis
	}
	if short := statusPrefix + left[0]; !fitsWidth(row, width, wide) && fitsWidth(short, width, wide) {
		return short
	}
	if !fitsWidth(row, width, wide) {
		return left[0] // the item may fit without the leading space; otherwise it is truncated when drawn
	}
	return row
}

func fitsWidth(text string, width int, wide bool) bool {
	_, _, all := findPrefixFittingWidth([]byte(text), width, wide)
	return all
}

// appendEllipsized appends text to dst and returns the number of cells used. Text that is too wide is truncated, at a
// word boundary if possible, and ends in "...". Colour sequences in the removed part are still appended.
func appendEllipsized(dst, text []byte, width int, wide bool) ([]byte, int) {
	if _, used, all := findPrefixFittingWidth(text, width, wide); all {
		return append(dst, text...), used
	}
	if width <= len(ellipsis) {
		return appendTruncated(dst, text, width, wide)
	}
	n, _, _ := findPrefixFittingWidth(text, width-len(ellipsis), wide)
	if text[n] != ' ' {
		if k := bytes.LastIndexByte(text[:n], ' '); k > 0 && countTrailingSpaces(text[:k], k) < k {
			n = k
		}
	}
	n -= countTrailingSpaces(text[:n], n)
	_, used, _ := findPrefixFittingWidth(text[:n], width, wide)
	dst = append(append(dst, text[:n]...), ellipsis...)
	for i := n; i < len(text); {
		size, _ := graphemeAt(text, i, wide)
		if text[i] == esc {
			dst = append(dst, text[i:i+size]...)
		}
		i += size
	}
	return dst, used + len(ellipsis)
}
