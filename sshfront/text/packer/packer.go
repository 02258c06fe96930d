// Package packer splits a text into messages. It is used for input piped into `send` and for long pastes. Each
// message holds as many complete lines as fit. A line that is too long is split, at a space if possible.
//
// Package plain converts the text. The resulting messages do not depend on how the input is chunked. The text stays in
// a single buffer and messages are cut from it on demand, so that memory use does not grow with the number of lines.
package packer

import (
	"bytes"
	"iter"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/clipperhouse/uax29/v3/graphemes"

	"moniker/sshfront/text/lang"
	"moniker/sshfront/text/plain"
	"moniker/sshfront/text/render"
	"moniker/sshfront/text/safe"
)

const (
	// MaxChunk is the number of bytes that may be passed to Add while the packer is not full.
	MaxChunk = 16 << 10

	// maxReadAhead is the size of the buffer for text that has been read but not sent.
	maxReadAhead = 1 << 20
	// maxLine is how many bytes of a line are cut into messages at a time.
	maxLine = 64 << 10
	// maxBlank is the maximum amount of blank input, in bytes, between two messages. Blank input produces no
	// messages, so the message rate limit would never slow it down.
	maxBlank = 1 << 20
)

// Packer splits a text into messages. Set its limits before the first use.
type Packer struct {
	MaxChars int // maximum characters per message
	MaxLines int

	decoder     plain.Decoder
	buf         []byte // decoded text
	ended       bool   // no more text is added
	err         error  // why the text has ended early
	encodingErr error  // describes the first line with an invalid encoding
	taken       int    // number of lines consumed from the buffer
	blank       int    // number of bytes consumed from the buffer since the last message

	line    string // line consumed from the buffer but not yet added to a message
	chars   int    // number of characters in the line field
	hasLine bool

	current     []byte // message being built, with \n after each line
	size, lines int    // characters and lines in the current message
}

// Full reports whether the buffer has no room for another chunk and the line that the decoder holds back.
func (p *Packer) Full() bool { return len(p.buf)+2*MaxChunk > maxReadAhead }

// HasBufferedText reports whether the buffer has text.
func (p *Packer) HasBufferedText() bool { return len(p.buf) > 0 }

// Ended reports whether the input has ended, through End or an error.
func (p *Packer) Ended() bool { return p.ended }

// Err returns why the text has ended early, or nil.
func (p *Packer) Err() error { return p.err }

// EncodingErr returns an error that identifies the first line with undecodable bytes, or nil. In the messages such
// bytes are replaced by U+FFFD.
func (p *Packer) EncodingErr() error { return p.encodingErr }

// Add appends the next chunk of UTF-8 input and reports whether it completed a line.
func (p *Packer) Add(chunk []byte) bool {
	text := p.decoder.Decode(chunk)
	p.appendDecoded(text)
	return len(text) > 0
}

// End marks the end of the input.
func (p *Packer) End() {
	if !p.ended {
		p.appendDecoded(p.decoder.End())
		p.ended = true
	}
}

// appendDecoded appends decoded text to the buffer.
func (p *Packer) appendDecoded(text []byte) {
	if bad, found := plain.FirstUnreadable(text); found && p.encodingErr == nil {
		bad.Line += p.taken + bytes.Count(p.buf, []byte("\n"))
		p.encodingErr = bad
	}
	if need := len(p.buf) + len(text); need > cap(p.buf) {
		p.buf = append(make([]byte, 0, max(need, min(2*need, maxReadAhead))), p.buf...)
	}
	p.buf = append(p.buf, text...)
}

// fail ends the input with an error and discards the buffered text.
func (p *Packer) fail(err error) {
	p.buf = nil
	p.ended = true
	p.err = err
}

// Peek iterates over the messages that Next would return now, without consuming them.
func (p *Packer) Peek() iter.Seq[string] {
	return func(yield func(string) bool) {
		ahead := *p
		ahead.current = slices.Clone(p.current)
		for text, ok := ahead.Next(false); ok && yield(text); text, ok = ahead.Next(false) {
		}
	}
}

// completeRunesLen returns the length of b, not counting an incomplete UTF-8 sequence at its end.
func completeRunesLen(b []byte) int {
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
		case p.lines > 0 && (p.size+p.chars > p.MaxChars || p.lines >= p.MaxLines):
			if text, ok := p.finishMessage(); ok {
				return text, true
			}
		case p.chars > p.MaxChars:
			p.splitLongLine()
		default:
			p.current = append(append(p.current, p.line...), '\n')
			p.size = p.size + p.chars + 1
			p.lines = p.lines + 1
			p.hasLine = false
		}
	}
	if flush || p.ended {
		return p.finishMessage()
	}
	return "", false
}

// takeLine consumes the next line from the buffer, up to maxLine bytes at a time. It reports false if no line is
// available yet.
func (p *Packer) takeLine() bool {
	if p.blank > maxBlank {
		p.fail(lang.New("the text has more than %d MiB of empty lines and spaces before line %d", maxBlank>>20, p.taken+1))
		return false
	}
	line, _, complete := bytes.Cut(p.buf[:min(len(p.buf), maxLine)], []byte("\n"))
	n := len(line)
	switch {
	case complete:
		n++
		p.taken++
	case n == maxLine:
		n = completeRunesLen(line)
		line = line[:n]
	case !p.ended || n == 0:
		return false
	}
	p.line, p.hasLine = safe.Text(strings.ToValidUTF8(string(line), "\ufffd")), true
	p.chars = utf8.RuneCountInString(p.line)
	p.buf, p.blank = p.buf[n:], p.blank+n
	return true
}

// splitLongLine fills a message with the beginning of a line that is too long for one message.
func (p *Packer) splitLongLine() {
	end := 0
	chars := 0
	lastSpace := 0
	for letters := graphemes.FromString(p.line); letters.Next(); {
		letter := letters.Value()
		chars += utf8.RuneCountInString(letter)
		if chars > p.MaxChars {
			break
		}
		end += len(letter)
		if letter == " " {
			lastSpace = end
		}
	}
	if end == 0 {
		p.hasLine = false
		p.fail(lang.New("the text has a letter with more marks than fit into a message of %s characters", render.Thousands(int64(p.MaxChars))))
		return
	}
	if lastSpace > end/2 {
		end = lastSpace
	}
	p.current, p.lines = append(append(p.current, p.line[:end]...), '\n'), p.MaxLines
	p.line, p.chars = p.line[end:], p.chars-utf8.RuneCountInString(p.line[:end])
}

// finishMessage returns the current message and starts a new one. It returns false for a blank message, which is not
// sent.
func (p *Packer) finishMessage() (text string, ok bool) {
	if ok = len(bytes.TrimSpace(p.current)) > 0; ok {
		text, p.blank = string(p.current[:len(p.current)-1]), 0
	}
	p.current = p.current[:0]
	p.size = 0
	p.lines = 0
	return text, ok
}
