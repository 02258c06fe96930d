// Package render formats chat lines as terminal output for a given width. It does not depend on SSH, connections or
// the state machine. Each function appends to the caller's buffer, and only Cache has state.
//
// All text is sanitized by package safe. No row is wider than the terminal, except for a long address or path, which
// the terminal wraps. A user's text therefore cannot move another user's cursor or imitate a message from the server
// or from another user.
package render

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/clipperhouse/displaywidth"

	"moniker/sshfront/text/lang"
	"moniker/sshfront/text/markup"
	"moniker/sshfront/text/match"
	"moniker/sshfront/text/safe"
)

const (
	nameCells      = 8  // width of the name column
	narrowWidth    = 60 // below this terminal width, text that does not fit beside the name starts in a new row
	narrowIndent   = 2  // indent of message text on a narrow terminal
	maxMarkerCells = 80 // maximum width of a separator line
	tabCells       = 8  // distance between tab stops
	quoteCells     = 64 // maximum width of the quote above a reply
	maxLabel       = 12 // maximum length in bytes of the label in a "label  text" line
)

// QuoteSign is the prefix of the quoted message that is shown above a reply.
const QuoteSign = "↳ "

// Style describes the viewing user's terminal and display settings.
type Style struct {
	Width      int            // terminal width in cells; 0 means that there is no terminal, so text is not wrapped
	Color      bool           // if false, no escape sequences are used
	Few        bool           // the terminal has 16 colours, not 256
	Wide       bool           // the terminal draws ambiguous-width characters such as “ in two cells
	Theme      Theme          // the colour scheme; defaults to the Auto theme
	Ground     Ground         // the terminal's background, if known
	Stamps     Stamps         // the timestamp format; defaults to StampsOn
	NoMarkdown bool           // markup gets no style
	NoEmoji    bool           // emoji shortcodes are shown as typed
	Nick       string         // the user's nickname, shown in bold where it is mentioned
	Keywords   string         // the user's space-separated keywords, shown in bold
	Words      []string       // search words, shown in bold even inside longer words
	Reader     *markup.Reader // parses message markup; if nil, messages are shown as typed
	CRLF       bool           // lines end in \r\n instead of \n
	Zone       *time.Location // the user's time zone; nil means UTC
	Lang       lang.Lang      // language for dates and weekday names
}

// textCol returns the column where message text starts, after the timestamp, mention mark, nickname and two spaces.
func (st Style) textCol() int { return st.Stamps.columnWidth() + 1 + nameCells + 2 }

// Message appends one chat message, which consists of the timestamp, mark, nickname and text. mark is '>' if the
// message mentions the viewing user, and ' ' otherwise. The nickname is right-aligned in its column, and an overlong
// one shifts only the first row of text. Text wraps between words, and continuation rows start in the text column.
// Leading spaces in a line indent all rows of that line.
//
// note is an optional server annotation, such as "(edited)", that follows the text. It is styled so that message text
// cannot imitate it, and gets its own row if the text has several lines. color is the result of ColorOf for the
// author, or negative for no colour. own is true if the viewing user is the author.
func Message(dst []byte, st Style, clock string, mark byte, name string, color int, text, note string, own bool) []byte {
	text = ExpandTabs(safe.Text(text))
	note = safe.Line(note)
	w := startMessage(dst, st, clock, mark, name, color, own)
	lines, ok := st.markupLines(text, mark == '>')
	if note != "" {
		if !ok {
			lines = markup.PlainLines(text)
		}
		lines, ok = withServerAnnotation(lines, note), true
	}
	w.startText(text, lines)
	if ok {
		w.writeLines(lines)
	} else {
		w.writePlainLines(text)
	}
	return st.endRow(w.dst)
}

// startMessage appends the timestamp, mark and nickname, and returns a lineWrapper that stands after them.
func startMessage(dst []byte, st Style, clock string, mark byte, name string, color int, own bool) lineWrapper {
	name = safe.Line(name)
	bold := own || mark == '>'
	dst = st.appendSGR(dst, 2)
	dst, used := appendTimestamp(dst, st, clock)
	dst = st.resetSGR(dst)
	if mark == '>' {
		dst = st.appendSGR(dst, 1)
		dst = append(dst, mark)
		dst = st.resetSGR(dst)
	} else {
		dst = append(dst, mark)
	}
	cells := st.maxDisplayWidth(name)
	pad := max(0, nameCells-cells)
	w := lineWrapper{st: st, dst: appendSpaces(dst, pad), col: used + 1 + pad, hang: st.textIndent()}
	plain := len(w.dst)
	if bold {
		w.dst = st.appendSGR(w.dst, 1)
	}
	if color == privateColor {
		w.dst = st.appendAccent(w.dst, privateAccent)
	} else {
		w.dst = st.appendColor(w.dst, color)
	}
	styled := len(w.dst) > plain
	w.src = name
	if w.fits(cells) {
		w.writeStyledRange(0, len(name))
		w.col += cells
	} else {
		w.hardWrapWord(0, len(name), w.hang)
	}
	if styled {
		w.dst = st.resetSGR(w.dst)
	}
	return w
}

// appendQuoteRow appends the row above a reply, which shows the start of the original message. QuoteSign goes in the
// nickname column, so that message text cannot imitate the row even without colours.
func appendQuoteRow(dst []byte, st Style, clock, text string) []byte {
	dst, used := appendTimestamp(st.appendSGR(dst, 2), st, clock)
	pad, gap := nameCells, 1
	if st.Width > 0 && st.Width < narrowWidth {
		pad, gap = min(used, 1), 0
	}
	dst = appendSpaces(append(appendSpaces(dst, pad), QuoteSign...), gap)
	available := quoteCells
	if st.Width > 0 {
		available = min(available, st.Width-used-pad-st.maxDisplayWidth(QuoteSign)-gap)
	}
	return st.endRow(st.resetSGR(append(dst, st.Excerpt(text, available)...)))
}

// Excerpt collapses text to one line and truncates it to the given number of cells. A truncated result ends in a
// space and three dots.
func (st Style) Excerpt(text string, cells int) string {
	const more = " ..."
	head := text[:min(len(text), 8*max(cells, 0))]
	short := strings.Join(strings.Fields(safe.Line(head)), " ")
	st.Width = 1 // fitPrefix would ignore the limit if Width were 0
	if n, _ := st.fitPrefix(short, cells); n == len(short) && head == text {
		return short
	}
	if cells <= len(more) {
		return more[:max(cells, 0)]
	}
	n, _ := st.fitPrefix(short, cells-len(more))
	return strings.TrimRight(short[:n], " ") + more
}

// markupLines parses the markup in text and makes mentions and search words bold. It returns false if text needs no
// styling.
func (st Style) markupLines(text string, mentioned bool) ([]markup.Line, bool) {
	mode := markup.Mode{AsTyped: st.NoMarkdown, Emoji: !st.NoEmoji}
	highlight := st.Color && ((mentioned && st.Nick != "") || len(st.Words) > 0)
	var lines []markup.Line
	switch {
	case st.Width > 0 && st.Reader != nil && markup.May(text, mode):
		lines = st.Reader.Lines(text, mode)
		if !highlight {
			return lines, true
		}
	case !highlight:
		return nil, false
	default:
		lines = markup.PlainLines(text)
	}
	var search match.MentionSearch
	if mentioned {
		search.Nick, search.Keywords = st.Nick, st.Keywords
	}
	return highlightMatches(lines, search, st.Words), true
}

// joinLines returns the text of lines, with a line break after each.
func joinLines(lines []markup.Line) string {
	var b strings.Builder
	for _, l := range lines {
		b.WriteString(l.Text)
		b.WriteByte('\n')
	}
	return b.String()
}

// withServerAnnotation returns the given lines with the server annotation appended. It does not modify its input,
// which is shared between users.
func withServerAnnotation(lines []markup.Line, note string) []markup.Line {
	if len(lines) > 1 {
		return append(slices.Clip(lines), annotationLine(note))
	}
	l := lines[0]
	if len(l.Runs) == 0 {
		l.Runs = []markup.Run{{End: len(l.Text)}}
	}
	l.Text += " " + note
	l.Runs = append(slices.Clip(l.Runs), markup.Run{End: len(l.Text), Face: markup.Faint})
	return []markup.Line{l}
}

func annotationLine(note string) markup.Line {
	return markup.Line{Text: note, Runs: []markup.Run{{End: len(note), Face: markup.Faint}}}
}

// System appends a server notice, with "--" in the nickname column. The notice is bold if isError is true, and dim
// otherwise.
func System(dst []byte, st Style, clock, text string, isError bool) []byte {
	sgr := 2
	if isError {
		sgr = 1
	}
	dst = st.appendSGR(dst, sgr)
	dst, used := appendTimestamp(dst, st, clock)
	dst = appendSpaces(dst, 1+nameCells-2)
	w := lineWrapper{st: st, dst: append(dst, "--"...), col: used + 1 + nameCells}
	text = ExpandTabs(safe.Text(text))
	w.startText(text, nil)
	w.writeSystemLines(text)
	return st.endRow(st.resetSGR(w.dst))
}

// Marker appends a line that separates messages. It contains text and is filled with dashes up
// to the width of the terminal, at most 80 cells. Longer text wraps.
func Marker(dst []byte, st Style, text string) []byte {
	text = safe.Line(text)
	width := min(st.Width, maxMarkerCells)
	if st.Width <= 0 {
		width = maxMarkerCells
	}
	dst = st.appendSGR(dst, 2)
	if used := 3 + st.maxDisplayWidth(text); used+2 <= width {
		dst = append(dst, "-- "...)
		dst = append(append(dst, text...), ' ')
		for range width - used - 1 {
			dst = append(dst, '-')
		}
	} else {
		w := lineWrapper{st: st, dst: append(dst, "-- "...), col: 3, hang: 3}
		w.writePlainLines(text)
		dst = w.dst
	}
	dst = st.resetSGR(dst)
	return st.endRow(dst)
}

// Text appends wrapped text that starts in the first column, such as a command's output. If a line starts with a
// one-word label and at least two spaces, its continuation rows are aligned with the text after the label.
func Text(dst []byte, st Style, text string) []byte {
	w := lineWrapper{st: st, dst: dst}
	w.writeSystemLines(ExpandTabs(safe.Text(text)))
	return st.endRow(w.dst)
}

// Warning appends wrapped text in bold and in colour. It starts in the first column.
func Warning(dst []byte, st Style, text string) []byte {
	w := lineWrapper{st: st, dst: st.appendAccent(dst, warningAccent)}
	w.writeSystemLines(ExpandTabs(safe.Text(text)))
	return st.endRow(st.resetSGR(w.dst))
}

// Raw appends text as it was typed. The text starts in the first column, retains its tabs, and is left for the
// terminal to wrap. It can therefore imitate any other line, so the caller must show where it begins and ends.
func Raw(dst []byte, st Style, text string) []byte {
	for line := range strings.SplitSeq(safe.Text(text), "\n") {
		dst = st.endRow(append(dst, line...))
	}
	return dst
}

// ExpandTabs replaces each tab with spaces up to the next tab stop, as a terminal does.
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
		out = appendSpaces(out, tabCells-cells%tabCells)
	}
}

// labelIndent returns the hanging indent for a line that starts with a one-word label and at least two spaces. The
// indent is the width of the label and those spaces, excluding any leading spaces. It is 0 for other lines.
func (st Style) labelIndent(line string) int {
	line = strings.TrimLeft(line, " ")
	word := strings.Index(line, "  ")
	if word < 1 || word > maxLabel || strings.IndexByte(line[:word], ' ') >= 0 {
		return 0
	}
	return st.maxDisplayWidth(line[:word]) + len(line[word:]) - len(strings.TrimLeft(line[word:], " "))
}

// appendTimestamp appends the timestamp, padded to the width of its column, and returns the number of cells used.
func appendTimestamp(dst []byte, st Style, clock string) ([]byte, int) {
	column := st.Stamps.columnWidth()
	dst = append(dst, clock...)
	used := displaywidth.String(clock)
	dst = appendSpaces(dst, column-used)
	return dst, max(used, column)
}

// startText moves to the position where text starts: after the name, or in a new row if it does not fit there on a
// narrow terminal. lines is the formatted text, or nil if text is shown as it is.
func (w *lineWrapper) startText(text string, lines []markup.Line) {
	w.src = ""
	w.runs = nil
	w.hang = w.st.textCol()
	switch {
	case text == "":
	case w.st.Width > 0 && w.st.Width < narrowWidth && !w.fitsBesideName(text, lines):
		w.hang = w.st.textIndent()
		w.startRow(w.hang)
	case w.st.Width > 0 && w.st.NoMarkdown && w.col+2 > w.hang && strings.Contains(text, "\n"):
		w.startRow(w.hang) // start multi-line text in a new row, because a long nickname would push the first line out of alignment with the others
	default:
		w.dst = append(w.dst, "  "...)
		w.col += 2
	}
}

// fitsBesideName reports whether the text is a single line that fits in the rest of the current row.
func (w *lineWrapper) fitsBesideName(text string, lines []markup.Line) bool {
	if len(lines) == 1 {
		text = lines[0].Text
	}
	return len(lines) <= 1 && !strings.Contains(text, "\n") && w.fits(2+w.st.maxDisplayWidth(text))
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

// appendColor256 appends the sequence for one of the 256 colours.
func (st Style) appendColor256(dst []byte, n int) []byte {
	dst = append(dst, "\x1b[38;5;"...)
	return append(strconv.AppendInt(dst, int64(n), 10), 'm')
}

func appendSpaces(dst []byte, n int) []byte {
	for range n {
		dst = append(dst, ' ')
	}
	return dst
}
