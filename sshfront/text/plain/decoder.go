package plain

import (
	"bytes"
	"unicode/utf8"
)

const (
	esc           = 0x1b
	byteOrderMark = 0xfeff

	// These two bytes mark unreadable input in a Decoder's output. They never occur in valid UTF-8.
	zeroByte    = 0xfe
	invalidByte = 0xff

	// maxLine is the size of the line buffer in bytes. A longer line is returned in parts.
	maxLine = 16 << 10
)

// parserState is the state of the ECMA-48 escape sequence parser.
type parserState uint8

const (
	ground          parserState = iota
	escape                      // after ESC
	intermediate                // after ESC and an intermediate byte, as in ESC ( B
	csi                         // after ESC [
	csiIntermediate             // after ESC [ and an intermediate byte, as in ESC [ 2 SP q
	controlString               // in a control string, such as a title or the target of a link
	stringEscape                // after an ESC in a control string
)

// Decoder converts a stream of UTF-8 to plain text. Its output does not depend on how the stream is split into chunks.
// The zero Decoder is ready for use.
type Decoder struct {
	partial []byte // incomplete UTF-8 sequence at the end of the last chunk
	state   parserState

	line []byte // the unfinished line
	// stringStart is where the current control string begins in the line. The string counts as text until its
	// terminator arrives, so that a stray ESC cannot swallow the rest of a line.
	stringStart int
	afterCR     bool // a carriage return has ended the previous line

	out []byte
}

// Decode consumes the next chunk of the stream and returns the lines that it completes. A very long line is returned
// in parts. The result is valid UTF-8, except for the bytes that FirstUnreadable finds.
func (d *Decoder) Decode(chunk []byte) []byte { return d.decode(chunk, false) }

// End returns the text after the last line end.
func (d *Decoder) End() []byte { return d.decode(nil, true) }

func (d *Decoder) decode(text []byte, last bool) []byte {
	if len(d.partial) > 0 {
		text = append(d.partial, text...)
	}
	for len(text) > 0 && (last || utf8.FullRune(text)) {
		r, size := utf8.DecodeRune(text)
		if !d.parseSequence(r) {
			d.handleText(r, size)
		}
		if len(d.line) >= maxLine {
			d.splitLongLine()
		}
		text = text[size:]
	}
	d.partial = bytes.Clone(text)
	if last {
		d.flush(len(d.line))
	}
	out := d.out
	d.out = nil
	return out
}

// parseSequence reports whether it has consumed r as a part of an escape sequence. A character that cannot continue
// the sequence aborts it, and is text.
func (d *Decoder) parseSequence(r rune) bool {
	state := d.state
	d.state = ground
	if (state == controlString && r == '\a') || (state == stringEscape && r == '\\') {
		d.line = d.line[:d.stringStart]
		return true
	}
	if state == stringEscape {
		state = escape
	}
	isIntermediate := r >= ' ' && r <= '/'
	switch {
	case r == esc && state == controlString:
		d.state = stringEscape
	case r == esc:
		d.state = escape
	case state == ground, r < ' ':
		return false
	case state == controlString:
		d.state = controlString
		return false
	case r > '~':
		return false
	case state == csi && r >= '0' && r < '@':
		d.state = csi
	case state == csi && isIntermediate:
		d.state = csiIntermediate
	case state == csiIntermediate:
		return r >= '@'
	case state == escape && r == '[':
		d.state = csi
	case state == escape && (r == ']' || r == 'P' || r == 'X' || r == '^' || r == '_'):
		d.state = controlString
		d.stringStart = len(d.line)
		return false
	case state == escape && isIntermediate:
		d.state = intermediate
		if r == '$' { // ISO 2022 switch to a double-byte character set
			d.line = append(d.line, invalidByte)
		}
	}
	return true
}

// handleText handles a character of size bytes that is not part of an escape sequence.
func (d *Decoder) handleText(r rune, size int) {
	switch {
	case r == '\r', r == '\n', r == '\v', r == '\f', r == 0x85, r == 0x2028, r == 0x2029:
		d.endLine(r)
	case r == '\b':
		_, last := utf8.DecodeLastRune(d.line)
		d.line = d.line[:len(d.line)-last]
	case r == 0:
		d.line = append(d.line, zeroByte)
	case r == utf8.RuneError && size == 1:
		d.line = append(d.line, invalidByte)
	case r == '\t', r >= ' ' && r != 0x7f && r != byteOrderMark:
		d.line = utf8.AppendRune(d.line, r)
	}
}

// endLine handles a line end. A carriage return or line feed directly after a carriage return is part of that line end.
func (d *Decoder) endLine(r rune) {
	if !d.afterCR || len(d.line) > 0 || (r != '\r' && r != '\n') {
		d.flush(len(d.line))
		d.out = append(d.out, '\n')
	}
	d.afterCR = r == '\r'
	d.state = ground
}

// splitLongLine outputs the beginning of a line that fills the buffer. It holds back the last character, which a
// backspace may remove, or an unfinished control string, unless that string alone fills the buffer.
func (d *Decoder) splitLongLine() {
	if d.state == controlString && d.stringStart > 0 {
		d.flush(d.stringStart)
		return
	}
	if d.state == controlString {
		d.state = ground
	}
	_, last := utf8.DecodeLastRune(d.line)
	d.flush(len(d.line) - last)
}

// flush moves the first n bytes of the line to the output.
func (d *Decoder) flush(n int) {
	d.out = append(d.out, d.line[:n]...)
	d.line = append(d.line[:0], d.line[n:]...)
	d.stringStart = 0
	d.afterCR = false
}
