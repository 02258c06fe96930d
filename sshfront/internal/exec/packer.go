package exec

import (
	"bytes"
	"fmt"
	"unicode/utf8"

	"github.com/clipperhouse/uax29/v2/graphemes"

	"moniker/sshfront/charset"
	"moniker/sshfront/render"
	"moniker/sshfront/safe"
)

const (
	// maxAhead is the size of the buffer for text that is read and not sent yet. It is filled before
	// the first message is sent, so that nothing is sent of a file that cannot be read.
	maxAhead = 1 << 20
	// maxPiece is how many bytes are read at a time. They are less than twice as many as UTF-8.
	maxPiece = 16 << 10
	// maxLine is how many bytes of a line are cut into messages at a time.
	maxLine = 64 << 10
	// maxBlank is how many bytes may pass without a message. The rate limit slows down only messages.
	maxBlank = 1 << 20
)

// packer makes messages of piped text. A message has as many whole lines as it may hold. A longer
// line is cut, at a blank if there is one. The text waits in one buffer, and a message is cut from it
// only when it is asked for, so that short lines take no more memory than long ones.
type packer struct {
	maxChars int // of a message
	maxRows  int

	decoder charset.Decoder
	afterCR bool   // the last byte was a carriage return, so that a line feed belongs to it
	buf     []byte // UTF-8 with \n between the lines
	checked int    // buf[:checked] is readable
	ended   bool   // no more text is added
	err     error  // why the text has ended early
	taken   int    // lines that were taken from buf
	blank   int    // bytes that were taken from buf since the last message

	line    string // was taken from buf, and is not in a message yet
	chars   int    // in line
	hasLine bool

	open       []byte // the message that is not full, with \n after each line
	size, rows int    // characters and lines in open
}

// full reports whether the buffer has no room for another piece.
func (p *packer) full() bool { return len(p.buf)+2*maxPiece > maxAhead }

// add takes the next piece of the text.
func (p *packer) add(piece []byte) {
	from := len(p.buf)
	p.store(p.decoder.Decode(piece))
	if last := bytes.LastIndexByte(p.buf[from:], '\n'); last >= 0 {
		p.check(from + last + 1)
	}
	if len(p.buf)-p.checked >= maxLine {
		p.check(wholeRunes(p.buf))
	}
}

// end takes the end of the text.
func (p *packer) end() {
	if p.ended {
		return
	}
	p.store(p.decoder.End())
	p.check(len(p.buf))
	p.ended = true
}

// store appends text to the buffer, with \n for each kind of line break.
func (p *packer) store(text []byte) {
	if need := len(p.buf) + len(text); need > cap(p.buf) {
		p.buf = append(make([]byte, 0, max(need, min(2*need, maxAhead))), p.buf...)
	}
	for _, c := range text {
		switch {
		case c == '\r':
			p.buf = append(p.buf, '\n')
		case c != '\n' || !p.afterCR:
			p.buf = append(p.buf, c)
		}
		p.afterCR = c == '\r'
	}
}

// check extends the readable part of the buffer to end. A line that cannot be read ends the text.
func (p *packer) check(end int) {
	if readable(p.buf[p.checked:end]) {
		p.checked = end
		return
	}
	for line := range bytes.Lines(p.buf[p.checked:end]) {
		if !readable(line) {
			line = bytes.ToValidUTF8(bytes.TrimSuffix(line, []byte("\n")), []byte("\ufffd"))
			p.fail(p.checked, fmt.Errorf("line %d is neither UTF-8 nor UTF-16 text: %.60q. To convert a file: iconv -f CHARSET -t UTF-8 FILE",
				p.taken+bytes.Count(p.buf[:p.checked], []byte("\n"))+1, line))
			return
		}
		p.checked += len(line)
	}
}

func readable(b []byte) bool { return utf8.Valid(b) && bytes.IndexByte(b, 0) < 0 }

// fail ends the text after the first n bytes of the buffer.
func (p *packer) fail(n int, err error) { p.buf, p.checked, p.ended, p.err = p.buf[:n], n, true, err }

// wholeRunes returns the length of b without an incomplete character at its end.
func wholeRunes(b []byte) int {
	for n := 1; n < utf8.UTFMax && n <= len(b); n++ {
		if last := b[len(b)-n:]; utf8.RuneStart(last[0]) {
			if !utf8.FullRune(last) {
				return len(b) - n
			}
			break
		}
	}
	return len(b)
}

// next returns the next message, if the text has one. A message that is not full is returned only at
// the end of the text, or if flush is set.
func (p *packer) next(flush bool) (text string, ok bool) {
	for p.hasLine || p.takeLine() {
		switch {
		case p.rows > 0 && (p.size+p.chars > p.maxChars || p.rows >= p.maxRows):
			if text, ok := p.close(); ok {
				return text, true
			}
		case p.chars > p.maxChars:
			p.cutLine()
		default:
			p.open = append(append(p.open, p.line...), '\n')
			p.size, p.rows, p.hasLine = p.size+p.chars+1, p.rows+1, false
		}
	}
	if flush || p.ended {
		return p.close()
	}
	return "", false
}

// takeLine takes the next line from the buffer, or maxLine bytes of a longer one. It reports false if
// there is none yet.
func (p *packer) takeLine() bool {
	if p.blank > maxBlank {
		p.fail(0, fmt.Errorf("the text has more than %d MiB of empty lines and blanks before line %d", maxBlank>>20, p.taken+1))
		return false
	}
	line, _, whole := bytes.Cut(p.buf[:min(p.checked, maxLine)], []byte("\n"))
	n := len(line)
	switch {
	case whole:
		n++
		p.taken++
	case n == maxLine:
		n = wholeRunes(line)
		line = line[:n]
	case !p.ended || n == 0:
		return false
	}
	p.line, p.hasLine = safe.Text(string(line)), true
	p.chars = utf8.RuneCountInString(p.line)
	p.buf, p.checked, p.blank = p.buf[n:], p.checked-n, p.blank+n
	return true
}

// cutLine makes a full message of the beginning of a line that is too long for one.
func (p *packer) cutLine() {
	end, chars, blank := 0, 0, 0
	for letters := graphemes.FromString(p.line); letters.Next(); {
		letter := letters.Value()
		if chars += utf8.RuneCountInString(letter); chars > p.maxChars {
			break
		}
		if end += len(letter); letter == " " {
			blank = end
		}
	}
	if end == 0 {
		p.hasLine = false
		p.fail(0, fmt.Errorf("the text has a letter with more marks than fit into a message of %s characters", render.Thousands(int64(p.maxChars))))
		return
	}
	if blank > end/2 {
		end = blank
	}
	p.open, p.rows = append(append(p.open, p.line[:end]...), '\n'), p.maxRows
	p.line, p.chars = p.line[end:], p.chars-utf8.RuneCountInString(p.line[:end])
}

// close ends the open message. It reports false for one without any text, which is not sent.
func (p *packer) close() (text string, ok bool) {
	if ok = len(bytes.TrimSpace(p.open)) > 0; ok {
		text, p.blank = string(p.open[:len(p.open)-1]), 0
	}
	p.open, p.size, p.rows = p.open[:0], 0, 0
	return text, ok
}
