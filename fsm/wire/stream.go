package wire

import (
	"encoding/binary"
	"math"
)

// A Coder can also encode to or decode from a stream. It then buffers only a small part of the data, so it can handle
// a state of any size. This package does no I/O itself. The caller supplies a function that consumes or produces the
// next chunk.

const (
	chunkSize       = 64 << 10 // bytes to buffer before flushing
	unboundedLength = math.MaxInt / 2

	minInternedLen, maxInternedLen = 32, 64 // length range of interned strings, in bytes
)

// streamState holds the extra state of a streaming Coder.
type streamState struct {
	put          func([]byte) error // consumes encoded bytes
	measuring    bool
	skippedBytes int // bytes that were counted while measuring but never written

	next      func() ([]byte, error) // returns the next chunk of input
	ahead     []byte                 // the part of the last chunk not yet copied into the Coder's buffer
	buf       []byte                 // the whole backing slice of the Coder's buffer
	remaining int                    // bytes of the current value that are not yet in the Coder's buffer
	interned  map[string]string      // maps each interned string to itself
}

// WriteStream returns an encoding Coder that passes its output to the callback in chunks. The callback must not
// retain a chunk. The caller must call Flush after the last value.
func WriteStream(put func([]byte) error) *Coder {
	return &Coder{stream: &streamState{put: put}}
}

// ReadStream returns a decoding Coder that calls next for each chunk of input. A chunk only needs to stay valid until
// the following call. An empty chunk marks the end of the stream.
func ReadStream(next func() ([]byte, error)) *Coder {
	return &Coder{reading: true, stream: &streamState{next: next, remaining: unboundedLength, interned: map[string]string{}}}
}

// Flush writes all buffered bytes to the stream. It returns the Coder's first error.
func (x *Coder) Flush() error {
	if len(x.b) > 0 && x.err == nil {
		x.err = x.stream.put(x.b)
	}
	x.b = x.b[:0]
	return x.err
}

// Done returns the first decoding error, or ErrTrailing if unread bytes remain.
func (x *Coder) Done() error { return (*Decoder)(x).Done() }

// Pass flushes the buffer to the stream if it holds at least a full chunk. Code that encodes a list should call it
// after each item.
func (x *Coder) Pass() {
	if x.stream != nil && len(x.b) >= chunkSize {
		_ = x.Flush() // the error is recorded in x.err
	}
}

// Measuring reports whether the Coder is only computing the encoded size. In that case, rows may be written in any
// order.
func (x *Coder) Measuring() bool { return x.stream != nil && x.stream.measuring }

// Section encodes or decodes a length-prefixed block, and calls body to handle its contents. The block may be too
// large to buffer, so encoding calls body twice: once to measure the block and once to write it.
func (x *Coder) Section(body func(*Coder)) {
	if x.reading {
		x.readSection(body)
		return
	}
	size := 0
	measure := Coder{stream: &streamState{measuring: true, put: func(b []byte) error {
		size += len(b)
		return nil
	}}}
	body(&measure)
	_ = measure.Flush() // the measuring Coder's callback never fails
	x.b = binary.AppendUvarint(x.b, uint64(size+measure.stream.skippedBytes))
	body(x)
}

func (x *Coder) readSection(body func(*Coder)) {
	d, s := (*Decoder)(x), x.stream
	size := d.Uint()
	if size > uint64(d.Left()) {
		d.Fail(ErrShort)
	}
	if x.err != nil {
		return
	}
	held := min(int(size), len(x.b))
	rest, left := x.b[held:], s.remaining-(int(size)-held)
	x.b, s.remaining = x.b[:held], int(size)-held
	body(x)
	if d.Done() == nil && s.remaining > 0 {
		d.Fail(ErrShort) // the stream ended before the section did
	}
	if x.err == nil {
		x.b, s.remaining = rest, left
	}
}

// internString returns b as a string. It interns strings that are about as long as an identity, because identities
// repeat in many rows. Interning reduces the memory use of a restored state by a seventh.
func (s *streamState) internString(b []byte) string {
	if len(b) < minInternedLen || len(b) > maxInternedLen {
		return string(b)
	}
	t, ok := s.interned[string(b)]
	if !ok {
		t = string(b)
		s.interned[t] = t
	}
	return t
}

// fillBuffer reads from the stream until at least n bytes are buffered. It returns false if the current value or the
// stream ends first.
func (d *Decoder) fillBuffer(n int) bool {
	s := d.stream
	if s == nil || d.err != nil || n-len(d.b) > s.remaining {
		return false
	}
	s.buf = append(s.buf[:0], d.b...)
	for len(s.buf) < n {
		if len(s.ahead) == 0 {
			var err error
			if s.ahead, err = s.next(); err != nil {
				d.Fail(err)
				return false
			}
			if len(s.ahead) == 0 {
				break
			}
		}
		k := min(len(s.ahead), s.remaining)
		s.buf = append(s.buf, s.ahead[:k]...)
		s.ahead = s.ahead[k:]
		s.remaining = s.remaining - k
	}
	d.b = s.buf
	return len(d.b) >= n
}
