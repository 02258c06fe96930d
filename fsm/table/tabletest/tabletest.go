// Package tabletest provides test helpers that round-trip tables through their snapshot encoding.
package tabletest

import (
	"bytes"

	"moniker/fsm/table"
	"moniker/fsm/wire"
)

// Bytes returns the snapshot encoding of the parts.
func Bytes(parts []table.Part) []byte {
	var e wire.Encoder
	for _, p := range parts {
		p.Clone()(e.Coder())
	}
	return e.Bytes()
}

// Clone captures the current contents of the parts and returns a function that encodes those contents.
func Clone(parts []table.Part) func() []byte {
	var clones []func(*wire.Coder)
	for _, p := range parts {
		clones = append(clones, p.Clone())
	}
	return func() []byte {
		var e wire.Encoder
		for _, code := range clones {
			code(e.Coder())
		}
		return e.Bytes()
	}
}

// Copy encodes the parts of one table and decodes them into the parts of an empty table. It fails the test if
// decoding fails or if the copy encodes differently.
func Copy(t interface {
	Helper()
	Fatalf(format string, args ...any)
}, from, to []table.Part) {
	t.Helper()
	Read(t, Bytes(from), to)
}

// Read decodes data, as returned by Bytes, into the given parts. It fails the test unless the data round-trips.
func Read(t interface {
	Helper()
	Fatalf(format string, args ...any)
}, data []byte, to []table.Part) {
	t.Helper()
	d := wire.NewDecoder(data)
	for _, p := range to {
		p.Code(d.Coder())
	}
	if err := d.Done(); err != nil {
		t.Fatalf("%x is not read: %v", data, err)
	}
	if reencoded := Bytes(to); !bytes.Equal(reencoded, data) {
		t.Fatalf("%x is read and written as %x", data, reencoded)
	}
}
