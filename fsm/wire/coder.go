package wire

import "encoding/binary"

// Coded is a value that lists its fields once, for writing and for reading.
type Coded interface{ Code(*Coder) }

// Coder writes a value, or reads it, by the same list of its fields:
//
//	func (r *Read) Code(x *wire.Coder) {
//		wire.String(x, &r.Place, maxPlace)
//		wire.String(x, &r.Who, maxIdentity)
//		r.At.Code(x)
//	}
//
// While it writes, it only reads the fields. While it reads, it sets them, and the first
// fault sticks: fields that come after it become zero. Bounds are checked when a value is
// read, before anything is allocated for it.
type Coder struct {
	b       []byte
	err     error
	reading bool
	stream  *stream // nil if b has all bytes
}

// Coder returns a Coder that appends to what e has.
func (e *Encoder) Coder() *Coder { return (*Coder)(e) }

// Coder returns a Coder that reads what d has left.
func (d *Decoder) Coder() *Coder { return (*Coder)(d) }

// Reading reports whether fields are read. It is for values that must be checked, or
// created, before they can be.
func (x *Coder) Reading() bool { return x.reading }

// Fail makes err the fault if there is none yet.
func (x *Coder) Fail(err error) { (*Decoder)(x).Fail(err) }

// Err returns the first fault, or nil.
func (x *Coder) Err() error { return x.err }

// Byte codes one byte.
func Byte[T ~uint8](x *Coder, v *T) {
	if x.reading {
		*v = T((*Decoder)(x).Byte())
		return
	}
	x.b = append(x.b, byte(*v))
}

// Bool codes a truth value.
func (x *Coder) Bool(v *bool) {
	if x.reading {
		*v = (*Decoder)(x).Bool()
		return
	}
	(*Encoder)(x).Bool(*v)
}

// Flags codes up to eight truth values in a byte. While all but the first are false, that is the byte
// of Bool, so a value can get more flags and keep its bytes.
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

// Uint codes an unsigned number. One that does not fit the field is a fault.
func Uint[T ~uint16 | ~uint32 | ~uint64](x *Coder, v *T) {
	if x.reading {
		*v = T((*Decoder)(x).upTo(uint64(^T(0))))
		return
	}
	x.b = binary.AppendUvarint(x.b, uint64(*v))
}

// Int codes a signed number.
func Int[T ~int64](x *Coder, v *T) {
	if x.reading {
		*v = T((*Decoder)(x).Int())
		return
	}
	x.b = binary.AppendVarint(x.b, int64(*v))
}

// Fixed64 codes a number in eight bytes, for those that are random.
func Fixed64[T ~uint64](x *Coder, v *T) {
	if x.reading {
		*v = T((*Decoder)(x).Fixed64())
		return
	}
	x.b = binary.BigEndian.AppendUint64(x.b, uint64(*v))
}

// String codes a text of at most limit bytes.
func String[T ~string](x *Coder, v *T, limit int) {
	if x.reading {
		b := (*Decoder)(x).Blob(limit)
		if x.stream != nil {
			*v = T(x.stream.text(b))
			return
		}
		*v = T(b)
		return
	}
	x.b = binary.AppendUvarint(x.b, uint64(len(*v)))
	if x.Measuring() { // reading the text would cost a cache miss
		x.stream.leftOut += len(*v)
		return
	}
	x.b = append(x.b, *v...)
}

// Added codes an unsigned number at the end of a value that did not have it at first. Zero
// is written as nothing, so that the earlier values keep their bytes.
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

// AddedBoth is Added for a text of at most limit bytes and a number behind it. Each may be missing.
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

// AddedPair is Added for a number and a value that was added after it, which code codes. Each may be
// missing.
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

// Raw codes the bytes of an array, without their length.
func (x *Coder) Raw(v []byte) {
	if x.reading {
		copy(v, (*Decoder)(x).Raw(len(v)))
		return
	}
	x.b = append(x.b, v...)
}

// Count codes the length of a list of at most limit items: it writes n, or returns the
// length it reads. No list is longer than the bytes that are left, so that a count that
// lies allocates nothing.
func (x *Coder) Count(n, limit int) int {
	if x.reading {
		return (*Decoder)(x).Count(limit, 1)
	}
	x.b = binary.AppendUvarint(x.b, uint64(n))
	return n
}

// List codes a list of at most limit items, each by item. An empty list is read as nil.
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
		*v = make([]T, 0, min(n, 16)) // more is allocated as items are read
	}
	for ; n > 0 && x.err == nil; n-- {
		*v = append(*v, *new(T))
		item(x, &(*v)[len(*v)-1])
	}
}

// Blob codes what body codes, behind its length, which is at most limit. While it reads,
// body has these bytes and no others, and must use up all of them.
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
	x.b = append(x.b, 0) // most lengths fit one byte; the body is moved for those that do not
	start, stream := len(x.b), x.stream
	x.stream = nil // so that no part of the body is passed on before its length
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
