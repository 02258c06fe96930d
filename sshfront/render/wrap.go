package render

import (
	"math"
	"strings"
	"unicode/utf8"

	"github.com/clipperhouse/displaywidth"

	"moniker/sshfront/markup"
)

const (
	minTextCells = 8 // minimum width that an indent leaves for text, if possible
	codeIndent   = 4 // blanks before a command or key that the reader can copy
)

// wrapper appends text and breaks it into rows, with an indent for all but the first.
type wrapper struct {
	st   Style
	dst  []byte
	col  int // used cells of the current row
	hang int // column in which further rows start

	src  string       // the current line
	runs []markup.Run // its remaining runs
	face markup.Face  // the current face
}

// plainLines appends all lines of s. The first one continues the current row.
func (w *wrapper) plainLines(s string) {
	for first := true; ; first = false {
		i := strings.IndexByte(s, '\n')
		line := s
		if i >= 0 {
			line = s[:i]
		}
		if !first {
			w.nextRow(w.hang)
		}
		w.line(markup.Line{Text: line})
		if i < 0 {
			return
		}
		s = s[i+1:]
	}
}

// systemLines appends all lines of a text by the server.
func (w *wrapper) systemLines(text string) {
	first, rest, more := strings.Cut(text, "\n")
	w.line(markup.Line{Text: first, Hang: w.st.entryIndent(first)})
	for more {
		first, rest, more = strings.Cut(rest, "\n")
		w.nextSystemLine(first)
	}
}

// nextSystemLine appends a further line by the server. A line that is indented like code is a command
// or a key to copy. If it would not fit into one row, it starts further to the left. A command that fits into
// no row is left to the terminal to wrap, because a shell would take a break for the end of the command.
func (w *wrapper) nextSystemLine(line string) {
	code := strings.TrimLeft(line, " ")
	indent, room := len(line)-len(code), w.st.Width-w.st.cells(code)
	if w.st.Width <= 0 || indent < codeIndent || room >= w.hang+indent {
		w.nextRow(w.hang)
		w.line(markup.Line{Text: line, Hang: w.st.entryIndent(line)})
		return
	}
	w.nextRow(max(0, room))
	if isASCII(code) { // other text may be a user's, with signs that look like blanks
		w.dst, w.col = append(w.dst, code...), w.st.Width
		return
	}
	w.line(markup.Line{Text: code, Hang: w.st.textIndent() - w.hang})
}

// lines appends lines with their markup.
func (w *wrapper) lines(lines []markup.Line) {
	for i, l := range lines {
		if i > 0 {
			w.nextRow(w.hang)
		}
		w.line(l)
	}
}

// line appends one line and wraps it between words. Blanks at the start of the line indent all
// its rows. Blanks at a row break are dropped.
func (w *wrapper) line(l markup.Line) {
	w.src, w.runs = l.Text, l.Runs
	from := len(l.Text) - len(strings.TrimLeft(l.Text, " "))
	indent, left := l.Indent+from, w.hang+l.Indent+from+l.Hang
	if w.st.Width > 0 {
		limit := max(0, w.st.Width-w.hang-minTextCells)
		indent, left = min(indent, limit), w.hang+min(left-w.hang, limit)
	}
	w.dst = blanks(w.dst, indent)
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
		w.word(from, word, to, left)
		from = to
	}
	w.setFace(0)
}

// Words splits text where rows may end. A number and its unit stay together.
func Words(text string) (all []string) {
	for text = strings.TrimLeft(text, " "); text != ""; text = strings.TrimLeft(text, " ") {
		to := wordEnd(text, 0)
		all, text = append(all, text[:to]), text[to:]
	}
	return all
}

// wordEnd returns the end of the word at from: the next blank that does not separate a number
// and its unit.
func wordEnd(s string, from int) int {
	for i := from; ; {
		n := strings.IndexByte(s[i:], ' ')
		if n < 0 {
			return len(s)
		}
		i += n
		if !unitFollows(s[from:i], s[i+1:]) {
			return i
		}
		i++
	}
}

// unitFollows reports whether word is a number, possibly after an opening bracket, and rest,
// the text after the blank, starts with a unit.
func unitFollows(word, rest string) bool {
	if word == "" || !digit(word[len(word)-1]) || strings.Trim(strings.TrimLeft(word, "("), "0123456789.,") != "" {
		return false
	}
	n := 0
	for n < len(rest) && (rest[n] == '%' || (rest[n]|0x20 >= 'a' && rest[n]|0x20 <= 'z')) {
		n++
	}
	if n < len(rest) && (digit(rest[n]) || rest[n] >= utf8.RuneSelf) {
		return false
	}
	switch rest[:n] {
	case "ms", "s", "min", "h", "d", "%", "KiB", "MiB", "GiB":
		return true
	}
	return false
}

func digit(b byte) bool { return b >= '0' && b <= '9' }

// word appends src[from:to] after the blanks that start at gap. If the row has no room for it, it
// is appended in pieces.
func (w *wrapper) word(gap, from, to, left int) {
	if isASCII(w.src[from:to]) {
		w.piece(gap, from, to, left)
		return
	}
	for from < to {
		n, cells := w.st.fit(w.src[from:to], w.st.Width-w.col-(from-gap))
		if from+n == to {
			w.add(gap, to)
			w.col += from - gap + cells
			return
		}
		n = lastBreak(w.src[from:to], n)
		if n > 0 {
			w.add(gap, from+n)
			w.nextRow(left)
		} else {
			n = firstBreak(w.src[from:to])
			w.piece(gap, from, from+n, left)
		}
		from += n
		gap = from
	}
}

// piece appends src[from:to] after the blanks that start at gap, or at column left of the next
// row. A piece that does not fit into any row starts in the current one if there is room. See
// isWhole for what happens to it.
func (w *wrapper) piece(gap, from, to, left int) {
	cells := w.st.cells(w.src[from:to])
	switch n := from - gap; {
	case w.fits(n + cells), n == 0 && w.col <= left: // it begins here, if it fits or not
	case left+cells <= w.st.Width, !w.fits(n + minTextCells):
		w.nextRow(left)
		gap = from
	}
	w.add(gap, from)
	w.col += from - gap
	switch {
	case w.fits(cells):
		w.add(from, to)
		w.col += cells
	case isWhole(w.src[from:to]):
		w.add(from, to)
		w.col = w.st.Width // what follows starts in a new row
	default:
		w.cutWord(from, to, left)
	}
}

// cutWord appends one word and breaks it between grapheme clusters where a row ends.
func (w *wrapper) cutWord(from, to, left int) {
	for g := displaywidth.StringGraphemes(w.src[from:to]); g.Next(); {
		n := w.st.cells(g.Value())
		if !w.fits(n) && w.col > left {
			w.nextRow(left)
		}
		w.col += n
		w.add(from, from+len(g.Value()))
		from += len(g.Value())
	}
}

// add appends src[from:to] with its faces. It must be called in the order of the text.
func (w *wrapper) add(from, to int) {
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
func (w *wrapper) setFace(f markup.Face) {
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
func (w *wrapper) fits(n int) bool { return w.st.Width <= 0 || w.col+n <= w.st.Width }

// nextRow starts a new row. Faces are switched off, so that the indent has none.
func (w *wrapper) nextRow(indent int) {
	w.setFace(0)
	w.dst = blanks(w.st.endRow(w.dst), indent)
	w.col = indent
}

// cells returns the maximum number of cells that s can take. Some terminals do not combine the
// parts of a character and draw them side by side. A row that is short enough for them never
// continues in the next row, where only the server's text may start in the first column. See
// isWhole for the exception.
func (st Style) cells(s string) int {
	if isASCII(s) {
		return len(s)
	}
	_, cells := st.fit(s, math.MaxInt)
	return cells
}

// fit returns how many bytes of s fit into a number of cells, and how many cells they take. Without
// a terminal, all of s fits.
func (st Style) fit(s string, limit int) (n, cells int) {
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

func isASCII(s string) bool {
	for i := range len(s) {
		if s[i] >= utf8.RuneSelf {
			return false
		}
	}
	return true
}
