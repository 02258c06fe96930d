package archive

import (
	"maps"
	"slices"

	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/fsm/wire"
)

const entriesPerBlock = 256

// blockNumber identifies a block of entriesPerBlock consecutive log entries. A row or an erasure belongs to the block
// that contains its version.
type blockNumber int64

func blockOf(version id.Event) blockNumber { return blockNumber(version.Index / entriesPerBlock) }

func (b blockNumber) entries() archival.Range {
	first := id.Index(b) * entriesPerBlock
	return archival.Range{After: max(first, 1) - 1, Through: first + entriesPerBlock - 1}
}

func (b blockNumber) overlaps(entries archival.Ranges) bool {
	own := b.entries()
	return slices.ContainsFunc(entries, func(r archival.Range) bool { return r.After < own.Through && own.After < r.Through })
}

// hashSums holds the summed hashes of a set of records. Whereas a checksum verifies one record's content, sums verify
// that no record is missing and that no deleted record has reappeared.
type hashSums struct {
	posts     uint64 // sum of the hashes of rows that were never changed
	revisions uint64 // sum of the hashes of rows that were changed after posting
	erasures  uint64
}

func sumsOfRow(message, version id.Event) hashSums {
	h := hashNumbers(uint64(message.Index), uint64(message.Sub), uint64(version.Index), uint64(version.Sub))
	if version == message {
		return hashSums{posts: h}
	}
	return hashSums{revisions: h}
}

func sumsOfErasure(e archival.Erasure) hashSums {
	return hashSums{erasures: hashNumbers(uint64(e.Version.Index), uint64(e.Version.Sub), uint64(hashName(e.Place)), uint64(hashName(e.Who)))}
}

// hashNumbers hashes numbers so that the hashes of similar ones do not cancel in a sum.
func hashNumbers(numbers ...uint64) (h uint64) {
	for _, n := range numbers {
		h = (h + n + 1) * goldenRatio
		h = (h ^ h>>32) * goldenRatio
		h ^= h >> 29
	}
	return h
}

func (s hashSums) plus(o hashSums) hashSums {
	return hashSums{s.posts + o.posts, s.revisions + o.revisions, s.erasures + o.erasures}
}

func (s hashSums) negated() hashSums { return hashSums{-s.posts, -s.revisions, -s.erasures} }

// hasErasuresOrRevisions reports whether the summed records include erasures or revisions, which can erase or replace
// text.
func (s hashSums) hasErasuresOrRevisions() bool { return s.revisions != 0 || s.erasures != 0 }

func (s *hashSums) serialize(x *wire.Coder) {
	wire.Uint(x, &s.posts)
	wire.Uint(x, &s.revisions)
	wire.Uint(x, &s.erasures)
}

// blockSums holds the hash sums of one block. It is a record of the sums table.
type blockSums struct {
	block blockNumber
	hashSums
}

// Serialize implements wire.Serializable.
func (b *blockSums) Serialize(x *wire.Coder) {
	serializeRecordTag(x, "S")
	wire.Int(x, &b.block)
	b.serialize(x)
}

// sumsByBlock maps blocks to their sums. Blocks whose sums are zero are omitted.
type sumsByBlock map[blockNumber]hashSums

func (t sumsByBlock) add(b blockNumber, s hashSums) {
	t[b] = t[b].plus(s)
	if t[b] == (hashSums{}) {
		delete(t, b)
	}
}

func (t sumsByBlock) total() (all hashSums) {
	for _, s := range t {
		all = all.plus(s)
	}
	return all
}

func (t sumsByBlock) minus(o sumsByBlock) sumsByBlock {
	rest := maps.Clone(t)
	for b, s := range o {
		rest.add(b, s.negated())
	}
	return rest
}

func (t sumsByBlock) blocks() []blockNumber { return slices.Sorted(maps.Keys(t)) }

// storedSums returns the sums that the file has recorded for the blocks first to last, inclusive.
func (v *readTx) storedSums(first, last blockNumber) sumsByBlock {
	all := sumsByBlock{}
	for r := range v.queryRows("SELECT n, data FROM sums WHERE n BETWEEN ? AND ?", int64(first), int64(last)) {
		var b blockSums
		if v.decode(r.blob(1), &b) && b.block != blockNumber(r.int(0)) {
			v.setDamageError("a sum has the wrong key")
		}
		all.add(b.block, b.hashSums)
	}
	return all
}

// computeSums computes the sums of the blocks first to last from the stored records, which it finds through the
// version indexes.
func (v *readTx) computeSums(first, last blockNumber) sumsByBlock {
	const rows = `
		SELECT id, id FROM messages INDEXED BY messages_id WHERE id > ?1 AND id <= ?2 AND version IS NULL UNION ALL
		SELECT id, version FROM messages INDEXED BY messages_version WHERE version > ?1 AND version <= ?2`
	const erasures = "SELECT data FROM erasures INDEXED BY erasures_version WHERE version > ?1 AND version <= ?2"
	after := eventKey(archival.End(first.entries().After))
	if first == 0 {
		after = eventKey(id.Event{})
	}
	through := eventKey(archival.End(last.entries().Through))
	all := sumsByBlock{}
	for r := range v.queryRows(rows, after, through) {
		all.add(blockOf(r.event(1)), sumsOfRow(r.event(0), r.event(1)))
	}
	for r := range v.queryRows(erasures, after, through) {
		var e archival.Erasure
		v.decode(r.blob(0), &e)
		all.add(blockOf(e.Version), sumsOfErasure(e))
	}
	return all
}

const msgSumsDiffer = "rows or erasures are missing, or old ones have come back"

// verifySums reports damage unless the blocks first to last contain exactly the records that were written.
func (v *readTx) verifySums(first, last blockNumber) {
	if readManifest(v.conn).verified && !maps.Equal(v.storedSums(first, last), v.computeSums(first, last)) {
		v.setDamageError(msgSumsDiffer)
	}
}

// addSums updates the block sums for an inserted row or erasure. For a deletion, the caller passes negated sums.
func (c *writeTx) addSums(version id.Event, s hashSums) {
	c.sums.add(blockOf(version), s)
	if c.backfilling {
		c.manifest.recordRestored(blockOf(version), s)
	}
}

func (c *writeTx) flushSums() {
	for _, b := range c.sums.blocks() {
		updated := blockSums{b, c.storedSums(b, b)[b].plus(c.sums[b])}
		if updated.hashSums == (hashSums{}) {
			c.exec("DELETE FROM sums WHERE n = ?", int64(b))
		} else {
			c.exec("REPLACE INTO sums VALUES (?, ?)", int64(b), c.encode(&updated))
		}
	}
	c.manifest.total = c.manifest.total.plus(c.sums.total())
}
