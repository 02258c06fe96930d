package archive

import (
	"encoding/binary"
	"errors"
	"maps"
	"math"

	"moniker/fsm/archival"
	"moniker/fsm/wire"
)

const (
	manifestCopy = int64(math.MaxInt64) // the key of the second copy, in the table sums
	maxMissing   = 128                  // blocks in manifest.missing
)

// manifest says what the file must contain. It is stored in two pages, so that one survives damage.
type manifest struct {
	coverage archival.Coverage
	total    sums // of all blocks

	// missing has the sums of what damage has taken from a block, if the block lacks nothing else. When they reach zero, the
	// block is whole again, even if no single node or backup had all of it.
	missing tally

	// Release 0.3.0 keeps no sums. After it has written the file, metaChecksum does not fit, and the sums are not verified until
	// Check has computed them.
	verified     bool
	metaChecksum uint32
}

// Code implements wire.Coded.
func (m *manifest) Code(x *wire.Coder) {
	codeTag(x, "manifest")
	m.coverage.Code(x)
	m.coverage.CodeHoles(x)
	m.total.code(x)
	x.Bool(&m.verified)
	wire.Uint(x, &m.metaChecksum)
	var missing []blockSums
	for _, b := range m.missing.blocks() {
		missing = append(missing, blockSums{b, m.missing[b]})
	}
	wire.List(x, &missing, maxMissing, func(x *wire.Coder, b *blockSums) { b.Code(x) })
	if x.Reading() {
		m.missing = tally{}
		for _, b := range missing {
			m.missing[b.block] = b.sums
		}
	}
}

// codeTag codes the word by which salvage recognises a record without knowing its table.
func codeTag(x *wire.Coder, want string) {
	tag := want
	wire.String(x, &tag, len(want))
	if tag != want {
		x.Fail(errors.New("another kind of record"))
	}
}

// readManifest returns an empty manifest if only release 0.3.0 has written the file.
func readManifest(c *conn) manifest {
	m := manifest{missing: tally{}}
	r := c.one("SELECT data FROM meta WHERE n = 2")
	if r != nil || c.one("SELECT 1 FROM sqlite_schema WHERE name = 'sums'") != nil {
		c.decode(r.blob(0), &m)
	}
	return m
}

// writeHeader writes meta and both copies of the manifest.
func writeHeader(c *conn, m meta, content manifest) {
	m.coverage = content.coverage
	data := c.encode(&m)
	content.metaChecksum = sealOf(data)
	c.exec("REPLACE INTO meta VALUES (1, ?)", data)
	data = c.encode(&content)
	c.exec("REPLACE INTO meta VALUES (2, ?)", data)
	c.exec("REPLACE INTO sums VALUES (?, ?)", manifestCopy, data)
}

func sealOf(data []byte) uint32 { return binary.BigEndian.Uint32(data[len(data)-4:]) }

// loadManifest reads the manifest, and makes a new one if release 0.3.0 has written the file since.
func (f *file) loadManifest() error {
	old := readManifest(f.conn)
	f.manifest = old
	if f.err != nil || old.metaChecksum == sealOf(f.encode(&f.meta)) {
		return f.done()
	}
	f.meta.fold = 0 // that release may have changed rows without marking an index that has other tokens than its own
	c := f.meta.coverage
	c.Holes = c.Lost.Within(old.coverage.Holes)
	c.Lost = c.Lost.Without(c.Holes.Without(old.coverage.Lost...)...)
	f.manifest = manifest{coverage: c, missing: tally{}}
	return f.transact("BEGIN IMMEDIATE", func() {
		f.exec(sumsTable + "DELETE FROM sums")
		writeHeader(f.conn, f.meta, f.manifest)
	})
}

func (m manifest) clone() manifest {
	m.missing = maps.Clone(m.missing)
	return m
}

// lose records that damage has taken records from some entries of a block. If that may have undone an erasure or an edit, the
// entries become a gap, and otherwise a hole.
func (m *manifest) lose(b block, entries archival.Range, taken sums, undoes bool) {
	_, known := m.missing[b]
	if known || (len(m.missing) < maxMissing && !b.overlaps(m.coverage.Lacks())) {
		m.missing[b] = m.missing[b].plus(taken)
	}
	entries.Through = min(entries.Through, m.coverage.Through)
	if undoes {
		m.coverage.Gaps = m.coverage.Gaps.With(entries).Coarse()
	} else {
		m.coverage.Holes = m.coverage.Holes.With(entries).Coarse()
	}
}

// found records that a block has got records back, and closes its gaps and holes if it has all.
func (m *manifest) found(b block, s sums) {
	if _, known := m.missing[b]; !known {
		return
	}
	m.missing.add(b, s.negated())
	if m.missing[b] == (sums{}) {
		m.coverage.Gaps = m.coverage.Gaps.Without(b.entries())
		m.coverage.Holes = m.coverage.Holes.Without(b.entries())
	}
}

// setCoverage forgets the missing sums of blocks that now lack nothing, or lack more than damage has taken.
func (m *manifest) setCoverage(c archival.Coverage) {
	lacks := c.Lacks()
	further := lacks.Without(m.coverage.Lacks()...)
	maps.DeleteFunc(m.missing, func(b block, _ sums) bool { return !b.overlaps(lacks) || b.overlaps(further) })
	m.coverage = c
}
