// Package wire implements the binary encoding of commands, log entries and snapshots. Every value has exactly one
// encoding, because hashes depend on it. Integers are minimal-length uvarints, and strings and lists are
// length-prefixed. Every length is checked against its limit and the remaining input before memory is allocated.
package wire

import (
	"encoding/binary"
	"math"
)

// Error is a decoding error caused by malformed input.
type Error string

func (e Error) Error() string { return "wire: " + string(e) }

// Errors returned by a Decoder.
const (
	ErrShort     Error = "the bytes end inside a value"
	ErrLong      Error = "a length or a number is over its bound"
	ErrCanonical Error = "a value is not in its shortest form"
	ErrTrailing  Error = "bytes follow the last value"
)

// Encoder appends values to a buffer. The zero value is ready to use. Encoding cannot fail.
type Encoder Coder

// NewEncoder returns an encoder that appends to b.
func NewEncoder(b []byte) *Encoder { return &Encoder{b: b} }

// Bytes returns the encoded data. The slice is valid only until the encoder is next modified.
func (e *Encoder) Bytes() []byte { return e.b }

// Len returns how many bytes have been encoded.
func (e *Encoder) Len() int { return len(e.b) }

// Reset empties the encoder and keeps its buffer.
func (e *Encoder) Reset() { e.b = e.b[:0] }

// Byte appends one byte.
func (e *Encoder) Byte(v byte) { e.b = append(e.b, v) }

// Bool appends a boolean.
func (e *Encoder) Bool(v bool) {
	if v {
		e.b = append(e.b, 1)
	} else {
		e.b = append(e.b, 0)
	}
}

// Uint appends an unsigned number.
func (e *Encoder) Uint(v uint64) { e.b = binary.AppendUvarint(e.b, v) }

// Int appends a signed number.
func (e *Encoder) Int(v int64) { e.b = binary.AppendVarint(e.b, v) }

// Fixed64 appends an integer as eight bytes. It is intended for random values, whose varint encoding would be longer.
func (e *Encoder) Fixed64(v uint64) { e.b = binary.BigEndian.AppendUint64(e.b, v) }

// String appends v with a length prefix.
func (e *Encoder) String(v string) {
	e.Uint(uint64(len(v)))
	e.b = append(e.b, v...)
}

// Blob appends v with a length prefix.
func (e *Encoder) Blob(v []byte) {
	e.Uint(uint64(len(v)))
	e.b = append(e.b, v...)
}

// Raw appends v without a length prefix.
func (e *Encoder) Raw(v []byte) { e.b = append(e.b, v...) }

// Decoder reads values in the order in which they were encoded. After the first error, every read returns a zero
// value and Err returns that error.
type Decoder Coder

// NewDecoder returns a Decoder that reads from b. The caller must not modify b while decoding.
func NewDecoder(b []byte) *Decoder { return &Decoder{b: b, reading: true} }

// Err returns the first error, or nil.
func (d *Decoder) Err() error { return d.err }

// Left returns how many bytes have not been read.
func (d *Decoder) Left() int {
	if d.stream != nil {
		return len(d.b) + d.stream.remaining
	}
	return len(d.b)
}

// Done returns the first decoding error, or ErrTrailing if unread bytes remain.
func (d *Decoder) Done() error {
	if d.err == nil && (len(d.b) > 0 || d.fillBuffer(1)) {
		d.err = ErrTrailing
	}
	return d.err
}

// Fail records err unless an earlier error has been recorded. Callers use it to reject values that are well-formed
// but invalid.
func (d *Decoder) Fail(err error) {
	if d.err == nil {
		d.err, d.b = err, nil
	}
}

// Raw reads n bytes. The result aliases the input. When reading from a stream, the result is valid only until the
// next call.
func (d *Decoder) Raw(n int) []byte {
	if n < 0 || (n > len(d.b) && !d.fillBuffer(n)) {
		d.Fail(ErrShort)
		return nil
	}
	v := d.b[:n]
	d.b = d.b[n:]
	return v
}

// Byte reads one byte.
func (d *Decoder) Byte() byte {
	v := d.Raw(1)
	if v == nil {
		return 0
	}
	return v[0]
}

// Bool reads a boolean.
func (d *Decoder) Bool() bool {
	v := d.Byte()
	if v > 1 {
		d.Fail(ErrCanonical)
	}
	return v == 1
}

// Uint reads an unsigned number.
func (d *Decoder) Uint() uint64 {
	v, n := binary.Uvarint(d.b)
	for n == 0 && d.fillBuffer(len(d.b)+1) {
		v, n = binary.Uvarint(d.b)
	}
	if n <= 0 {
		d.Fail(ErrShort)
		return 0
	}
	if n > 1 && d.b[n-1] == 0 {
		d.Fail(ErrCanonical)
		return 0
	}
	d.b = d.b[n:]
	return v
}

// Int reads a signed number.
func (d *Decoder) Int() int64 {
	u := d.Uint()
	v := int64(u >> 1)
	if u&1 != 0 {
		v = ^v
	}
	return v
}

// Uint32 reads an unsigned number of at most 32 bits.
func (d *Decoder) Uint32() uint32 { return uint32(d.readBoundedUint(math.MaxUint32)) }

// Uint16 reads an unsigned number of at most 16 bits.
func (d *Decoder) Uint16() uint16 { return uint16(d.readBoundedUint(math.MaxUint16)) }

func (d *Decoder) readBoundedUint(limit uint64) uint64 {
	v := d.Uint()
	if v > limit {
		d.Fail(ErrLong)
		return 0
	}
	return v
}

// Fixed64 reads an eight-byte integer.
func (d *Decoder) Fixed64() uint64 {
	v := d.Raw(8)
	if v == nil {
		return 0
	}
	return binary.BigEndian.Uint64(v)
}

// Blob reads a length-prefixed byte slice of at most limit bytes. Like the result of Raw, the slice aliases the
// input.
func (d *Decoder) Blob(limit int) []byte {
	n := d.Uint()
	if n > uint64(limit) {
		d.Fail(ErrLong)
		return nil
	}
	return d.Raw(int(n))
}

// String reads a length-prefixed string of at most limit bytes.
func (d *Decoder) String(limit int) string { return string(d.Blob(limit)) }

// Count reads a list length, which may not exceed limit. itemBytes is the minimum encoded size of an item. Count
// fails if the remaining input is too short for that many items.
func (d *Decoder) Count(limit, itemBytes int) int {
	n := d.Uint()
	if n > uint64(limit) {
		d.Fail(ErrLong)
		return 0
	}
	if n > uint64(d.Left()/max(itemBytes, 1)) {
		d.Fail(ErrShort)
		return 0
	}
	return int(n)
}
