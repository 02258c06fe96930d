package budget

import (
	"io"
	"slices"
	"sync"
	"sync/atomic"
)

// Input wraps an input stream of an SSH channel, whose data the SSH library queues until it is read. Each read of the
// underlying stream must return as much of the queued data as fits in the buffer.
type Input struct {
	account    *Account
	stream     io.Reader
	readMu     sync.Mutex // held during a read, because the library wakes only one reader at EOF
	discarding atomic.Bool

	// The account's lock guards the following fields.
	reading    bool // a read is in flight
	backlogged bool // the last read filled its buffer, so more data may be queued
	ended      bool
	wasEmpty   bool // the queue was empty during the current period
}

// NewInput wraps a stream in a reader that subtracts the bytes it reads from the account. The caller must call
// Discard when it no longer needs the stream.
func (a *Account) NewInput(stream io.Reader) *Input {
	in := &Input{account: a, stream: stream, wasEmpty: true}
	a.update(false, func() { a.inputs = append(a.inputs, in) })
	return in
}

// Read implements io.Reader. It fails after Discard has been called, so that the caller never receives input from
// which bytes are missing.
func (in *Input) Read(b []byte) (int, error) {
	if in.discarding.Load() {
		return 0, io.ErrClosedPipe
	}
	n, err := in.read(b)
	if in.discarding.Load() {
		return 0, io.ErrClosedPipe
	}
	return n, err
}

func (in *Input) read(b []byte) (int, error) {
	a := in.account
	in.readMu.Lock()
	defer in.readMu.Unlock()
	a.update(false, func() { in.reading = true })
	n, err := in.stream.Read(b)
	a.update(false, func() {
		in.reading = false
		in.backlogged = n == len(b)
		in.ended = err != nil
		in.wasEmpty = !in.backlogged
		a.queued = max(0, a.queued-int64(n))
	})
	return n, err
}

// IsBacklogged reports whether the client sends faster than the stream is read.
func (in *Input) IsBacklogged() bool {
	in.account.mu.Lock()
	defer in.account.mu.Unlock()
	return in.backlogged && !in.reading
}

// Discard drops all queued and future data. It blocks until the stream ends.
func (in *Input) Discard() {
	in.discarding.Store(true)
	for buf := make([]byte, 8); ; { // start small, because most streams carry no data
		n, err := in.read(buf)
		if err != nil {
			break
		}
		if n == len(buf) && n < 4<<10 {
			buf = make([]byte, 4<<10)
		}
	}
	a := in.account
	a.update(false, func() { a.inputs = slices.DeleteFunc(a.inputs, func(other *Input) bool { return other == in }) })
}
