package wire

import (
	"encoding/binary"
	"math"
)

// A Coder can also write or read a stream: it then holds only a small part of all bytes, so
// a state of any size can be coded. This package does no I/O: the caller gives a function
// that takes the next bytes, or returns them.

const (
	pieceSize = 64 << 10 // bytes that are collected before they are passed on
	endless   = math.MaxInt / 2

	leastShared, mostShared = 32, 64 // length of the texts that are shared, in bytes
)

// stream is what a Coder of a stream has beside its buffer.
type stream struct {
	put       func([]byte) error // takes what was written
	measuring bool
	leftOut   int // bytes that were measured and not given to put

	next  func() ([]byte, error) // returns the bytes that follow
	ahead []byte                 // of these, the ones that are not in the Coder's buffer yet
	buf   []byte                 // the Coder's buffer, from its start
	left  int                    // how many bytes of the value are not in the Coder's buffer yet
	texts map[string]string      // those that are shared, by themselves
}

// WriteStream returns a Coder that writes. It gives the bytes to put, in pieces that put may
// not keep. Flush must follow the last value.
func WriteStream(put func([]byte) error) *Coder {
	return &Coder{stream: &stream{put: put}}
}

// ReadStream returns a Coder that reads. next returns the following bytes, which may change
// at its next call. At the end it returns none.
func ReadStream(next func() ([]byte, error)) *Coder {
	return &Coder{reading: true, stream: &stream{next: next, left: endless, texts: map[string]string{}}}
}

// Flush gives all written bytes to the stream. It returns the first error.
func (x *Coder) Flush() error {
	if len(x.b) > 0 && x.err == nil {
		x.err = x.stream.put(x.b)
	}
	x.b = x.b[:0]
	return x.err
}

// Done returns the first fault; bytes left over are one.
func (x *Coder) Done() error { return (*Decoder)(x).Done() }

// Pass gives the written bytes to the stream when there are many. Whoever writes a list
// calls it after each item.
func (x *Coder) Pass() {
	if x.stream != nil && len(x.b) >= pieceSize {
		_ = x.Flush() // the error stays
	}
}

// Measuring reports whether only the length of what is written counts, so that rows may
// come in any order.
func (x *Coder) Measuring() bool { return x.stream != nil && x.stream.measuring }

// Section codes what body codes, behind its length, like Blob. The body may be larger than
// memory, so body is called twice to write it: first to measure it.
func (x *Coder) Section(body func(*Coder)) {
	if x.reading {
		x.readSection(body)
		return
	}
	size := 0
	measure := Coder{stream: &stream{measuring: true, put: func(b []byte) error {
		size += len(b)
		return nil
	}}}
	body(&measure)
	_ = measure.Flush() // put does not fail
	x.b = binary.AppendUvarint(x.b, uint64(size+measure.stream.leftOut))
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
	rest, left := x.b[held:], s.left-(int(size)-held)
	x.b, s.left = x.b[:held], int(size)-held
	body(x)
	if d.Done() == nil && s.left > 0 {
		d.Fail(ErrShort) // the stream ended first
	}
	if x.err == nil {
		x.b, s.left = rest, left
	}
}

// text returns b as a string. Texts of the length of an identity are often repeated, and have
// their bytes in memory once: a state takes a seventh less memory then.
func (s *stream) text(b []byte) string {
	if len(b) < leastShared || len(b) > mostShared {
		return string(b)
	}
	t, ok := s.texts[string(b)]
	if !ok {
		t = string(b)
		s.texts[t] = t
	}
	return t
}

// more gets bytes from the stream until d holds n of them. It reports false if the value or
// the stream ends before.
func (d *Decoder) more(n int) bool {
	s := d.stream
	if s == nil || d.err != nil || n-len(d.b) > s.left {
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
		k := min(len(s.ahead), s.left)
		s.buf = append(s.buf, s.ahead[:k]...)
		s.ahead = s.ahead[k:]
		s.left = s.left - k
	}
	d.b = s.buf
	return len(d.b) >= n
}
