package exec

import (
	"bytes"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/clipperhouse/uax29/v2/graphemes"

	"moniker/sshfront/charset"
	"moniker/sshfront/safe"
)

const (
	messageRows = 60       // more would push all other messages off a screen
	longestLine = 64 << 10 // bytes that are kept of a line whose end has not come
)

// packer makes messages of piped text. A message has as many whole lines as it may hold. A longer
// line is cut, at a blank if there is one.
type packer struct {
	most  int // characters of a message
	rows  int // lines of a message
	text  charset.Decoder
	line  int      // how many lines have ended
	rest  []byte   // a line whose end has not come
	cr    bool     // a carriage return ended the last line, so a line feed belongs to it
	open  []string // lines of a message that is not full
	size  int      // characters in open, with line breaks
	ready []string // messages
	bytes int      // in ready
}

// add takes the next piece of the text. The error names the line that cannot be read.
func (p *packer) add(b []byte) error { return p.take(p.text.Decode(b)) }

// end takes the end of the text.
func (p *packer) end() error {
	err := p.take(p.text.End())
	if err == nil && len(p.rest) > 0 {
		err = p.keep()
	}
	p.flush()
	return err
}

func (p *packer) take(b []byte) error {
	for len(b) > 0 {
		if p.cr && b[0] == '\n' {
			b = b[1:]
		}
		p.cr = false
		end := bytes.IndexAny(b, "\r\n")
		if end < 0 {
			p.rest = append(p.rest, b...)
			break
		}
		p.rest = append(p.rest, b[:end]...)
		p.cr = b[end] == '\r'
		b = b[end+1:]
		if err := p.keep(); err != nil {
			return err
		}
		p.line++
	}
	if len(p.rest) >= longestLine {
		n := whole(p.rest)
		after := bytes.Clone(p.rest[n:])
		p.rest = p.rest[:n]
		err := p.keep()
		p.rest = append(p.rest, after...)
		return err
	}
	return nil
}

// whole returns the length of b without an incomplete character at its end.
func whole(b []byte) int {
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

// keep puts the line that has come into messages.
func (p *packer) keep() error {
	if !utf8.Valid(p.rest) || bytes.IndexByte(p.rest, 0) >= 0 {
		return fmt.Errorf("line %d is neither UTF-8 nor UTF-16 text: %.60q. To convert a file: iconv -f CHARSET -t UTF-8 FILE",
			p.line+1, bytes.ToValidUTF8(p.rest, []byte("\ufffd")))
	}
	line := p.cut(safe.Text(string(p.rest)))
	p.rest = p.rest[:0]
	n := utf8.RuneCountInString(line)
	if len(p.open) > 0 && (p.size+n > p.most || len(p.open) >= p.rows) {
		p.flush()
	}
	p.open = append(p.open, line)
	p.size += n + 1
	return nil
}

// cut makes messages of the beginning of a line that is too long for one, and returns the rest.
func (p *packer) cut(line string) string {
	for utf8.RuneCountInString(line) > p.most {
		p.flush()
		at, n, blank := 0, 0, 0
		for letters := graphemes.FromString(line); letters.Next(); {
			letter := letters.Value()
			if n += utf8.RuneCountInString(letter); n > p.most && at > 0 {
				break
			}
			if at += len(letter); letter == " " {
				blank = at
			}
		}
		if blank > at/2 {
			at = blank
		}
		p.open = []string{line[:at]}
		p.flush()
		line = line[at:]
	}
	return line
}

// flush ends the message that is not full. One without any text is not sent.
func (p *packer) flush() {
	if text := strings.Join(p.open, "\n"); strings.TrimSpace(text) != "" {
		p.ready = append(p.ready, text)
		p.bytes += len(text)
	}
	p.open, p.size = nil, 0
}

// next takes the oldest message, if there is one.
func (p *packer) next() (text string, ok bool) {
	if len(p.ready) == 0 {
		return "", false
	}
	text = p.ready[0]
	p.ready = p.ready[1:]
	p.bytes -= len(text)
	return text, true
}
