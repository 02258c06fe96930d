package line

import (
	"bytes"
	"slices"
	"strings"

	"moniker/sshfront/text/lang"
)

const (
	maxPending         = 64      // maximum number of unsent lines stored for display; for older lines only a count is stored
	maxPendingRowBytes = 1 << 10 // maximum bytes of one row
	ellipsis           = "..."
)

// pendingLines holds the lines that are not sent yet. They are shown above the status row.
type pendingLines struct {
	rows  [][]byte // the newest rows, oldest first
	older int      // number of older unsent lines that were omitted from the rows field
}

// SetPending sets the unsent lines that are displayed above the status row, oldest first. These are lines that the
// user has entered but that have not been sent yet. Each line takes one row and ends in "..." if the line is wider
// than the terminal.
//
// The rows use at most half of the terminal's height, and never displace the draft or the status row. If they do not
// all fit, the first row shows how many are hidden. If only one row fits, it shows the newest line. Rows are
// sanitized like a draft.
func (e *Editor) SetPending(rows []string) {
	p := pendingLines{older: max(0, len(rows)-maxPending)}
	for _, r := range rows[p.older:] {
		row := truncateUTF8(r, maxPendingRowBytes)
		row = strings.ReplaceAll(strings.ReplaceAll(Sanitize(row), "\n", newlineSymbol), "\t", tabSymbol)
		if len(r) > maxPendingRowBytes {
			row += ellipsis
		}
		p.rows = append(p.rows, []byte(row))
	}
	was := &e.screen.pending
	if p.older == was.older && slices.EqualFunc(p.rows, was.rows, slices.Equal) {
		return
	}
	*was = p
	e.screen.markDirty(changed)
}

// maxLiveRows returns the maximum height of the live area, which is less than half of the window unless the window is
// small. The margin is needed because narrowing the window may double the number of rows, and a shrinking window
// pushes its top rows into the scrollback, where they cannot be erased.
func maxLiveRows(height int) int { return max(min(height, 10), 2*height/5) }

// allocateRows divides the height of the live area among its sections. The draft has priority and gets up to
// draftHeight rows, after one row is reserved for the status. The remaining rows go to the pending lines and then to
// the latest line, which is shown only if all of it fits.
func (s *screen) allocateRows(l *layout, draftHeight int) {
	l.draftRows = maxLiveRows(s.height)
	if len(s.status) > 0 && (l.draftRows > 2 || (l.draftRows == 2 && draftHeight < 2)) {
		l.draftRows--
		l.status = 1
	}
	l.pending = min(len(s.pending.rows), max(0, l.draftRows-draftHeight), s.height/2)
	l.draftRows -= l.pending
	if n := len(s.latest); n <= min(l.draftRows-draftHeight, s.height/2) {
		l.latest = n
		l.draftRows -= n
	}
}

// draw appends n rows that show the newest pending lines. If some lines do not fit and n > 1, the first row shows how
// many are hidden.
func (p *pendingLines) draw(dst []byte, to *rowWriter, n int, l lang.Lang) []byte {
	skip := len(p.rows) - n
	if total := p.older + skip; n > 1 && total > 0 {
		skip++
		dst = to.appendRow(dst, []byte(l.Text(" and %d more", total+1)))
	}
	for _, r := range p.rows[skip:] {
		dst = to.appendRow(dst, r)
	}
	return dst
}

// SetLatest displays the newest output line at the top of the live area, where it can still be updated. To finalize
// the line, remove it with SetLatest and pass it to the next AppendRedraw. Each row in lines must fit the terminal's
// width and end in \r\n, and may contain SGR sequences. The rows are hidden if there is no space for them.
func (e *Editor) SetLatest(lines []byte) {
	var rows [][]byte
	for row := range bytes.Lines(lines) {
		rows = append(rows, bytes.TrimRight(row, "\r\n"))
	}
	if !slices.EqualFunc(rows, e.screen.latest, slices.Equal) {
		e.screen.latest = rows
		e.screen.markDirty(changed)
	}
}

// appendRow appends text as one row. If text is too wide, the row ends in "...".
func (p *rowWriter) appendRow(dst, text []byte) []byte {
	n, w, all := findPrefixFittingWidth(text, p.width, p.wide)
	tail := ""
	if !all && p.width > len(ellipsis) {
		n, w, _ = findPrefixFittingWidth(text, p.width-len(ellipsis), p.wide)
		tail = ellipsis
	}
	dst = append(append(dst, text[:n]...), tail...)
	p.col = w + len(tail)
	return p.endRow(dst)
}

// findPrefixFittingWidth finds the longest prefix of text that fits into width cells. It returns the length of the
// prefix in bytes and in cells, and reports whether the prefix is the entire text.
func findPrefixFittingWidth(text []byte, width int, wide bool) (n, used int, all bool) {
	for n < len(text) {
		if k := asciiPrefixLen(text[n:], width-used); k > 0 {
			n, used = n+k, used+k
			continue
		}
		size, w := graphemeAt(text, n, wide)
		if used+w > width {
			return n, used, false
		}
		n, used = n+size, used+w
	}
	return n, used, true
}
