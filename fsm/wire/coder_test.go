package wire

import (
	"bytes"
	"errors"
	"reflect"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

type innerValue struct {
	Text  string
	Parts []uint32
}

type outerValue struct {
	Small byte
	Yes   bool
	Short uint16
	Long  uint64
	Fixed uint64
	Below int64
	Key   [3]byte
	Items []innerValue
}

func (o *outerValue) Serialize(x *Coder) {
	Byte(x, &o.Small)
	x.Bool(&o.Yes)
	x.Blob(1<<20, func() {
		Uint(x, &o.Short)
		Uint(x, &o.Long)
		List(x, &o.Items, 20, func(x *Coder, i *innerValue) {
			String(x, &i.Text, 100)
			List(x, &i.Parts, 40, func(x *Coder, p *uint32) { Uint(x, p) })
		})
	})
	Fixed64(x, &o.Fixed)
	Int(x, &o.Below)
	x.Raw(o.Key[:])
}

func TestCoderRoundTrip(t *testing.T) {
	part := rapid.Custom(func(t *rapid.T) innerValue {
		return innerValue{rapid.StringN(-1, -1, 100).Draw(t, "text"), rapid.SliceOfN(rapid.Uint32(), 1, 40).Draw(t, "parts")}
	})
	rapid.Check(t, func(t *rapid.T) {
		o := outerValue{
			rapid.Byte().Draw(t, "small"), rapid.Bool().Draw(t, "yes"), rapid.Uint16().Draw(t, "short"), rapid.Uint64().Draw(t, "long"),
			rapid.Uint64().Draw(t, "fixed"), rapid.Int64().Draw(t, "below"), [3]byte{1, 2, 3}, rapid.SliceOfN(part, 1, 20).Draw(t, "items"),
		}
		e := NewEncoder([]byte("front"))
		o.Serialize(e.Coder())
		d := NewDecoder(e.Bytes()[5:])
		decoded := outerValue{Items: []innerValue{{Text: "old"}}}
		decoded.Serialize(d.Coder())
		if d.Done() != nil || !reflect.DeepEqual(decoded, o) {
			t.Fatalf("%+v came back as %+v: %v", o, decoded, d.Err())
		}
		// Input that is truncated at any point must be rejected.
		d = NewDecoder(e.Bytes()[5 : 5+rapid.IntRange(0, e.Len()-6).Draw(t, "cut")])
		decoded.Serialize(d.Coder())
		if d.Done() == nil {
			t.Fatal("half of it was taken")
		}
	})
}

// The length prefix of a blob grows to as many bytes as the length needs.
func TestBlobIsLengthPrefixed(t *testing.T) {
	for _, n := range []int{0, 1, 127, 128, 16383, 16384, 1 << 21} {
		text := strings.Repeat("x", n)
		var e, want Encoder
		want.String(text)
		e.Coder().Blob(0, func() { e.Raw([]byte(text)) })
		if !bytes.Equal(e.Bytes(), want.Bytes()) {
			t.Errorf("%d bytes are written as %d, want %d", n, e.Len(), want.Len())
		}
	}
}

func TestCoderRejectsMalformedInput(t *testing.T) {
	short, text := uint16(7), "old"
	var list []byte
	for name, c := range map[string]struct {
		data []byte
		code func(*Coder)
		want error
	}{
		"a number too large for its field": {[]byte{0x80, 0x80, 4}, func(x *Coder) { Uint(x, &short) }, ErrLong},
		"a text over its bound":            {[]byte{3, 'a', 'b', 'c'}, func(x *Coder) { String(x, &text, 2) }, ErrLong},
		"a list over its bound":            {[]byte{3, 1, 1, 1}, func(x *Coder) { List(x, &list, 2, Byte[byte]) }, ErrLong},
		"a count that lies":                {[]byte{9, 1, 1, 1}, func(x *Coder) { List(x, &list, 20, Byte[byte]) }, ErrShort},
		"a body that leaves bytes":         {[]byte{2, 1, 1}, func(x *Coder) { x.Blob(9, func() { Byte(x, new(byte)) }) }, ErrTrailing},
		"a body that reads on":             {[]byte{1, 1, 1}, func(x *Coder) { x.Blob(9, func() { x.Raw(make([]byte, 2)) }) }, ErrShort},
		"a body over its bound":            {[]byte{2, 1, 1}, func(x *Coder) { x.Blob(1, func() {}) }, ErrLong},
	} {
		d := NewDecoder(c.data)
		c.code(d.Coder())
		if !errors.Is(d.Done(), c.want) {
			t.Errorf("%s: %v, want %v", name, d.Err(), c.want)
		}
	}
	if short != 0 || text != "" || list != nil {
		t.Errorf("after faults the fields are %d, %q and %v", short, text, list)
	}
}
