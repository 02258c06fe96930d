package archive

import (
	"maps"
	"slices"

	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/fsm/wire"
)

const blockEntries = 256

// block is the number of a run of blockEntries entries. A row or an erasure belongs to the block of its version.
type block int64

func blockOf(version id.Event) block { return block(version.Index / blockEntries) }

func (b block) entries() archival.Range {
	first := id.Index(b) * blockEntries
	return archival.Range{After: max(first, 1) - 1, Through: first + blockEntries - 1}
}

func (b block) overlaps(entries archival.Ranges) bool {
	own := b.entries()
	return slices.ContainsFunc(entries, func(r archival.Range) bool { return r.After < own.Through && own.After < r.Through })
}

// sums adds up the hashes of a set of records. A record's checksum proves its content, and sums prove that no record is
// missing or has come back.
type sums struct {
	posts     uint64 // rows that were never changed
	revisions uint64 // other rows
	erasures  uint64
}

func sumsOfRow(message, version id.Event) sums {
	h := mix(uint64(message.Index), uint64(message.Sub), uint64(version.Index), uint64(version.Sub))
	if version == message {
		return sums{posts: h}
	}
	return sums{revisions: h}
}

func sumsOfErasure(e archival.Erasure) sums {
	return sums{erasures: mix(uint64(e.Version.Index), uint64(e.Version.Sub), uint64(hash(e.Place)), uint64(hash(e.Who)))}
}

// mix hashes numbers so that the hashes of similar ones do not cancel in a sum.
func mix(numbers ...uint64) (h uint64) {
	for _, n := range numbers {
		h = (h + n + 1) * golden
		h = (h ^ h>>32) * golden
		h ^= h >> 29
	}
	return h
}

func (s sums) plus(o sums) sums {
	return sums{s.posts + o.posts, s.revisions + o.revisions, s.erasures + o.erasures}
}

func (s sums) negated() sums { return sums{-s.posts, -s.revisions, -s.erasures} }

// erases reports whether the records may erase or replace text.
func (s sums) erases() bool { return s.revisions != 0 || s.erasures != 0 }

func (s *sums) code(x *wire.Coder) {
	wire.Uint(x, &s.posts)
	wire.Uint(x, &s.revisions)
	wire.Uint(x, &s.erasures)
}

// blockSums is a record of the table sums.
type blockSums struct {
	block block
	sums
}

// Code implements wire.Coded.
func (b *blockSums) Code(x *wire.Coder) {
	codeTag(x, "S")
	wire.Int(x, &b.block)
	b.code(x)
}

// tally has the sums of blocks, without those that are zero.
type tally map[block]sums

func (t tally) add(b block, s sums) {
	t[b] = t[b].plus(s)
	if t[b] == (sums{}) {
		delete(t, b)
	}
}

func (t tally) total() (all sums) {
	for _, s := range t {
		all = all.plus(s)
	}
	return all
}

func (t tally) minus(o tally) tally {
	rest := maps.Clone(t)
	for b, s := range o {
		rest.add(b, s.negated())
	}
	return rest
}

func (t tally) blocks() []block { return slices.Sorted(maps.Keys(t)) }

// storedSums returns the sums that the file has recorded for a run of blocks.
func (v *view) storedSums(first, last block) tally {
	all := tally{}
	for r := range v.each("SELECT n, data FROM sums WHERE n BETWEEN ? AND ?", int64(first), int64(last)) {
		var b blockSums
		if v.decode(r.blob(1), &b) && b.block != block(r.int(0)) {
			v.damaged("a sum has the wrong key")
		}
		all.add(b.block, b.sums)
	}
	return all
}

// actualSums adds up the records of a run of blocks, as the indexes by version find them.
func (v *view) actualSums(first, last block) tally {
	const rows = `
		SELECT id, id FROM messages INDEXED BY messages_id WHERE id > ?1 AND id <= ?2 AND version IS NULL UNION ALL
		SELECT id, version FROM messages INDEXED BY messages_version WHERE version > ?1 AND version <= ?2`
	const erasures = "SELECT data FROM erasures INDEXED BY erasures_version WHERE version > ?1 AND version <= ?2"
	after := key(archival.End(first.entries().After))
	if first == 0 {
		after = key(id.Event{})
	}
	through := key(archival.End(last.entries().Through))
	all := tally{}
	for r := range v.each(rows, after, through) {
		all.add(blockOf(r.event(1)), sumsOfRow(r.event(0), r.event(1)))
	}
	for r := range v.each(erasures, after, through) {
		var e archival.Erasure
		v.decode(r.blob(0), &e)
		all.add(blockOf(e.Version), sumsOfErasure(e))
	}
	return all
}

const sumsDiffer = "rows or erasures are missing, or old ones have come back"

// verifySums reports damage unless a run of blocks has exactly the records that were written.
func (v *view) verifySums(first, last block) {
	if readManifest(v.conn).verified && !maps.Equal(v.storedSums(first, last), v.actualSums(first, last)) {
		v.damaged(sumsDiffer)
	}
}

// addSums records that a row or an erasure was inserted or, with negated sums, deleted.
func (c *change) addSums(version id.Event, s sums) {
	c.sums.add(blockOf(version), s)
	if c.filling {
		c.manifest.found(blockOf(version), s)
	}
}

func (c *change) flushSums() {
	for _, b := range c.sums.blocks() {
		now := blockSums{b, c.storedSums(b, b)[b].plus(c.sums[b])}
		if now.sums == (sums{}) {
			c.exec("DELETE FROM sums WHERE n = ?", int64(b))
		} else {
			c.exec("REPLACE INTO sums VALUES (?, ?)", int64(b), c.encode(&now))
		}
	}
	c.manifest.total = c.manifest.total.plus(c.sums.total())
}
