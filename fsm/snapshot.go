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

// A snapshot of feature level 1 has version 1 and is the same, byte for byte, as one that
// release 0.1.0 writes. From level 2 on the version is 2, and the level follows.
const (
	snapshotMagic   = "moniker snapshot"
	snapshotVersion = 1
	leveledVersion  = 2
)

// Image is a copy of the state at one index. Taking it costs microseconds, because it
// shares all rows with the state. It can be encoded while the state changes.
type Image struct {
	level    uint64
	sections []section
}

// section writes one section of a snapshot.
type section struct {
	number table.Section
	code   func(*wire.Coder)
}

// Image returns an image of the state as it is now.
func (s *State) Image() *Image {
	im := &Image{level: s.meta.level}
	for _, p := range s.parts() {
		im.sections = append(im.sections, section{p.Section, p.Clone()})
	}
	return im
}

// parts returns the sections of a snapshot in their order. Sections that are newer than
// the state's level are left out: they are empty, and older releases do not know them.
func (s *State) parts() (all []table.Part) {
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
	}) // no step fails
	return [32]byte(sum.Sum(nil))
}

// Write writes the snapshot: magic, version, sections, and the SHA-256 of these. It gives
// the bytes to put, in pieces that put may not keep, and returns the first error of put.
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
		version = leveledVersion
	}
	wire.Byte(x, &version)
	if im.level > 1 {
		wire.Uint(x, &im.level)
	}
	for _, sec := range im.sections {
		wire.Byte(x, &sec.number)
		x.Section(sec.code)
	}
	return x.Flush()
}

// Read reads a snapshot. next returns its bytes in pieces, each valid until the next call,
// and none at the end. Read returns an error if the snapshot is damaged, has an unknown
// version, or breaks an invariant. The node must not go on then.
func Read(next func() ([]byte, error)) (*State, error) {
	body := checked{next: next, sum: sha256.New()}
	x := wire.ReadStream(body.piece)
	var magic [len(snapshotMagic)]byte
	x.Raw(magic[:])
	switch {
	case x.Err() != nil:
		return nil, fmt.Errorf("fsm: this is no snapshot: %w", x.Err())
	case string(magic[:]) != snapshotMagic:
		return nil, errors.New("fsm: this is no snapshot")
	}
	s, err := read(x)
	if err != nil {
		if damage := body.drain(); damage != nil {
			return nil, damage // the reason for err
		}
		return nil, err
	}
	if err := s.Invariants(); err != nil {
		return nil, fmt.Errorf("fsm: the snapshot breaks a promise: %w", err)
	}
	return s, nil
}

// read reads what follows the magic.
func read(x *wire.Coder) (*State, error) {
	s := New()
	var version byte
	wire.Byte(x, &version)
	switch version {
	case snapshotVersion:
	case leveledVersion:
		wire.Uint(x, &s.meta.level)
		if s.meta.level > Newest {
			return nil, TooNew{s.meta.level}
		}
		if s.meta.level < 2 {
			return nil, fmt.Errorf("fsm: the snapshot: %w", wire.ErrCanonical)
		}
		s.setting.Raise(s.meta.level)
	default:
		return nil, fmt.Errorf("fsm: a snapshot of version %d; this moniker reads up to version %d", version, leveledVersion)
	}
	for _, p := range s.parts() {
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

// checked reads a snapshot without the checksum at its end, and compares that there.
type checked struct {
	next func() ([]byte, error)
	sum  hash.Hash
	buf  []byte // the newest piece
	held int    // how many of its last bytes are held back, because they may be the checksum
	done bool
	err  error
}

// piece returns the next bytes, or none at the end.
func (c *checked) piece() ([]byte, error) {
	for !c.done {
		piece, err := c.next()
		held := c.buf[len(c.buf)-c.held:]
		if err != nil || len(piece) == 0 {
			c.done, c.err = true, err
			if err == nil && string(held) != string(c.sum.Sum(nil)) {
				c.err = errors.New("fsm: the checksum of the snapshot does not fit: it is damaged")
			}
			break
		}
		c.buf = append(append(c.buf[:0], held...), piece...)
		c.held = min(len(c.buf), sha256.Size)
		if body := c.buf[:len(c.buf)-c.held]; len(body) > 0 {
			c.sum.Write(body)
			return body, nil
		}
	}
	return nil, c.err
}

// drain reads the rest and returns an error if the snapshot is damaged.
func (c *checked) drain() error {
	for {
		if b, err := c.piece(); err != nil || len(b) == 0 {
			return err
		}
	}
}

func (m *meta) code(x *wire.Coder) {
	wire.String(x, &m.cluster, maxShort)
	wire.Uint(x, &m.epoch)
	wire.Uint(x, &m.applied)
	wire.Uint(x, &m.term)
	wire.Int(x, &m.now)
	wire.Int(x, &m.wall)
	x.Raw(m.hash[:])
	wire.List(x, &m.hashes, hashesKept, func(x *wire.Coder, c *Check) { c.code(x) })
}

func (m *meta) codeErased(x *wire.Coder) { wire.Fixed64(x, &m.erased) }

func (m *meta) parts() []table.Part {
	return []table.Part{{
		Section: table.Meta, Code: m.code,
		Clone: func() func(*wire.Coder) {
			clone := *m
			return clone.code
		},
	}, {
		Section: table.Erased, Code: m.codeErased,
		Clone: func() func(*wire.Coder) {
			clone := *m
			return clone.codeErased
		},
	}}
}
