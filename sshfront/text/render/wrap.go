package render

import (
	"math"
	"strings"
	"unicode/utf8"

	"github.com/clipperhouse/displaywidth"

	"moniker/sshfront/text/markup"
	"moniker/sshfront/text/words"
)

const (
	minTextCells = 8 // indentation is limited so that, if possible, at least this many cells remain for text
	codeIndent   = 4 // indent that marks a line as a command or key for the user to copy
)

// lineWrapper appends text and breaks it into rows, with an indent for all but the first.
type lineWrapper struct {
	st   Style
	dst  []byte
	col  int // used cells of the current row
	hang int // column in which continuation rows start

	src  string       // the current line
	runs []markup.Run // style runs of src that are not written yet
	face markup.Face  // the text style that is currently active
}

// writePlainLines appends all lines of s. The first one continues the current row.
func (w *lineWrapper) writePlainLines(s string) {
	for first := true; ; first = false {
		i := strings.IndexByte(s, '\n')
		line := s
		if i >= 0 {
			line = s[:i]
		}
		if !first {
			w.startRow(w.hang)
		}
		w.writeLine(markup.Line{Text: line})
		if i < 0 {
			return
		}
		s = s[i+1:]
	}
}

// writeSystemLines appends all lines of a server-generated text.
func (w *lineWrapper) writeSystemLines(text string) {
	first, rest, more := strings.Cut(text, "\n")
	w.writeLine(markup.Line{Text: first, Hang: w.st.labelIndent(first)})
	for more {
		first, rest, more = strings.Cut(rest, "\n")
		w.writeNextSystemLine(first)
	}
}

// writeNextSystemLine appends a line of server-generated text in a new row. A line that is indented like code holds a
// command or key for the user to copy. Such a line is shifted left if necessary to fit in one row. If the line is
// still too long, the terminal is left to wrap it, because an inserted line break would end the command when it is
// pasted into a shell.
func (w *lineWrapper) writeNextSystemLine(line string) {
	code := strings.TrimLeft(line, " ")
	indent, spare := len(line)-len(code), w.st.Width-w.st.maxDisplayWidth(code)
	if w.st.Width <= 0 || indent < codeIndent || spare >= w.hang+indent {
		w.startRow(w.hang)
		w.writeLine(markup.Line{Text: line, Hang: w.st.labelIndent(line)})
		return
	}
	w.startRow(max(0, spare))
	if words.IsASCII(code) { // non-ASCII text may come from a user and contain characters that look like spaces
		w.dst, w.col = append(w.dst, code...), w.st.Width
		return
	}
	w.writeLine(markup.Line{Text: code, Hang: w.st.textIndent() - w.hang})
}

// writeLines appends lines with their markup.
func (w *lineWrapper) writeLines(lines []markup.Line) {
	for i, l := range lines {
		if i > 0 {
			w.startRow(w.hang)
		}
		w.writeLine(l)
	}
}

// writeLine appends one line, wrapping it between words. Leading spaces indent all rows of the line. Spaces at a row
// break are dropped.
func (w *lineWrapper) writeLine(l markup.Line) {
	w.src, w.runs = l.Text, l.Runs
	from := len(l.Text) - len(strings.TrimLeft(l.Text, " "))
	indent, margin := from, w.hang+from+l.Hang
	if w.st.Width > 0 {
		limit := max(0, w.st.Width-w.hang-minTextCells)
		indent, margin = min(indent, limit), w.hang+min(margin-w.hang, limit)
	}
	w.dst = appendSpaces(w.dst, indent)
	w.col += indent
	for from < len(l.Text) {
		word := from
		for word < len(l.Text) && l.Text[word] == ' ' {
			word++
		}
		if word == len(l.Text) {
			break
		}
		to := wordEnd(l.Text, word)
		w.writeWord(from, word, to, margin)
		from = to
	}
	w.setFace(0)
}

// Words splits text into words for wrapping. A number and its unit, such as "10 min", count as one word.
func Words(text string) (all []string) {
	for text = strings.TrimLeft(text, " "); text != ""; text = strings.TrimLeft(text, " ") {
		to := wordEnd(text, 0)
		all, text = append(all, text[:to]), text[to:]
	}
	return all
}

// wordEnd returns the end offset of the word that starts at s[from]. The space between a number and its unit does not
// end a word.
func wordEnd(s string, from int) int {
	for i := from; ; {
		n := strings.IndexByte(s[i:], ' ')
		if n < 0 {
			return len(s)
		}
		i += n
		if !isNumberBeforeUnit(s[from:i], s[i+1:]) {
			return i
		}
		i++
	}
}

// isNumberBeforeUnit reports whether word is a number and rest starts with a unit. The number may have an opening
// parenthesis before it.
func isNumberBeforeUnit(word, rest string) bool {
	if word == "" || !isDigit(word[len(word)-1]) || strings.Trim(strings.TrimLeft(word, "("), "0123456789.,") != "" {
		return false
	}
	n := 0
	for n < len(rest) && (rest[n] == '%' || (rest[n]|0x20 >= 'a' && rest[n]|0x20 <= 'z')) {
		n++
	}
	if n < len(rest) && (isDigit(rest[n]) || rest[n] >= utf8.RuneSelf) {
		return false
	}
	switch rest[:n] {
	case "ms", "s", "min", "h", "d", "%", "KiB", "MiB", "GiB":
		return true
	}
	return false
}

func isDigit(b byte) bool { return b >= '0' && b <= '9' }

// writeWord appends the spaces src[gap:from] and the word src[from:to]. A word that does not fit in the row is split
// at its line break opportunities.
func (w *lineWrapper) writeWord(gap, from, to, margin int) {
	if words.IsASCII(w.src[from:to]) {
		w.writeSegment(gap, from, to, margin)
		return
	}
	for from < to {
		n, cells := w.st.fitPrefix(w.src[from:to], w.st.Width-w.col-(from-gap))
		if from+n == to {
			w.writeStyledRange(gap, to)
			w.col += from - gap + cells
			return
		}
		n = lastLineBreakOffset(w.src[from:to], n)
		if n > 0 {
			w.writeStyledRange(gap, from+n)
			w.startRow(margin)
		} else {
			n = firstLineBreakOffset(w.src[from:to])
			w.writeSegment(gap, from, from+n, margin)
		}
		from += n
		gap = from
	}
}

// writeSegment appends the spaces src[gap:from] and the unbreakable segment src[from:to]. If they do not fit, the
// segment starts at the margin of the next row. A segment that is too long for any row starts in the current row if
// enough space is left. It is then hard-wrapped, or left for the terminal to wrap if canSoftWrap allows that.
func (w *lineWrapper) writeSegment(gap, from, to, margin int) {
	cells := w.st.maxDisplayWidth(w.src[from:to])
	switch n := from - gap; {
	case w.fits(n + cells), n == 0 && w.col <= margin: // stay in this row if the segment fits or the row is still empty
	case margin+cells <= w.st.Width, !w.fits(n + minTextCells):
		w.startRow(margin)
		gap = from
	}
	w.writeStyledRange(gap, from)
	w.col += from - gap
	switch {
	case w.fits(cells):
		w.writeStyledRange(from, to)
		w.col += cells
	case canSoftWrap(w.src[from:to]):
		w.writeStyledRange(from, to)
		w.col = w.st.Width // force the following text into a new row
	default:
		w.hardWrapWord(from, to, margin)
	}
}

// hardWrapWord appends one word and breaks it between grapheme clusters where a row ends.
func (w *lineWrapper) hardWrapWord(from, to, margin int) {
	for g := displaywidth.StringGraphemes(w.src[from:to]); g.Next(); {
		n := w.st.maxDisplayWidth(g.Value())
		if !w.fits(n) && w.col > margin {
			w.startRow(margin)
		}
		w.col += n
		w.writeStyledRange(from, from+len(g.Value()))
		from += len(g.Value())
	}
}

// writeStyledRange appends src[from:to] with its styles. Ranges must be written in increasing order.
func (w *lineWrapper) writeStyledRange(from, to int) {
	for len(w.runs) > 0 && from < to {
		r := w.runs[0]
		if r.End <= from {
			w.runs = w.runs[1:]
			continue
		}
		w.setFace(r.Face)
		end := min(r.End, to)
		w.dst = append(w.dst, w.src[from:end]...)
		from = end
	}
	w.dst = append(w.dst, w.src[from:to]...)
}

// setFace switches to face f.
func (w *lineWrapper) setFace(f markup.Face) {
	if f == w.face {
		return
	}
	if w.face != 0 {
		w.dst = w.st.resetSGR(w.dst)
	}
	w.dst = w.st.appendFace(w.dst, f)
	w.face = f
}

// fits reports whether the row has room for n more cells.
func (w *lineWrapper) fits(n int) bool { return w.st.Width <= 0 || w.col+n <= w.st.Width }

// startRow starts a new row. It resets the text style, so that the indent is unstyled.
func (w *lineWrapper) startRow(indent int) {
	w.setFace(0)
	w.dst = appendSpaces(w.st.endRow(w.dst), indent)
	w.col = indent
}

// maxDisplayWidth returns the worst-case width of s in cells. Some terminals draw the parts of a grapheme cluster
// side by side instead of combining them. Assuming the worst case keeps a row from overflowing into the first column
// of the next row, where only server text may start. See canSoftWrap for the one exception.
func (st Style) maxDisplayWidth(s string) int {
	if words.IsASCII(s) {
		return len(s)
	}
	_, cells := st.fitPrefix(s, math.MaxInt)
	return cells
}

// fitPrefix returns the byte length and the width of the longest prefix of s that fits in limit cells. If st.Width is
// 0 (no terminal), the limit is ignored.
func (st Style) fitPrefix(s string, limit int) (n, cells int) {
	o := displaywidth.Options{EastAsianWidth: st.Wide}
	for g := o.StringGraphemes(s); g.Next(); {
		v, sum := g.Value(), 0
		if _, size := utf8.DecodeRuneInString(v); size < len(v) {
			for _, r := range v {
				sum += o.Rune(r)
			}
		}
		sum = max(g.Width(), sum)
		if st.Width > 0 && cells+sum > limit {
			break
		}
		n, cells = n+len(v), cells+sum
	}
	return n, cells
}
