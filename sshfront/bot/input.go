package bot

import (
	"bufio"
	"bytes"
	"cmp"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"unicode/utf8"
)

// maxLine is the longest line that a bot may send, in bytes. It holds the longest message with
// every character escaped.
const maxLine = 128 << 10

// input is a line that a bot has sent, or why it is no request.
type input struct {
	request request
	err     error
	last    bool // nothing after it is read
	blank   bool // it represents maxLine bytes of empty lines, which count against the rate limit
}

// reader reads the lines of a bot.
type reader struct{ lines *bufio.Scanner }

func newReader(r io.Reader) reader {
	s := bufio.NewScanner(r)
	s.Buffer(nil, maxLine)
	return reader{s}
}

// next returns the next request, and false at the end of input. Empty lines are left out.
func (r reader) next() (in input, ok bool) {
	for blank := 0; r.lines.Scan(); {
		if line := bytes.TrimSpace(r.lines.Bytes()); len(line) > 0 {
			return parse(line), true
		}
		if blank += len(r.lines.Bytes()) + 1; blank >= maxLine {
			return input{blank: true}, true
		}
	}
	if errors.Is(r.lines.Err(), bufio.ErrTooLong) {
		return input{err: fmt.Errorf("A line holds %d bytes.", maxLine), last: true}, true
	}
	return input{}, false
}

func parse(line []byte) (in input) {
	if !utf8.Valid(line) {
		return input{err: errors.New("The line is not UTF-8 text.")}
	}
	if err := json.Unmarshal(line, &in.request); err != nil {
		in.err = fmt.Errorf("The line is no request: %w.", err)
	}
	in.request.line = cmp.Or(in.request.ID, rand.Text())
	return in
}
