package line

import (
	"bytes"
	"slices"
	"strings"

	"moniker/sshfront/lang"
)

const (
	maxPending   = 64      // maximum number of rows kept; older ones are only counted
	pendingBytes = 1 << 10 // maximum bytes of one row
	dots         = "..."
)

// pending holds the lines that are not sent yet. They are shown above the status row.
type pending struct {
	rows  [][]byte // the newest rows, oldest first
	older int      // number of older rows that are not kept
}

// SetPending replaces the rows above the status row. They are lines that the user entered and
// that are not sent yet, oldest first. Each is shown on one row and ends in "..." if it is
// wider than the terminal.
//
// The rows take at most half of the terminal's height, and none that the draft or the status
// needs. If they do not all fit, the first row shows how many are hidden. If there is room for
// only one row, it is the newest line. Rows are sanitised like a draft.
func (e *Editor) SetPending(rows []string) {
	p := pending{older: max(0, len(rows)-maxPending)}
	for _, r := range rows[p.older:] {
		row := cut(r, pendingBytes)
		row = strings.ReplaceAll(strings.ReplaceAll(Sanitize(row), "\n", newlineSign), "\t", tabSign)
		if len(r) > pendingBytes {
			row += dots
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

// liveRows returns how many rows the live area may take. A window that gets smaller pushes its top
// rows into the scrollback, where they cannot be erased, and a narrower one may need twice as many
// rows. So the live area takes less than half of a window, unless that has no rows to spare.
func liveRows(height int) int { return max(min(height, 10), 2*height/5) }

// shareRows divides the rows of the live area. The draft gets the need rows it asks for, except
// one for the status. The remaining rows go to the pending lines and then to the latest line,
// which is shown only if all of it fits.
func (s *screen) shareRows(l *layout, need int) {
	l.draftRows = liveRows(s.height)
	if len(s.status) > 0 && (l.draftRows > 2 || (l.draftRows == 2 && need < 2)) {
		l.draftRows--
		l.status = 1
	}
	l.pending = min(len(s.pending.rows), max(0, l.draftRows-need), s.height/2)
	l.draftRows -= l.pending
	if n := len(s.latest); n <= min(l.draftRows-need, s.height/2) {
		l.latest = n
		l.draftRows -= n
	}
}

// draw appends n rows.
func (p *pending) draw(dst []byte, to *pen, n int, l lang.Lang) []byte {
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

// SetLatest shows lines at the top of the live area: the newest line of the scrollback, as
// long as it may still change. To finish it, the caller removes it here and passes it to the
// next AppendRedraw. lines must not be wider than the terminal, must each end in \r\n, and may
// contain SGR sequences. They are hidden if there is no room for them.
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
func (p *pen) appendRow(dst, text []byte) []byte {
	n, w, all := fitCells(text, p.width, p.wide)
	tail := ""
	if !all && p.width > len(dots) {
		n, w, _ = fitCells(text, p.width-len(dots), p.wide)
		tail = dots
	}
	dst = append(append(dst, text[:n]...), tail...)
	p.col = w + len(tail)
	return p.next(dst)
}

// fitCells returns how many bytes of text fit into width cells, how many cells they take, and
// whether that is all of text.
func fitCells(text []byte, width int, wide bool) (n, used int, all bool) {
	for n < len(text) {
		if k := ascii(text[n:], width-used); k > 0 {
			n, used = n+k, used+k
			continue
		}
		size, w := cluster(text, n, wide)
		if used+w > width {
			return n, used, false
		}
		n, used = n+size, used+w
	}
	return n, used, true
}
