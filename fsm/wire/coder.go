package wire

import "encoding/binary"

// Serializable is implemented by types that use a single Serialize method for both encoding and decoding.
type Serializable interface{ Serialize(*Coder) }

// Coder either encodes or decodes a value, so that one list of fields serves both directions:
//
//	func (r *Read) Serialize(x *wire.Coder) {
//		wire.String(x, &r.Place, maxPlace)
//		wire.String(x, &r.Who, maxIdentity)
//		r.At.Serialize(x)
//	}
//
// When encoding, a Coder does not modify the fields. When decoding, it sets them. The first error is sticky, and all
// later fields decode as zero. Limits are checked during decoding, before any memory is allocated for a value.
type Coder struct {
	b       []byte
	err     error
	reading bool
	stream  *streamState // nil unless the data is streamed
}

// Coder returns a Coder that appends to e's buffer.
func (e *Encoder) Coder() *Coder { return (*Coder)(e) }

// Coder returns a Coder that decodes d's remaining input.
func (d *Decoder) Coder() *Coder { return (*Coder)(d) }

// Reading reports whether x is decoding. Serialize methods use it to allocate or validate values during decoding.
func (x *Coder) Reading() bool { return x.reading }

// Fail records err unless an earlier error has been recorded.
func (x *Coder) Fail(err error) { (*Decoder)(x).Fail(err) }

// Err returns the first error, or nil.
func (x *Coder) Err() error { return x.err }

// Byte encodes or decodes one byte.
func Byte[T ~uint8](x *Coder, v *T) {
	if x.reading {
		*v = T((*Decoder)(x).Byte())
		return
	}
	x.b = append(x.b, byte(*v))
}

// Bool encodes or decodes a boolean.
func (x *Coder) Bool(v *bool) {
	if x.reading {
		*v = (*Decoder)(x).Bool()
		return
	}
	(*Encoder)(x).Bool(*v)
}

// Flags encodes or decodes up to eight booleans as one byte. If every flag after the first is false, the byte is the
// same as Bool would write for the first flag. A type can therefore add flags to a boolean field without changing the
// encoding of existing values.
func (x *Coder) Flags(flags ...*bool) {
	var b byte
	for i, f := range flags {
		if !x.reading && *f {
			b |= 1 << i
		}
	}
	Byte(x, &b)
	if !x.reading {
		return
	}
	if b>>len(flags) != 0 {
		x.Fail(ErrCanonical)
	}
	for i, f := range flags {
		*f = b>>i&1 == 1
	}
}

// Uint encodes or decodes an unsigned integer. Decoding fails if the value overflows T.
func Uint[T ~uint16 | ~uint32 | ~uint64](x *Coder, v *T) {
	if x.reading {
		*v = T((*Decoder)(x).readBoundedUint(uint64(^T(0))))
		return
	}
	x.b = binary.AppendUvarint(x.b, uint64(*v))
}

// Int encodes or decodes a signed integer.
func Int[T ~int64](x *Coder, v *T) {
	if x.reading {
		*v = T((*Decoder)(x).Int())
		return
	}
	x.b = binary.AppendVarint(x.b, int64(*v))
}

// Fixed64 encodes or decodes an integer as eight bytes. It is intended for random values, whose varint encoding would
// be longer.
func Fixed64[T ~uint64](x *Coder, v *T) {
	if x.reading {
		*v = T((*Decoder)(x).Fixed64())
		return
	}
	x.b = binary.BigEndian.AppendUint64(x.b, uint64(*v))
}

// String encodes or decodes a string of at most limit bytes.
func String[T ~string](x *Coder, v *T, limit int) {
	if x.reading {
		b := (*Decoder)(x).Blob(limit)
		if x.stream != nil {
			*v = T(x.stream.internString(b))
			return
		}
		*v = T(b)
		return
	}
	x.b = binary.AppendUvarint(x.b, uint64(len(*v)))
	if x.Measuring() { // count only the string's length, because reading its bytes would cost a cache miss
		x.stream.skippedBytes += len(*v)
		return
	}
	x.b = append(x.b, *v...)
}

// Added encodes or decodes an optional trailing unsigned integer. Use it for a field that a later release appends to
// an existing type. A zero is not written, so values without the field keep their old encoding.
func Added[T ~uint16 | ~uint32 | ~uint64](x *Coder, v *T) {
	switch {
	case !x.reading && *v == 0, x.reading && len(x.b) == 0:
		return
	}
	Uint(x, v)
	if x.reading && *v == 0 {
		x.Fail(ErrCanonical)
	}
}

// AddedBoth encodes or decodes two optional trailing fields: a string of at most limit bytes, followed by an integer.
// Trailing zero values are omitted.
func AddedBoth[S ~string, N ~uint16 | ~uint32 | ~uint64](x *Coder, s *S, limit int, n *N) {
	switch {
	case !x.reading && *s == "" && *n == 0, x.reading && len(x.b) == 0:
		return
	}
	String(x, s, limit)
	Added(x, n)
	if x.reading && *s == "" && *n == 0 {
		x.Fail(ErrCanonical)
	}
}

// AddedPair encodes or decodes two optional trailing fields: the integer n and then the value v. The code argument
// must encode or decode v. Trailing zero values are omitted.
func AddedPair[N ~uint16 | ~uint32 | ~uint64, V comparable](x *Coder, n *N, v *V, code func(*Coder)) {
	var none V
	switch {
	case !x.reading && *n == 0 && *v == none, x.reading && len(x.b) == 0:
		return
	}
	Uint(x, n)
	second := (!x.reading && *v != none) || (x.reading && len(x.b) > 0)
	if second {
		code(x)
	}
	if x.reading && *v == none && (second || *n == 0) {
		x.Fail(ErrCanonical)
	}
}

// Raw encodes or decodes exactly len(v) bytes, without a length prefix.
func (x *Coder) Raw(v []byte) {
	if x.reading {
		copy(v, (*Decoder)(x).Raw(len(v)))
		return
	}
	x.b = append(x.b, v...)
}

// Count encodes the list length n, or decodes and returns a list length of at most limit. Decoding rejects a length
// greater than the number of remaining bytes, so that a forged length causes no allocation.
func (x *Coder) Count(n, limit int) int {
	if x.reading {
		return (*Decoder)(x).Count(limit, 1)
	}
	x.b = binary.AppendUvarint(x.b, uint64(n))
	return n
}

// List encodes or decodes a list of at most limit elements, calling item for each element. An empty list decodes as
// nil.
func List[T any](x *Coder, v *[]T, limit int, item func(*Coder, *T)) {
	n := x.Count(len(*v), limit)
	if !x.reading {
		for i := range *v {
			item(x, &(*v)[i])
			x.Pass()
		}
		return
	}
	*v = nil
	if n > 0 {
		*v = make([]T, 0, min(n, 16)) // start small, and grow the list as items are decoded
	}
	for ; n > 0 && x.err == nil; n-- {
		*v = append(*v, *new(T))
		item(x, &(*v)[len(*v)-1])
	}
}

// Blob encodes or decodes a length-prefixed block of at most limit bytes, and calls body to handle its contents. When
// decoding, body sees only the block's bytes and must consume all of them.
func (x *Coder) Blob(limit int, body func()) {
	if x.reading {
		inner := (*Decoder)(x).Blob(limit)
		if x.err != nil {
			return
		}
		rest, stream := x.b, x.stream
		x.b, x.stream = inner, nil
		body()
		if (*Decoder)(x).Done() == nil {
			x.b = rest
		}
		x.stream = stream
		return
	}
	x.b = append(x.b, 0) // reserve one byte for the length; the body is shifted if the length needs more
	start, stream := len(x.b), x.stream
	x.stream = nil // no part of the body may be flushed before its length is known
	body()
	x.stream = stream
	size := uint64(len(x.b) - start)
	if size < 0x80 {
		x.b[start-1] = byte(size)
		return
	}
	var prefix [binary.MaxVarintLen64]byte
	n := binary.PutUvarint(prefix[:], size)
	x.b = append(x.b, prefix[1:n]...)
	copy(x.b[start-1+n:], x.b[start:])
	copy(x.b[start-1:], prefix[:n])
}
