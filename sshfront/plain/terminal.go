package plain

import (
	"slices"
	"strings"
	"unicode/utf8"
)

const (
	esc           = 0x1b
	byteOrderMark = 0xfeff
	badByte       = -1 // represents an undecodable byte in the line buffer

	// maxLine is the size of the line buffer in characters. A longer line is flushed in parts, as if it had wrapped,
	// and the flushed parts cannot be overwritten.
	maxLine = 16 << 10
)

// parserState is the state of the ECMA-48 escape sequence parser.
type parserState uint8

const (
	ground        parserState = iota
	escape                    // after ESC
	intermediate              // after ESC and an intermediate byte, as in ESC ( B
	csi                       // after ESC [
	controlString             // in a control string, such as a title or the target of a link
)

// terminal emulates a terminal with a single row and no colours. It counts characters, not cells.
type terminal struct {
	crEndsLine bool

	partial []byte // incomplete UTF-8 sequence left over from the last write
	state   parserState
	param   int  // the parameter of the control sequence
	afterCR bool // a CR just ended a line, so a following LF is ignored

	line    []rune
	cursor  int  // cursor position in the line buffer, at most len(line)
	redrawn bool // the line was overwritten, so trailing spaces are only padding
	// erasePending defers erasing the line until more text is written. With colour enabled, grep emits an erase
	// between the CR and the LF of a CRLF line, and that line must not be lost.
	erasePending bool
	coloured     bool // a colour was set since the last carriage return

	// The next two fields handle a stray carriage return in the middle of a line, as printed by a script that read a
	// value from a CRLF file. A carriage return counts as stray if a space, tab, colon, comma or semicolon follows it
	// and nothing else overwrites the line. The text on both sides of a stray carriage return is retained.
	redraws int    // number of times that the line was overwritten from the first column
	joined  []rune // the line as it reads without its stray carriage return; nil if the line has no stray carriage return
	out     []byte
}

// write processes text and returns the lines that it completes. If last is true, it also returns the unfinished final
// line.
func (t *terminal) write(text []byte, last bool) []byte {
	if len(t.partial) > 0 {
		text = append(t.partial, text...)
	}
	for len(text) > 0 && (last || utf8.FullRune(text)) {
		r, size := utf8.DecodeRune(text)
		if r == 0 || (r == utf8.RuneError && size == 1) {
			r = badByte
		}
		t.handleRune(r)
		text = text[size:]
	}
	t.partial = append([]byte(nil), text...)
	if last {
		t.flushLine()
	}
	out := t.out
	t.out = nil
	return out
}

// handleRune feeds one character to the parser. A line break aborts any escape sequence, so that a truncated sequence
// cannot swallow later lines.
func (t *terminal) handleRune(r rune) {
	prevState := t.state
	t.state = ground
	switch isIntermediate, final := r >= ' ' && r <= '/', r >= '0' && r <= '~'; {
	case r == esc:
		t.state, t.param = escape, 0
	case prevState == controlString && r != '\n' && r != '\r':
		if r != '\a' {
			t.state = controlString
		}
	case prevState == ground || prevState == controlString || (!isIntermediate && !final):
		t.handleGroundRune(r)
	case prevState == csi && r < '@':
		t.state = csi
		if r >= '0' && r <= '9' {
			t.param = min(10*t.param+int(r-'0'), maxLine)
		}
	case prevState == csi:
		t.handleCSI(r)
	case isIntermediate:
		t.state = intermediate
		if prevState == escape && r == '$' { // ISO 2022 switch to a double-byte character set
			t.putRune(badByte)
		}
	case prevState == escape && r == '[':
		t.state = csi
	case prevState == escape && (r == ']' || r == 'P' || r == 'X' || r == '^' || r == '_'):
		t.state = controlString
	}
}

// handleGroundRune handles a character that is not part of an escape sequence.
func (t *terminal) handleGroundRune(r rune) {
	afterCR := t.afterCR
	t.afterCR = r == '\r' && t.crEndsLine
	switch {
	case r == '\n' && afterCR, r == byteOrderMark:
	case r == '\n', t.afterCR, r == '\v', r == '\f', r == 0x85, r == 0x2028, r == 0x2029:
		t.flushLine()
		t.out = append(t.out, '\n')
	case r == '\r':
		t.cursor, t.coloured = 0, false
	case r == '\b':
		t.cursor = max(0, t.cursor-1)
	case r == '\t', r == badByte, r >= ' ' && r != 0x7f:
		t.putRune(r)
	}
}

// handleCSI handles the control sequences that act within a line.
func (t *terminal) handleCSI(final rune) {
	steps := max(t.param, 1)
	switch final {
	case 'm':
		t.coloured = true
	case 'K', 'J':
		t.erase(final == 'K')
	case 'G': // move to an absolute column
		t.moveCursor(steps - 1)
	case 'C': // move right
		t.moveCursor(t.cursor + steps)
	case 'D': // move left
		t.moveCursor(t.cursor - steps)
	}
}

// erase handles Erase in Line (CSI K) if inLine is true, and Erase in Display (CSI J) otherwise.
func (t *terminal) erase(inLine bool) {
	switch toEnd := t.param == 0; {
	case toEnd && t.cursor > 0 && t.cursor == len(t.line): // nothing to erase
	case toEnd && t.cursor > 0:
		t.truncateLine(t.cursor)
	case toEnd && t.coloured:
		t.erasePending = true
	case toEnd, inLine && (t.param == 2 || t.cursor == len(t.line)):
		t.truncateLine(0)
	}
}

// truncateLine shortens the line to n characters, and puts the cursor after them.
func (t *terminal) truncateLine(n int) {
	t.line = t.line[:n]
	t.cursor = n
	t.joined = nil
}

// moveCursor moves the cursor to column. Moving past the end of the line adds only one space, so that a short
// sequence cannot produce a large output.
func (t *terminal) moveCursor(column int) {
	t.cursor = min(max(column, 0), len(t.line))
	if column > len(t.line) {
		t.putRune(' ')
	}
}

// putRune writes a character at the cursor.
func (t *terminal) putRune(r rune) {
	if t.erasePending {
		t.erasePending = false
		t.truncateLine(0)
	}
	if t.cursor == 0 && len(t.line) > 0 {
		t.redraws++
		if t.redraws == 1 && strings.ContainsRune(" \t:,;", r) && t.line[0] != r {
			t.joined = slices.Clone(t.line)
		} else {
			t.joined = nil
		}
	}
	if t.joined != nil && len(t.joined) < maxLine {
		t.joined = append(t.joined, r)
	} else {
		t.joined = nil
	}
	if t.cursor < len(t.line) {
		t.line[t.cursor], t.redrawn = r, true
	} else {
		t.line = append(t.line, r)
	}
	t.cursor++
	if t.cursor == maxLine {
		t.redrawn = false
		t.flushLine()
	}
}

// flushLine appends the current line to the output and resets the line buffer.
func (t *terminal) flushLine() {
	if t.joined != nil {
		t.line = t.joined
	}
	t.joined, t.redraws = nil, 0
	for t.redrawn && len(t.line) > 0 && t.line[len(t.line)-1] == ' ' {
		t.line = t.line[:len(t.line)-1]
	}
	for _, r := range t.line {
		if r == badByte {
			t.out = append(t.out, Unreadable)
		} else {
			t.out = utf8.AppendRune(t.out, r)
		}
	}
	t.line = t.line[:0]
	t.cursor = 0
	t.redrawn = false
	t.erasePending = false
}
