package archive

import (
	"maps"
	"slices"

	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/fsm/wire"
)

// writeTx is a write transaction. It buffers counter updates and writes them just before the commit.
type writeTx struct {
	readTx
	manifest    manifest
	sums        sumsByBlock
	backfilling bool // the row or erasure being written belongs to a gap or a hole
	builder     *indexBuilder
	places      map[string]*placeUsage
	segments    map[id.Event]*segment // modified segments, keyed by their upper bound
	recent      *segment              // the most recently used segment
}

// update runs body in a write transaction.
func (f *file) update(body func(*writeTx)) error {
	c := &writeTx{
		readTx:   readTx{conn: f.conn, indexer: f.indexer, meta: f.meta},
		manifest: f.manifest.clone(), sums: sumsByBlock{},
		builder: f.builder, places: map[string]*placeUsage{}, segments: map[id.Event]*segment{},
	}
	err := f.transact("BEGIN IMMEDIATE", func() {
		c.invalidateIncompatibleIndexes()
		body(c)
		c.flush()
	})
	if err != nil {
		f.builder = nil // the builder has recorded changes that were rolled back
		return err
	}
	f.meta, f.builder = c.meta, c.builder
	f.manifest = c.manifest
	return nil
}

func (f *file) write(b archival.Batch, coverage archival.Coverage) error {
	return f.update(func(c *writeTx) {
		uncovered := c.manifest.coverage.Lacks()
		c.manifest.setCoverage(coverage)
		for _, e := range b.Erasures {
			c.backfilling = uncovered.Contains(e.Version.Index)
			c.addErasure(e)
		}
		for _, r := range b.Rows {
			c.backfilling = uncovered.Contains(r.Version.Index)
			if !r.ID.IsZero() && c.applyErasures(&r) {
				c.putRow(&r)
			}
		}
	})
}

// putRow stores r, unless the same or a newer version of the row is already stored.
func (c *writeTx) putRow(r *archival.Row) {
	if c.exec("INSERT OR IGNORE INTO messages (version, wall, place, one, other, data, id) VALUES (?, ?, ?, ?, ?, ?, ?)", c.rowColumns(r)...) > 0 {
		c.updateCounters(r, 1)
		c.updateSegment(r, 1, indexIncomplete)
		c.addSums(r.Version, sumsOfRow(r.ID, r.Version))
		if first := sumsOfRow(r.ID, r.ID); c.manifest.missing[blockOf(r.ID)] == first { // this revision supersedes the missing original row
			c.manifest.recordRestored(blockOf(r.ID), first)
		}
	} else if old, found := c.readRow(r.ID); found && r.Version.After(old.Version) {
		c.replaceRow(&old, r)
	}
}

func (c *writeTx) rowColumns(r *archival.Row) []any {
	var version any
	if r.Version != r.ID {
		version = eventKey(r.Version)
	}
	one, other := hashConversationUsers(r.Place)
	return []any{version, int64(r.Wall), hashName(r.Place), one, other, c.encode(r), eventKey(r.ID)}
}

// replaceRow overwrites a stored row with its new version r, and updates the counters, the segment and the sums.
func (c *writeTx) replaceRow(old, r *archival.Row) {
	c.exec("UPDATE messages SET version = ?, wall = ?, place = ?, one = ?, other = ?, data = ? WHERE id = ?", c.rowColumns(r)...)
	c.updateCounters(old, -1)
	c.updateCounters(r, 1)
	c.updateSegment(r, 0, c.indexStateAfterReplace(old, r))
	c.addSums(old.Version, sumsOfRow(old.ID, old.Version).negated())
	c.addSums(r.Version, sumsOfRow(r.ID, r.Version))
}

func (c *writeTx) deleteRow(r *archival.Row) {
	c.updateCounters(r, -1)
	if c.exec("DELETE FROM messages WHERE id = ?", eventKey(r.ID)) != 1 {
		c.setDamageError("an index lacks a row")
	}
	c.updateSegment(r, -1, indexStale)
	c.addSums(r.Version, sumsOfRow(r.ID, r.Version).negated())
}

// placeUsage is a record of the places table. Its byte count is nonzero whenever the place has rows.
type placeUsage archival.Usage

// Serialize implements wire.Serializable.
func (u *placeUsage) Serialize(x *wire.Coder) {
	wire.String(x, &u.Place, 1<<10)
	wire.Int(x, &u.Messages)
	wire.Int(x, &u.Bytes)
}

// add counts r in u (n = 1) or subtracts it (n = -1), and returns the change in the message count.
func (u *placeUsage) add(r *archival.Row, n int64) int64 {
	u.Bytes += n * int64(r.Cost())
	if r.Deleted() {
		return 0
	}
	u.Messages += n
	return n
}

// usageForUpdate returns the counters of a place. Changes to them are written when the transaction commits.
func (c *writeTx) usageForUpdate(place string) *placeUsage {
	u := c.places[place]
	if u == nil {
		u = &placeUsage{Place: place}
		if found := c.queryRow("SELECT data FROM places WHERE name = ?", place); found != nil {
			c.decode(found.blob(0), u)
		}
		c.places[place] = u
	}
	return u
}

// updateCounters adds r to the message and byte counters (n = 1) or subtracts it (n = -1).
func (c *writeTx) updateCounters(r *archival.Row, n int64) {
	c.meta.messages += c.usageForUpdate(r.Place).add(r, n)
}

// updateSegment records in the segment of r that the row was added (delta 1), changed (0) or removed (-1).
func (c *writeTx) updateSegment(r *archival.Row, delta int64, newState indexState) {
	s := c.recent
	if s == nil || !r.ID.After(s.after) || r.ID.After(s.through) {
		s = c.segmentForUpdate(r.ID)
	}
	c.recent = s
	s.recordRowChange(r, delta, newState)
	if b := c.builder; b != nil && r.ID.After(b.start) && !r.ID.After(b.through) {
		b.recordRowChange(r, delta, newState)
	}
}

// segmentForUpdate returns the segment that contains the given event. Changes to it are written when the transaction
// commits.
func (c *writeTx) segmentForUpdate(at id.Event) *segment {
	s := c.segmentAt(at)
	if c.segments[s.through] == nil {
		c.segments[s.through] = s
		c.meta.unindexed -= c.unindexedRows(s)
	}
	return c.segments[s.through]
}

func (c *writeTx) flush() {
	for _, name := range slices.Sorted(maps.Keys(c.places)) {
		if u := c.places[name]; u.Bytes == 0 {
			c.exec("DELETE FROM places WHERE name = ?", name)
		} else {
			c.exec("REPLACE INTO places VALUES (?, ?)", name, c.encode(u))
		}
	}
	for _, s := range c.segments {
		if s.rows > 0 || s.index != 0 || s.through == maxEvent() {
			c.meta.unindexed += c.unindexedRows(s)
			writeSegment(c.conn, s)
		} else {
			c.exec("DELETE FROM segments WHERE through = ?", eventKey(s.through))
			c.builder = nil // the builder's range may have changed
		}
	}
	c.flushSums()
	writeHeader(c.conn, c.meta, c.manifest)
}
