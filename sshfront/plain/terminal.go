package plain

import (
	"slices"
	"strings"
	"unicode/utf8"
)

const (
	esc           = 0x1b
	byteOrderMark = 0xfeff
	badByte       = -1 // in a line, for a byte that is no text

	// maxLine is how many characters of a line can be redrawn. A longer line continues as in the next
	// row of a terminal.
	maxLine = 16 << 10
)

// state is the position in an escape sequence of ECMA-48.
type state uint8

const (
	ground       state = iota
	escape             // after ESC
	intermediate       // after ESC and a sign, as in ESC ( B
	csi                // after ESC [
	command            // in a control string, such as a title or the target of a link
)

// terminal is a terminal with one row and no colours. It counts characters, not cells.
type terminal struct {
	crEndsLine bool

	partial []byte // the beginning of a character
	state   state
	number  int  // the parameter of the control sequence
	afterCR bool // a carriage return has just ended a line, so that a line feed belongs to it

	line    []rune
	cursor  int  // at most len(line)
	redrawn bool // blanks at the end of the line only cover older text
	// erased delays the erasing of the whole line until more is written. A coloured grep erases after the
	// carriage return of a line that ends in CR LF, and that line must not be lost.
	erased   bool
	coloured bool // a colour was set since the last carriage return

	// A value from a file with CR LF brings a stray carriage return into a line. If a separator follows
	// that, and nothing else redraws the line, both parts are kept.
	redraws int    // from the first column
	joined  []rune // the line without its first carriage return; nil if that is no stray one
	out     []byte
}

// write returns the lines that text completes. If last is set, it returns the unfinished one too.
func (t *terminal) write(text []byte, last bool) []byte {
	if len(t.partial) > 0 {
		text = append(t.partial, text...)
	}
	for len(text) > 0 && (last || utf8.FullRune(text)) {
		r, size := utf8.DecodeRune(text)
		if r == 0 || (r == utf8.RuneError && size == 1) {
			r = badByte
		}
		t.step(r)
		text = text[size:]
	}
	t.partial = append([]byte(nil), text...)
	if last {
		t.flush()
	}
	out := t.out
	t.out = nil
	return out
}

// step handles a character. A line's end also ends a sequence, so that a sequence that was cut off
// swallows no later lines.
func (t *terminal) step(r rune) {
	was := t.state
	t.state = ground
	switch sign, final := r >= ' ' && r <= '/', r >= '0' && r <= '~'; {
	case r == esc:
		t.state, t.number = escape, 0
	case was == command && r != '\n' && r != '\r':
		if r != '\a' {
			t.state = command
		}
	case was == ground || was == command || (!sign && !final):
		t.print(r)
	case was == csi && r < '@':
		t.state = csi
		if r >= '0' && r <= '9' {
			t.number = min(10*t.number+int(r-'0'), maxLine)
		}
	case was == csi:
		t.control(r)
	case sign:
		t.state = intermediate
		if was == escape && r == '$' { // ISO 2022 switches to two bytes a character
			t.put(badByte)
		}
	case was == escape && r == '[':
		t.state = csi
	case was == escape && (r == ']' || r == 'P' || r == 'X' || r == '^' || r == '_'):
		t.state = command
	}
}

// print handles a character outside of a sequence.
func (t *terminal) print(r rune) {
	afterCR := t.afterCR
	t.afterCR = r == '\r' && t.crEndsLine
	switch {
	case r == '\n' && afterCR, r == byteOrderMark:
	case r == '\n', t.afterCR, r == '\v', r == '\f', r == 0x85, r == 0x2028, r == 0x2029:
		t.flush()
		t.out = append(t.out, '\n')
	case r == '\r':
		t.cursor, t.coloured = 0, false
	case r == '\b':
		t.cursor = max(0, t.cursor-1)
	case r == '\t', r == badByte, r >= ' ' && r != 0x7f:
		t.put(r)
	}
}

// control handles the control sequences that act within a line.
func (t *terminal) control(final rune) {
	steps := max(t.number, 1)
	switch final {
	case 'm':
		t.coloured = true
	case 'K', 'J':
		t.erase(final == 'K')
	case 'G': // to a column
		t.moveTo(steps - 1)
	case 'C': // right
		t.moveTo(t.cursor + steps)
	case 'D': // left
		t.moveTo(t.cursor - steps)
	}
}

// erase handles the sequence that erases in the line, or else the one that erases in the display.
func (t *terminal) erase(inLine bool) {
	switch toEnd := t.number == 0; {
	case toEnd && t.cursor > 0 && t.cursor == len(t.line): // nothing is there
	case toEnd && t.cursor > 0:
		t.cut(t.cursor)
	case toEnd && t.coloured:
		t.erased = true
	case toEnd, inLine && (t.number == 2 || t.cursor == len(t.line)):
		t.cut(0)
	}
}

// cut shortens the line to n characters, and puts the cursor after them.
func (t *terminal) cut(n int) {
	t.line = t.line[:n]
	t.cursor = n
	t.joined = nil
}

// moveTo moves the cursor. A gap after the end of the line becomes one blank, so that a short
// sequence cannot make much text.
func (t *terminal) moveTo(column int) {
	t.cursor = min(max(column, 0), len(t.line))
	if column > len(t.line) {
		t.put(' ')
	}
}

// put writes a character at the cursor.
func (t *terminal) put(r rune) {
	if t.erased {
		t.erased = false
		t.cut(0)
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
		t.flush()
	}
}

// flush moves the line to the result.
func (t *terminal) flush() {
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
	t.erased = false
}
