package bot

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"

	"moniker/sshfront/charset"
	"moniker/sshfront/internal/words"
)

// maxLine is the longest line that a bot may send, in bytes. It holds the longest message with
// every character escaped.
const maxLine = 128 << 10

// input is a line that a bot has sent, or why it is no request.
type input struct {
	request
	err   error
	last  bool // nothing after it is read
	blank bool // it represents maxLine bytes of empty lines, which count against the rate limit
}

// reader reads the lines of a bot.
type reader struct{ lines *bufio.Scanner }

func newReader(r io.Reader) reader {
	s := bufio.NewScanner(&decoded{from: r, piece: make([]byte, 4<<10)})
	s.Buffer(nil, maxLine)
	return reader{s}
}

// decoded converts UTF-16 to UTF-8 while it is read.
type decoded struct {
	from    io.Reader
	decoder charset.Decoder
	piece   []byte
	ready   []byte
	err     error
}

// Read implements io.Reader.
func (d *decoded) Read(p []byte) (int, error) {
	for len(d.ready) == 0 {
		if d.err != nil {
			return 0, d.err
		}
		var n int
		n, d.err = d.from.Read(d.piece)
		d.ready = d.decoder.Decode(d.piece[:n])
		if d.err != nil {
			d.ready = append(d.ready, d.decoder.End()...)
		}
	}
	n := copy(p, d.ready)
	d.ready = d.ready[n:]
	return n, nil
}

// next returns the next request, and false at the end of input. Empty lines and byte-order marks are left out.
func (r reader) next() (in input, ok bool) {
	for blank := 0; r.lines.Scan(); {
		if line := bytes.TrimFunc(r.lines.Bytes(), words.IsBlank); len(line) > 0 {
			return parse(line), true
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
