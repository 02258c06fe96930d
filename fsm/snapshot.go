package fsm

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"hash"
	"slices"

	"moniker/fsm/table"
	"moniker/fsm/wire"
)

// At feature level 1, snapshots use format version 1 and are byte-identical to those of release 0.1.0. From level 2
// they use format version 2, in which the feature level follows the version byte.
const (
	snapshotMagic            = "moniker snapshot"
	snapshotVersion          = 1
	snapshotVersionWithLevel = 2
)

// Image is a point-in-time copy of the state. Creating one takes microseconds, because it shares all rows with the
// state. It can be encoded while the state continues to change.
type Image struct {
	level    uint64
	sections []snapshotSection
}

// snapshotSection holds the number of a snapshot section and the function that encodes it.
type snapshotSection struct {
	number table.Section
	encode func(*wire.Coder)
}

// Image returns a point-in-time copy of the current state.
func (s *State) Image() *Image {
	im := &Image{level: s.meta.level}
	for _, p := range s.snapshotParts() {
		im.sections = append(im.sections, snapshotSection{p.Section, p.Clone()})
	}
	return im
}

// snapshotParts returns the sections of a snapshot in order. It omits sections above the state's feature level,
// because they are empty and older releases cannot read them.
func (s *State) snapshotParts() (all []table.Part) {
	for _, t := range s.tables() {
		for _, p := range t.parts {
			if p.Section.Level() <= s.meta.level {
				all = append(all, p)
			}
		}
	}
	slices.SortFunc(all, func(a, b table.Part) int { return cmp.Compare(a.Section, b.Section) })
	return all
}

// Level returns the feature level of the state.
func (im *Image) Level() uint64 { return im.level }

// Digest returns the SHA-256 of the state's canonical form. It is the same on replicas
// that applied the same entries.
func (s *State) Digest() [32]byte {
	sum := sha256.New()
	_ = s.Image().write(func(b []byte) error {
		sum.Write(b)
		return nil
	}) // the callback never returns an error
	return [32]byte(sum.Sum(nil))
}

// Write encodes the snapshot: magic, version, sections and a SHA-256 checksum of all preceding bytes. It passes the
// output to the callback in chunks, which the callback must not retain. It returns the callback's first error.
func (im *Image) Write(put func([]byte) error) error {
	sum := sha256.New()
	if err := im.write(func(b []byte) error {
		sum.Write(b)
		return put(b)
	}); err != nil {
		return err
	}
	return put(sum.Sum(nil))
}

func (im *Image) write(put func([]byte) error) error {
	x := wire.WriteStream(put)
	x.Raw([]byte(snapshotMagic))
	version := byte(snapshotVersion)
	if im.level > 1 {
		version = snapshotVersionWithLevel
	}
	wire.Byte(x, &version)
	if im.level > 1 {
		wire.Uint(x, &im.level)
	}
	for _, sec := range im.sections {
		wire.Byte(x, &sec.number)
		x.Section(sec.encode)
	}
	return x.Flush()
}

// Read restores a state from a snapshot. Each call to next must return the next chunk of the snapshot, or an empty
// chunk at the end. A chunk need only stay valid until the following call. Read returns an error if the snapshot is
// corrupt, has an unknown version or violates an invariant. In that case the node must stop.
func Read(next func() ([]byte, error)) (*State, error) {
	body := checksumReader{next: next, sum: sha256.New()}
	x := wire.ReadStream(body.nextChunk)
	var magic [len(snapshotMagic)]byte
	x.Raw(magic[:])
	switch {
	case x.Err() != nil:
		return nil, fmt.Errorf("fsm: this is no snapshot: %w", x.Err())
	case string(magic[:]) != snapshotMagic:
		return nil, errors.New("fsm: this is no snapshot")
	}
	s, err := readSnapshotBody(x)
	if err != nil {
		if damage := body.drain(); damage != nil {
			return nil, damage // report the corruption, because it caused the decoding error
		}
		return nil, err
	}
	if err := s.Invariants(); err != nil {
		return nil, fmt.Errorf("fsm: the snapshot breaks a promise: %w", err)
	}
	return s, nil
}

// readSnapshotBody decodes the part of a snapshot that follows the magic string.
func readSnapshotBody(x *wire.Coder) (*State, error) {
	s := New()
	var version byte
	wire.Byte(x, &version)
	switch version {
	case snapshotVersion:
	case snapshotVersionWithLevel:
		wire.Uint(x, &s.meta.level)
		if s.meta.level > Newest {
			return nil, TooNew{s.meta.level}
		}
		if s.meta.level < 2 {
			return nil, fmt.Errorf("fsm: the snapshot: %w", wire.ErrCanonical)
		}
		s.setting.Raise(s.meta.level)
	default:
		return nil, fmt.Errorf("fsm: a snapshot of version %d; this moniker reads up to version %d", version, snapshotVersionWithLevel)
	}
	for _, p := range s.snapshotParts() {
		var number table.Section
		wire.Byte(x, &number)
		if x.Err() == nil && number != p.Section {
			return nil, fmt.Errorf("fsm: the snapshot has section %d where %d belongs", number, p.Section)
		}
		x.Section(p.Code)
		if x.Err() != nil {
			return nil, fmt.Errorf("fsm: section %d of the snapshot: %w", p.Section, x.Err())
		}
	}
	if err := x.Done(); err != nil {
		return nil, fmt.Errorf("fsm: the snapshot: %w", err)
	}
	return s, nil
}

// checksumReader streams the body of a snapshot. It withholds the trailing checksum, and verifies it at the end of
// the input.
type checksumReader struct {
	next func() ([]byte, error)
	sum  hash.Hash
	buf  []byte // the most recent chunk
	held int    // the number of bytes at the end of buf that are withheld because they may be the checksum
	done bool
	err  error
}

// nextChunk returns the next chunk of the snapshot body, or nil at the end.
func (c *checksumReader) nextChunk() ([]byte, error) {
	for !c.done {
		chunk, err := c.next()
		held := c.buf[len(c.buf)-c.held:]
		if err != nil || len(chunk) == 0 {
			c.done, c.err = true, err
			if err == nil && string(held) != string(c.sum.Sum(nil)) {
				c.err = errors.New("fsm: the checksum of the snapshot does not fit: it is damaged")
			}
			break
		}
		c.buf = append(append(c.buf[:0], held...), chunk...)
		c.held = min(len(c.buf), sha256.Size)
		if body := c.buf[:len(c.buf)-c.held]; len(body) > 0 {
			c.sum.Write(body)
			return body, nil
		}
	}
	return nil, c.err
}

// drain consumes the remaining input and returns an error if the snapshot is corrupt.
func (c *checksumReader) drain() error {
	for {
		if b, err := c.nextChunk(); err != nil || len(b) == 0 {
			return err
		}
	}
}

func (m *meta) serialize(x *wire.Coder) {
	wire.String(x, &m.cluster, maxShortString)
	wire.Uint(x, &m.epoch)
	wire.Uint(x, &m.applied)
	wire.Uint(x, &m.term)
	wire.Int(x, &m.now)
	wire.Int(x, &m.wall)
	x.Raw(m.hash[:])
	wire.List(x, &m.hashes, maxRecentHashes, func(x *wire.Coder, c *Check) { c.serialize(x) })
}

func (m *meta) serializeLastErasureIndex(x *wire.Coder) { wire.Fixed64(x, &m.erased) }

func (m *meta) parts() []table.Part {
	return []table.Part{{
		Section: table.Meta, Code: m.serialize,
		Clone: func() func(*wire.Coder) {
			clone := *m
			return clone.serialize
		},
	}, {
		Section: table.Erased, Code: m.serializeLastErasureIndex,
		Clone: func() func(*wire.Coder) {
			clone := *m
			return clone.serializeLastErasureIndex
		},
	}}
}
