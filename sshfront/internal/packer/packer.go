// Package packer cuts a text into messages: what is piped into `send`, and a long paste. A message has
// as many whole lines as it may hold. A longer line is cut, at a blank if there is one.
//
// The text is read by package plain, and the messages do not depend on the pieces in which it comes.
// It waits in one buffer, and a message is cut from it only when it is asked for, so that short lines
// take no more memory than long ones.
package packer

import (
	"bytes"
	"iter"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/clipperhouse/uax29/v2/graphemes"

	"moniker/sshfront/lang"
	"moniker/sshfront/plain"
	"moniker/sshfront/render"
	"moniker/sshfront/safe"
)

const (
	// MaxPiece is how many bytes Add takes unless the packer is Full. They are less than twice as many as UTF-8.
	MaxPiece = 16 << 10

	// maxAhead is the size of the buffer for text that is read and not sent yet. A line that the
	// decoder has held back may exceed it.
	maxAhead = 1 << 20
	// maxLine is how many bytes of a line are cut into messages at a time.
	maxLine = 64 << 10
	// maxBlank is how many bytes may pass without a message. The rate limit slows down only messages.
	maxBlank = 1 << 20
)

// Packer makes messages of a text. Set its limits before the first use.
type Packer struct {
	MaxChars int // of a message
	MaxRows  int

	decoder    plain.Decoder
	buf        []byte // the result of the decoder
	ended      bool   // no more text is added
	err        error  // why the text has ended early
	unreadable error  // the first line that is no text
	taken      int    // lines that were taken from buf
	blank      int    // bytes that were taken from buf since the last message

	line    string // was taken from buf, and is not in a message yet
	chars   int    // in line
	hasLine bool

	open       []byte // the message that is not full, with \n after each line
	size, rows int    // characters and lines in open
}

// Full reports whether the buffer has no room for another piece.
func (p *Packer) Full() bool { return len(p.buf)+2*MaxPiece > maxAhead }

// Waiting reports whether the buffer has text.
func (p *Packer) Waiting() bool { return len(p.buf) > 0 }

// Ended reports whether the packer takes no more text.
func (p *Packer) Ended() bool { return p.ended }

// Err returns why the text has ended early, or nil.
func (p *Packer) Err() error { return p.err }

// Unreadable returns an error that names the first line with bytes that are no text, or nil. The
// messages have U+FFFD for such bytes.
func (p *Packer) Unreadable() error { return p.unreadable }

// Add takes the next piece of the text, and reports whether that completes a line.
func (p *Packer) Add(piece []byte) bool {
	text := p.decoder.Decode(piece)
	p.store(text)
	return len(text) > 0
}

// End takes the end of the text.
func (p *Packer) End() {
	if !p.ended {
		p.store(p.decoder.End())
		p.ended = true
	}
}

// store appends decoded text to the buffer.
func (p *Packer) store(text []byte) {
	if bad, found := plain.FirstUnreadable(text); found && p.unreadable == nil {
		bad.Line += p.taken + bytes.Count(p.buf, []byte("\n"))
		p.unreadable = bad
	}
	if need := len(p.buf) + len(text); need > cap(p.buf) {
		p.buf = append(make([]byte, 0, max(need, min(2*need, maxAhead))), p.buf...)
	}
	p.buf = append(p.buf, text...)
}

// fail ends the text, and drops what is left of it.
func (p *Packer) fail(err error) {
	p.buf = nil
	p.ended = true
	p.err = err
}

// Ahead returns the messages that Next would return now, and leaves them to it.
func (p *Packer) Ahead() iter.Seq[string] {
	return func(yield func(string) bool) {
		ahead := *p
		ahead.open = slices.Clone(p.open)
		for text, ok := ahead.Next(false); ok && yield(text); text, ok = ahead.Next(false) {
		}
	}
}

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

// Next returns the next message, if the text has one. A message that is not full is returned only at
// the end of the text, or if flush is set.
func (p *Packer) Next(flush bool) (text string, ok bool) {
	for p.hasLine || p.takeLine() {
		switch {
		case p.rows > 0 && (p.size+p.chars > p.MaxChars || p.rows >= p.MaxRows):
			if text, ok := p.close(); ok {
				return text, true
			}
		case p.chars > p.MaxChars:
			p.cutLine()
		default:
			p.open = append(append(p.open, p.line...), '\n')
			p.size = p.size + p.chars + 1
			p.rows = p.rows + 1
			p.hasLine = false
		}
	}
	if flush || p.ended {
		return p.close()
	}
	return "", false
}

// takeLine takes the next line from the buffer, or maxLine bytes of a longer one. It reports false if
// there is none yet.
func (p *Packer) takeLine() bool {
	if p.blank > maxBlank {
		p.fail(lang.New("the text has more than %d MiB of empty lines and blanks before line %d", maxBlank>>20, p.taken+1))
		return false
	}
	line, _, whole := bytes.Cut(p.buf[:min(len(p.buf), maxLine)], []byte("\n"))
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
	p.line, p.hasLine = safe.Text(strings.ToValidUTF8(string(line), "\ufffd")), true
	p.chars = utf8.RuneCountInString(p.line)
	p.buf, p.blank = p.buf[n:], p.blank+n
	return true
}

// cutLine makes a full message of the beginning of a line that is too long for one.
func (p *Packer) cutLine() {
	end := 0
	chars := 0
	blank := 0
	for letters := graphemes.FromString(p.line); letters.Next(); {
		letter := letters.Value()
		chars += utf8.RuneCountInString(letter)
		if chars > p.MaxChars {
			break
		}
		end += len(letter)
		if letter == " " {
			blank = end
		}
	}
	if end == 0 {
		p.hasLine = false
		p.fail(lang.New("the text has a letter with more marks than fit into a message of %s characters", render.Thousands(int64(p.MaxChars))))
		return
	}
	if blank > end/2 {
		end = blank
	}
	p.open, p.rows = append(append(p.open, p.line[:end]...), '\n'), p.MaxRows
	p.line, p.chars = p.line[end:], p.chars-utf8.RuneCountInString(p.line[:end])
}

// close ends the open message. It reports false for one without any text, which is not sent.
func (p *Packer) close() (text string, ok bool) {
	if ok = len(bytes.TrimSpace(p.open)) > 0; ok {
		text, p.blank = string(p.open[:len(p.open)-1]), 0
	}
	p.open = p.open[:0]
	p.size = 0
	p.rows = 0
	return text, ok
}
