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
	manifestCopyKey  = int64(math.MaxInt64) // key of the manifest's second copy in the sums table
	maxMissingBlocks = 128                  // max number of blocks in manifest.missing
)

// manifest describes what the file must contain. It is stored in two different pages, so that one copy survives
// damage.
type manifest struct {
	coverage archival.Coverage
	total    hashSums // total of the sums of all blocks

	// missing holds, for each block, the sums of the records that were lost to damage. A block is listed only if it
	// lacks no other records. Restoring a record subtracts it from these sums. When they reach zero, the block is
	// known to be complete, even if its records came from several incomplete sources.
	missing sumsByBlock

	// Release 0.3.0 does not maintain sums. After that release has written to the file, metaChecksum does not match
	// the meta record, and the verified field is false until DB.Check has recomputed the sums.
	verified     bool
	metaChecksum uint32
}

// Serialize implements wire.Serializable.
func (m *manifest) Serialize(x *wire.Coder) {
	serializeRecordTag(x, "manifest")
	m.coverage.Serialize(x)
	m.coverage.SerializeHoles(x)
	m.total.serialize(x)
	x.Bool(&m.verified)
	wire.Uint(x, &m.metaChecksum)
	var missing []blockSums
	for _, b := range m.missing.blocks() {
		missing = append(missing, blockSums{b, m.missing[b]})
	}
	wire.List(x, &missing, maxMissingBlocks, func(x *wire.Coder, b *blockSums) { b.Serialize(x) })
	if x.Reading() {
		m.missing = sumsByBlock{}
		for _, b := range missing {
			m.missing[b.block] = b.hashSums
		}
	}
}

// serializeRecordTag writes or verifies the tag that identifies a record's type. When a damaged file is salvaged, the
// tag identifies the record even though its table is unknown.
func serializeRecordTag(x *wire.Coder, want string) {
	tag := want
	wire.String(x, &tag, len(want))
	if tag != want {
		x.Fail(errors.New("another kind of record"))
	}
}

// readManifest reads the stored manifest. It returns an empty manifest if only release 0.3.0 has written to the file.
func readManifest(c *conn) manifest {
	m := manifest{missing: sumsByBlock{}}
	r := c.queryRow("SELECT data FROM meta WHERE n = 2")
	if r != nil || c.queryRow("SELECT 1 FROM sqlite_schema WHERE name = 'sums'") != nil {
		c.decode(r.blob(0), &m)
	}
	return m
}

// writeHeader writes meta and both copies of the manifest.
func writeHeader(c *conn, m meta, content manifest) {
	m.coverage = content.coverage
	data := c.encode(&m)
	content.metaChecksum = trailingChecksum(data)
	c.exec("REPLACE INTO meta VALUES (1, ?)", data)
	data = c.encode(&content)
	c.exec("REPLACE INTO meta VALUES (2, ?)", data)
	c.exec("REPLACE INTO sums VALUES (?, ?)", manifestCopyKey, data)
}

func trailingChecksum(data []byte) uint32 { return binary.BigEndian.Uint32(data[len(data)-4:]) }

// loadManifest reads the manifest. It creates a new one if release 0.3.0 was the last to write to the file.
func (f *file) loadManifest() error {
	old := readManifest(f.conn)
	f.manifest = old
	if f.err != nil || old.metaChecksum == trailingChecksum(f.encode(&f.meta)) {
		return f.takeErr()
	}
	f.meta.tokenFingerprint = 0 // release 0.3.0 uses different tokens, so it may have changed rows without marking their index as stale
	c := f.meta.coverage
	c.Holes = c.Lost.Within(old.coverage.Holes)
	c.Lost = c.Lost.Without(c.Holes.Without(old.coverage.Lost...)...)
	f.manifest = manifest{coverage: c, missing: sumsByBlock{}}
	return f.transact("BEGIN IMMEDIATE", func() {
		f.exec(sumsTable + "DELETE FROM sums")
		writeHeader(f.conn, f.meta, f.manifest)
	})
}

func (m manifest) clone() manifest {
	m.missing = maps.Clone(m.missing)
	return m
}

// recordLoss records that damage destroyed records of the given log entries in block b. If a lost record may have
// been an erasure or an edit, the entries are marked as a gap in the coverage. Otherwise only messages are missing,
// and the entries are marked as a hole.
func (m *manifest) recordLoss(b blockNumber, entries archival.Range, lost hashSums, mayUndoChanges bool) {
	_, known := m.missing[b]
	if known || (len(m.missing) < maxMissingBlocks && !b.overlaps(m.coverage.Lacks())) {
		m.missing[b] = m.missing[b].plus(lost)
	}
	entries.Through = min(entries.Through, m.coverage.Through)
	if mayUndoChanges {
		m.coverage.Gaps = m.coverage.Gaps.With(entries).Coarse()
	} else {
		m.coverage.Holes = m.coverage.Holes.With(entries).Coarse()
	}
}

// recordRestored subtracts the sums of restored records from the missing sums of block b. Once nothing is missing, it
// closes the block's gaps and holes.
func (m *manifest) recordRestored(b blockNumber, s hashSums) {
	if _, known := m.missing[b]; !known {
		return
	}
	m.missing.add(b, s.negated())
	if m.missing[b] == (hashSums{}) {
		m.coverage.Gaps = m.coverage.Gaps.Without(b.entries())
		m.coverage.Holes = m.coverage.Holes.Without(b.entries())
	}
}

// setCoverage sets the coverage to c. It removes a block from m.missing if c covers the block completely, or if c
// lacks entries of the block that were covered before.
func (m *manifest) setCoverage(c archival.Coverage) {
	uncovered := c.Lacks()
	newlyUncovered := uncovered.Without(m.coverage.Lacks()...)
	maps.DeleteFunc(m.missing, func(b blockNumber, _ hashSums) bool { return !b.overlaps(uncovered) || b.overlaps(newlyUncovered) })
	m.coverage = c
}
