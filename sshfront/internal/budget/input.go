package budget

import (
	"io"
	"slices"
	"sync"
	"sync/atomic"
)

// Input is a stream of a channel, which the SSH library queues until it is read. A read of the stream
// must return all that is queued and fits.
type Input struct {
	account    *Account
	stream     io.Reader
	turn       sync.Mutex // held during a read, because the library wakes only one reader at the end
	discarding atomic.Bool

	// The account's lock guards these.
	reading  bool // a read is in flight
	behind   bool // the last read filled its buffer, so that more may be queued
	ended    bool
	wasEmpty bool // in this period
}

// Input returns a reader of stream that subtracts what it reads from the account. The caller calls
// Discard when the stream is of no more use.
func (a *Account) Input(stream io.Reader) *Input {
	in := &Input{account: a, stream: stream, wasEmpty: true}
	a.change(false, func() { a.inputs = append(a.inputs, in) })
	return in
}

// Read implements io.Reader. It fails once Discard was called, so that no reader gets text with a gap.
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
	in.turn.Lock()
	defer in.turn.Unlock()
	a.change(false, func() { in.reading = true })
	n, err := in.stream.Read(b)
	a.change(false, func() {
		in.reading = false
		in.behind = n == len(b)
		in.ended = err != nil
		in.wasEmpty = !in.behind
		a.queued = max(0, a.queued-int64(n))
	})
	return n, err
}

// Behind reports whether the client sends faster than the stream is read.
func (in *Input) Behind() bool {
	in.account.mu.Lock()
	defer in.account.mu.Unlock()
	return in.behind && !in.reading
}

// Discard drops what is queued and what still comes. It returns at the end of the stream.
func (in *Input) Discard() {
	in.discarding.Store(true)
	for buf := make([]byte, 8); ; { // most streams never have anything
		n, err := in.read(buf)
		if err != nil {
			break
		}
		if n == len(buf) && n < 4<<10 {
			buf = make([]byte, 4<<10)
		}
	}
	a := in.account
	a.change(false, func() { a.inputs = slices.DeleteFunc(a.inputs, func(other *Input) bool { return other == in }) })
}
