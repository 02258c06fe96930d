// Package render converts the lines of a chat into the bytes that show them at a given width.
// It knows nothing of SSH, connections or the state machine. Each function appends to the
// caller's buffer, and only a Cache keeps state.
//
// All text passes through package safe, and no row is wider than the terminal, except a long
// address or path, which the terminal wraps. The text of one user can therefore not move another
// user's cursor, or look like a message of the server or of another user.
package render

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/clipperhouse/displaywidth"

	"moniker/sshfront/lang"
	"moniker/sshfront/markup"
	"moniker/sshfront/safe"
)

const (
	nameCells    = 8  // width of the name column
	narrowWidth  = 60 // on narrower terminals, text starts in a new row
	narrowIndent = 2  // indent of the text there
	ruleCells    = 80 // maximum width of a marker
	tabCells     = 8  // distance of tab stops
	quoteCells   = 64 // maximum width of the quote above a reply
	maxLabel     = 12 // maximum bytes of the word at the start of an entry
)

// QuoteSign stands before the message that a reply answers.
const QuoteSign = "↳ "

// Style describes a reader's terminal and settings.
type Style struct {
	Width      int            // in cells; 0 means no terminal, and no wrapping
	Color      bool           // if false, no escape sequences are used
	Few        bool           // the terminal has 16 colours, not 256
	Wide       bool           // the terminal draws ambiguous characters such as “ in two cells
	Theme      Theme          // zero is Auto
	Ground     Ground         // the terminal's background, if known
	Stamps     Stamps         // zero is StampsOn
	NoMarkdown bool           // messages are shown as typed
	NoEmoji    bool           // short codes of emoji are shown as typed
	Name       string         // the reader's name; it is bold in messages
	Keywords   string         // the reader's, as in MentionSearch; they are bold, too
	Words      []string       // these are bold in messages, also inside longer words
	Reader     *markup.Reader // reads the markup of messages; if nil, they are shown as typed
	CRLF       bool           // lines end in \r\n instead of \n
	Zone       *time.Location // the reader's time zone; nil is UTC
	Lang       lang.Lang      // of the names of days
}

// textCol returns the column in which text starts: after clock, mark, name and two blanks.
func (st Style) textCol() int { return st.Stamps.cells() + 1 + nameCells + 2 }

// Message appends one chat message: clock, mark (' ', or '>' if it mentions the reader), name
// and text. The name is right-aligned in its column. A longer name moves only the first row of
// text to the right. Text wraps between words, and further rows are aligned with its first
// row. If a line of text starts with blanks, all its rows are indented by them.
//
// note is a remark of the server after the text, or empty. It is drawn so that text cannot
// imitate it, and in a row of its own if text has several lines. color is the result of
// ColorOf for the author, or negative for none. own reports that the reader is the author.
func Message(dst []byte, st Style, clock string, mark byte, name string, color int, text, note string, own bool) []byte {
	name = safe.Line(name)
	text = ExpandTabs(safe.Text(text))
	note = safe.Line(note)
	bold := own || mark == '>'
	dst = st.appendSGR(dst, 2)
	dst, used := head(dst, st, clock)
	dst = st.resetSGR(dst)
	if mark == '>' {
		dst = st.appendSGR(dst, 1)
		dst = append(dst, mark)
		dst = st.resetSGR(dst)
	} else {
		dst = append(dst, mark)
	}
	cells := st.cells(name)
	pad := max(0, nameCells-cells)
	w := wrapper{st: st, dst: blanks(dst, pad), col: used + 1 + pad, hang: st.textIndent()}
	plain := len(w.dst)
	if bold {
		w.dst = st.appendSGR(w.dst, 1)
	}
	w.dst = st.appendColor(w.dst, color)
	styled := len(w.dst) > plain
	w.src = name
	if w.fits(cells) {
		w.add(0, len(name))
		w.col += cells
	} else {
		w.cutWord(0, len(name), w.hang)
	}
	if styled {
		w.dst = st.resetSGR(w.dst)
	}
	w.startText(text)
	switch lines, ok := st.markupLines(text, mark == '>'); {
	case note != "":
		if !ok {
			lines = plainLines(text)
		}
		w.lines(withNote(lines, note))
	case ok:
		w.lines(lines)
	default:
		w.plainLines(text)
	}
	return st.endRow(w.dst)
}

// quoteRow appends the row above a reply, with the beginning of the text that it answers. The sign
// stands where the name does, so that no text can imitate the row, with or without colours.
func quoteRow(dst []byte, st Style, clock, text string) []byte {
	dst, used := head(st.appendSGR(dst, 2), st, clock)
	pad, gap := nameCells, 1
	if st.Width > 0 && st.Width < narrowWidth {
		pad, gap = min(used, 1), 0
	}
	dst = blanks(append(blanks(dst, pad), QuoteSign...), gap)
	room := quoteCells
	if st.Width > 0 {
		room = min(room, st.Width-used-pad-st.cells(QuoteSign)-gap)
	}
	return st.endRow(st.resetSGR(append(dst, st.Excerpt(text, room)...)))
}

// Excerpt returns as much of a text as fits into a number of cells, in one row and with single blanks.
// It ends in " ..." if there is more.
func (st Style) Excerpt(text string, cells int) string {
	const more = " ..."
	head := text[:min(len(text), 8*max(cells, 0))]
	short := strings.Join(strings.Fields(safe.Line(head)), " ")
	st.Width = 1 // fit has no limit without a terminal
	if n, _ := st.fit(short, cells); n == len(short) && head == text {
		return short
	}
	if cells <= len(more) {
		return more[:max(cells, 0)]
	}
	n, _ := st.fit(short, cells-len(more))
	return strings.TrimRight(short[:n], " ") + more
}

// markupLines returns the lines of text with their markup and with bold words. It returns
// false if text is to be shown as it is.
func (st Style) markupLines(text string, named bool) ([]markup.Line, bool) {
	mode := markup.Mode{AsTyped: st.NoMarkdown, Emoji: !st.NoEmoji, Marks: !st.Color}
	loud := st.Color && ((named && st.Name != "") || len(st.Words) > 0)
	var lines []markup.Line
	switch {
	case st.Width > 0 && st.Reader != nil && markup.May(text, mode):
		lines = st.Reader.Lines(text, mode)
		if !loud {
			return lines, true
		}
	case !loud:
		return nil, false
	default:
		lines = plainLines(text)
	}
	var search MentionSearch
	if named {
		search.Name, search.Keywords = st.Name, st.Keywords
	}
	return boldLines(lines, search, st.Words), true
}

// plainLines returns the lines of text without any markup.
func plainLines(text string) (lines []markup.Line) {
	for l := range strings.SplitSeq(text, "\n") {
		lines = append(lines, markup.Line{Text: l})
	}
	return lines
}

// withNote returns lines followed by note. It does not change lines, because they are shared
// with other readers.
func withNote(lines []markup.Line, note string) []markup.Line {
	if len(lines) > 1 {
		return append(slices.Clip(lines), markup.Line{Text: note, Runs: []markup.Run{{End: len(note), Face: markup.Faint}}})
	}
	l := lines[0]
	if len(l.Runs) == 0 {
		l.Runs = []markup.Run{{End: len(l.Text)}}
	}
	l.Text += " " + note
	l.Runs = append(slices.Clip(l.Runs), markup.Run{End: len(l.Text), Face: markup.Faint})
	return []markup.Line{l}
}

// System appends a message of the server, with -- in the name column. It is dim, or bold if
// trouble is set.
func System(dst []byte, st Style, clock, text string, trouble bool) []byte {
	sgr := 2
	if trouble {
		sgr = 1
	}
	dst = st.appendSGR(dst, sgr)
	dst, used := head(dst, st, clock)
	dst = blanks(dst, 1+nameCells-2)
	w := wrapper{st: st, dst: append(dst, "--"...), col: used + 1 + nameCells}
	text = ExpandTabs(safe.Text(text))
	w.startText(text)
	w.systemLines(text)
	return st.endRow(st.resetSGR(w.dst))
}

// Marker appends a line that separates messages. It contains text and is filled with dashes up
// to the width of the terminal, at most 80 cells. Longer text wraps.
func Marker(dst []byte, st Style, text string) []byte {
	text = safe.Line(text)
	width := min(st.Width, ruleCells)
	if st.Width <= 0 {
		width = ruleCells
	}
	dst = st.appendSGR(dst, 2)
	if used := 3 + st.cells(text); used+2 <= width {
		dst = append(dst, "-- "...)
		dst = append(append(dst, text...), ' ')
		for range width - used - 1 {
			dst = append(dst, '-')
		}
	} else {
		w := wrapper{st: st, dst: append(dst, "-- "...), col: 3, hang: 3}
		w.plainLines(text)
		dst = w.dst
	}
	dst = st.resetSGR(dst)
	return st.endRow(dst)
}

// Text appends text from column 1, such as the answer to a command. If a line starts with a
// word and at least two blanks, further rows are aligned with the text after these blanks.
func Text(dst []byte, st Style, text string) []byte {
	w := wrapper{st: st, dst: dst}
	w.systemLines(ExpandTabs(safe.Text(text)))
	return st.endRow(w.dst)
}

// Raw appends text as it was typed: from column 1, with its tabs, and left to the terminal to wrap.
// Such text can look like any other line, so the caller shows where it begins and ends.
func Raw(dst []byte, st Style, text string) []byte {
	for line := range strings.SplitSeq(safe.Text(text), "\n") {
		dst = st.endRow(append(dst, line...))
	}
	return dst
}

// ExpandTabs replaces each tab by blanks up to the next tab stop of its line, as a terminal does.
func ExpandTabs(text string) string {
	if strings.IndexByte(text, '\t') < 0 {
		return text
	}
	var out []byte
	for {
		field, rest, more := strings.Cut(text, "\t")
		out, text = append(out, field...), rest
		if !more {
			return string(out)
		}
		cells := displaywidth.String(field[strings.LastIndexByte(field, '\n')+1:])
		out = blanks(out, tabCells-cells%tabCells)
	}
}

// entryIndent returns how many cells the text of an entry is indented, not counting blanks at
// the start of the line. It returns zero if line is not an entry. See Text.
func (st Style) entryIndent(line string) int {
	line = strings.TrimLeft(line, " ")
	word := strings.Index(line, "  ")
	if word < 1 || word > maxLabel || strings.IndexByte(line[:word], ' ') >= 0 {
		return 0
	}
	return st.cells(line[:word]) + len(line[word:]) - len(strings.TrimLeft(line[word:], " "))
}

// head appends the clock, padded to the width of its column, and returns the used cells.
func head(dst []byte, st Style, clock string) ([]byte, int) {
	column := st.Stamps.cells()
	dst = append(dst, clock...)
	used := displaywidth.String(clock)
	dst = blanks(dst, column-used)
	return dst, max(used, column)
}

// startText moves to the position where text starts: after the name, or in a new row on a
// narrow terminal.
func (w *wrapper) startText(text string) {
	w.src = ""
	w.runs = nil
	w.hang = w.st.textCol()
	switch {
	case text == "":
	case w.st.Width > 0 && w.st.Width < narrowWidth:
		w.hang = w.st.textIndent()
		w.nextRow(w.hang)
	case w.st.Width > 0 && w.st.NoMarkdown && w.col+2 > w.hang && strings.Contains(text, "\n"):
		w.nextRow(w.hang) // a long name would shift the first row of a table
	default:
		w.dst = append(w.dst, "  "...)
		w.col += 2
	}
}

// textIndent returns the indent of text that starts in a new row. It is never zero unless the
// terminal has only two columns.
func (st Style) textIndent() int { return max(0, min(narrowIndent, st.Width-2)) }

func (st Style) endRow(dst []byte) []byte {
	if st.CRLF {
		dst = append(dst, '\r')
	}
	return append(dst, '\n')
}

func (st Style) appendSGR(dst []byte, n int) []byte {
	if !st.Color {
		return dst
	}
	dst = append(dst, "\x1b["...)
	return append(strconv.AppendInt(dst, int64(n), 10), 'm')
}

func (st Style) resetSGR(dst []byte) []byte {
	if !st.Color {
		return dst
	}
	return append(dst, "\x1b[m"...)
}

// append256 appends the sequence for one of the 256 colours.
func (st Style) append256(dst []byte, n int) []byte {
	dst = append(dst, "\x1b[38;5;"...)
	return append(strconv.AppendInt(dst, int64(n), 10), 'm')
}

func blanks(dst []byte, n int) []byte {
	for range n {
		dst = append(dst, ' ')
	}
	return dst
}
