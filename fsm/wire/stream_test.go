package wire

import (
	"bytes"
	"errors"
	"reflect"
	"strings"
	"testing"
	"unsafe"

	"pgregory.net/rapid"
)

// chunkedSource returns a function that yields data in chunks of n bytes and then returns err.
func chunkedSource(data []byte, n int, err error) func() ([]byte, error) {
	buf := make([]byte, n)
	return func() ([]byte, error) {
		if len(data) == 0 {
			return nil, err
		}
		chunk := buf[:copy(buf, data)] // overwrites the previous chunk
		data = data[len(chunk):]
		return chunk, nil
	}
}

// Streaming must produce the same bytes as encoding to a buffer, and the values must round-trip at any chunk size.
func TestStreamEncodingMatchesBufferEncoding(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		values := rapid.SliceOfN(rapid.Custom(func(t *rapid.T) outerValue {
			return outerValue{Long: rapid.Uint64().Draw(t, "long"), Items: []innerValue{{strings.Repeat("x", rapid.IntRange(0, 100).Draw(t, "text")), []uint32{1}}}}
		}), 1, 20).Draw(t, "values")
		times := rapid.SampledFrom([]int{1, 1, 300}).Draw(t, "times") // 300 repetitions can span several chunks
		body := func(x *Coder) {
			for range times {
				for i := range values {
					values[i].Serialize(x)
					x.Pass()
				}
			}
		}
		var streamed []byte
		x := WriteStream(func(b []byte) error { streamed = append(streamed, b...); return nil })
		x.Section(body)
		Byte(x, &values[0].Small)
		if err := x.Flush(); err != nil {
			t.Fatal(err)
		}
		var e Encoder
		e.Coder().Blob(0, func() { body(e.Coder()) })
		e.Byte(0)
		if !bytes.Equal(e.Bytes(), streamed) {
			t.Fatalf("%d bytes are streamed as %d", e.Len(), len(streamed))
		}

		size := rapid.SampledFrom([]int{1, 7, 1000, chunkSize, len(streamed)}).Draw(t, "piece")
		x = ReadStream(chunkedSource(streamed, size, nil))
		x.Section(func(x *Coder) {
			for i := range times * len(values) {
				var decoded outerValue
				decoded.Serialize(x)
				if x.Err() != nil || !reflect.DeepEqual(decoded, values[i%len(values)]) {
					t.Fatalf("value %d is %+v: %v", i, decoded, x.Err())
				}
			}
		})
		Byte(x, new(byte))
		if x.Done() != nil {
			t.Fatal(x.Err())
		}
	})
}

func TestStreamDecoderReportsMalformedInputAndReadErrors(t *testing.T) {
	broken := errors.New("broken")
	text := func(x *Coder) { String(x, new(string), 100) }
	for name, c := range map[string]struct {
		data string
		end  error
		body func(*Coder)
		want error
	}{
		"as it should be":                 {"\x04\x03abc", nil, text, nil},
		"a section that leaves bytes":     {"\x05\x03abcd", nil, text, ErrTrailing},
		"a text that is longer":           {"\x03\x03abcd", nil, text, ErrShort},
		"a count that lies":               {"\x02\x7fa", nil, func(x *Coder) { x.Count(0, 1000) }, ErrShort},
		"an end within the section":       {"\x05\x03abc", nil, text, ErrShort},
		"an end within the text":          {"\x04\x03ab", nil, text, ErrShort},
		"an end within a number":          {"\x02\x80", nil, text, ErrShort},
		"bytes after the section":         {"\x04\x03abcd", nil, text, ErrTrailing},
		"a section of impossible length":  {"\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01", nil, text, ErrShort},
		"a stream that breaks":            {"\x04\x03a", broken, text, broken},
		"a stream that breaks at its end": {"\x04\x03abc", broken, text, broken},
		"a body that reads on":            {"\x05\x02\x03abc", nil, func(x *Coder) { x.Blob(9, func() { text(x) }) }, ErrShort},
	} {
		for _, size := range []int{1, 100} {
			x := ReadStream(chunkedSource([]byte(c.data), size, c.end))
			x.Section(c.body)
			if !errors.Is(x.Done(), c.want) || c.want == nil && x.Err() != nil {
				t.Errorf("%s, in pieces of %d: %v, want %v", name, size, x.Err(), c.want)
			}
		}
	}
}

func TestStreamStopsAfterFirstWriteError(t *testing.T) {
	full, calls := errors.New("full"), 0
	x := WriteStream(func([]byte) error { calls++; return full })
	long := strings.Repeat("x", chunkSize)
	x.Section(func(x *Coder) {
		for range 3 {
			String(x, &long, 0)
			x.Pass()
		}
	})
	if err := x.Flush(); err != full || calls != 1 {
		t.Errorf("%v after %d calls", err, calls)
	}
}

// The same identity appears in many rows of a state, so its decoded copies must share memory.
func TestStreamInternsRepeatedStrings(t *testing.T) {
	who := "SHA256:" + strings.Repeat("x", 43)
	var e Encoder
	e.String(who)
	e.String(who)
	x := ReadStream(chunkedSource(e.Bytes(), 10, nil))
	var a, b string
	String(x, &a, 100)
	String(x, &b, 100)
	if x.Done() != nil || a != who || unsafe.StringData(a) != unsafe.StringData(b) {
		t.Errorf("%q and %q are two texts in memory: %v", a, b, x.Err())
	}
}
