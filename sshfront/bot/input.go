package bot

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"

	"moniker/sshfront/text/plain"
	"moniker/sshfront/text/words"
)

// maxLine is the maximum length of a request line in bytes. The longest message fits even if every character is
// escaped.
const maxLine = 128 << 10

// input is the result of reading one line from a bot. It holds a request or a parse error.
type input struct {
	request
	err   error
	last  bool // no further input is read
	blank bool // maxLine bytes of empty lines were read instead of a request; they count against the rate limit
}

// requestReader reads a bot's requests line by line.
type requestReader struct{ lines *bufio.Scanner }

func newRequestReader(r io.Reader) requestReader {
	s := bufio.NewScanner(plain.NewReader(r))
	s.Buffer(nil, maxLine)
	return requestReader{s}
}

// next returns the next request, and false at the end of input. Empty lines and byte-order marks are left out.
func (r requestReader) next() (in input, ok bool) {
	for blank := 0; r.lines.Scan(); {
		if line := bytes.TrimFunc(r.lines.Bytes(), words.IsSpace); len(line) > 0 {
			return parseRequest(line), true
		}
		blank += len(r.lines.Bytes()) + 1
		if blank >= maxLine {
			return input{blank: true}, true
		}
	}
	if errors.Is(r.lines.Err(), bufio.ErrTooLong) {
		return input{err: fmt.Errorf("A line holds %d bytes.", maxLine), last: true}, true
	}
	return input{}, false
}
