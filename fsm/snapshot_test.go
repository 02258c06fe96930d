package fsm

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"testing"

	"moniker/fsm/table"
	"moniker/fsm/wire"
)

// Encode returns the snapshot as a single byte slice.
func (im *Image) Encode() (b []byte) {
	_ = im.Write(func(piece []byte) error { b = append(b, piece...); return nil })
	return b
}

// Restore restores a state from a snapshot in a single byte slice.
func Restore(data []byte) (*State, error) {
	return Read(func() (piece []byte, err error) {
		piece, data = data, nil
		return piece, nil
	})
}

// readSection reads one section of a snapshot.
func readSection(p table.Part, data []byte) error {
	d := wire.NewDecoder(data)
	p.Code(d.Coder())
	return d.Done()
}

// The restored state does not depend on how the snapshot is split into chunks.
func TestSnapshotCanBeReadInChunksOfAnySize(t *testing.T) {
	s := sampleState(t, Newest)
	data := s.Image().Encode()
	for _, size := range []int{1, 31, 32, 33, 1000, len(data) - 1} {
		pieces := slices.Collect(slices.Chunk(data, size))
		back, err := Read(func() (piece []byte, err error) {
			if len(pieces) > 0 {
				piece, pieces = bytes.Clone(pieces[0]), pieces[1:]
			}
			return piece, nil
		})
		if err != nil || back.Digest() != s.Digest() {
			t.Errorf("in pieces of %d bytes: %v", size, err)
		}
	}
}

// A corrupt snapshot must be reported as damaged, and not with the decoding error that the corruption causes.
func TestSnapshotErrorReportsRootCause(t *testing.T) {
	good := sampleState(t, Newest).Image().Encode()
	flip := func(at int) []byte { b := bytes.Clone(good); b[at] ^= 1; return b }
	for name, c := range map[string]struct {
		data []byte
		want string
	}{
		"another file":      {bytes.Repeat([]byte("x"), 1000), "no snapshot"},
		"nothing":           {nil, "no snapshot"},
		"another version":   {flip(len(snapshotMagic)), "damaged"},
		"another number":    {flip(len(snapshotMagic) + 1), "damaged"},
		"another text":      {flip(len(good) / 2), "damaged"},
		"another checksum":  {flip(len(good) - 1), "damaged"},
		"half of it":        {good[:len(good)/2], "damaged"},
		"one byte too many": {append(bytes.Clone(good), 0), "damaged"},
	} {
		if _, err := Restore(c.data); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %q", name, err, c.want)
		}
	}
	broken := errors.New("broken disk")
	for _, n := range []int{0, 20, len(good) / 2, len(good)} {
		data := good[:n]
		_, err := Read(func() (piece []byte, err error) {
			if len(data) == 0 {
				return nil, broken
			}
			piece, data = data, nil
			return piece, nil
		})
		if !errors.Is(err, broken) {
			t.Errorf("a disk that breaks after %d bytes: %v", n, err)
		}
	}
}
