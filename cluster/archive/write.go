package archive

import (
	"maps"
	"slices"

	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/fsm/wire"
)

// change is a writing transaction. It gathers the changes of counters, and writes them at its end.
type change struct {
	view
	manifest manifest
	sums     tally
	filling  bool // the row or erasure that is being written is from a gap or a hole
	builder  *builder
	places   map[string]*usage
	segments map[id.Event]*segment // by through
	recent   *segment              // the one that was used last
}

// update runs a writing transaction.
func (f *file) update(body func(*change)) error {
	c := &change{
		view:     view{conn: f.conn, indexer: f.indexer, meta: f.meta},
		manifest: f.manifest.clone(), sums: tally{},
		builder: f.builder, places: map[string]*usage{}, segments: map[id.Event]*segment{},
	}
	err := f.transact("BEGIN IMMEDIATE", func() {
		c.markForeignIndexes()
		body(c)
		c.flush()
	})
	if err != nil {
		f.builder = nil // it has counted what was rolled back
		return err
	}
	f.meta, f.builder = c.meta, c.builder
	f.manifest = c.manifest
	return nil
}

func (f *file) write(b archival.Batch, coverage archival.Coverage) error {
	return f.update(func(c *change) {
		lacks := c.manifest.coverage.Lacks()
		c.manifest.setCoverage(coverage)
		for _, e := range b.Erasures {
			c.filling = lacks.Contains(e.Version.Index)
			c.erase(e)
		}
		for _, r := range b.Rows {
			c.filling = lacks.Contains(r.Version.Index)
			if !r.ID.IsZero() && c.stays(&r) {
				c.put(&r)
			}
		}
	})
}

// put stores a row, unless there is one with the same or a larger version.
func (c *change) put(r *archival.Row) {
	if c.exec("INSERT OR IGNORE INTO messages (version, wall, place, one, other, data, id) VALUES (?, ?, ?, ?, ?, ?, ?)", c.columns(r)...) > 0 {
		c.count(r, 1)
		c.touch(r, 1, incomplete)
		c.addSums(r.Version, sumsOfRow(r.ID, r.Version))
		if first := sumsOfRow(r.ID, r.ID); c.manifest.missing[blockOf(r.ID)] == first { // a revision makes the missing row needless
			c.manifest.found(blockOf(r.ID), first)
		}
	} else if old, found := c.row(r.ID); found && r.Version.After(old.Version) {
		c.revise(&old, r)
	}
}

func (c *change) columns(r *archival.Row) []any {
	var version any
	if r.Version != r.ID {
		version = key(r.Version)
	}
	one, other := partners(r.Place)
	return []any{version, int64(r.Wall), hash(r.Place), one, other, c.encode(r), key(r.ID)}
}

// revise replaces a row.
func (c *change) revise(old, r *archival.Row) {
	c.exec("UPDATE messages SET version = ?, wall = ?, place = ?, one = ?, other = ?, data = ? WHERE id = ?", c.columns(r)...)
	c.count(old, -1)
	c.count(r, 1)
	c.touch(r, 0, c.effect(old, r))
	c.addSums(old.Version, sumsOfRow(old.ID, old.Version).negated())
	c.addSums(r.Version, sumsOfRow(r.ID, r.Version))
}

func (c *change) remove(r *archival.Row) {
	c.count(r, -1)
	if c.exec("DELETE FROM messages WHERE id = ?", key(r.ID)) != 1 {
		c.damaged("an index lacks a row")
	}
	c.touch(r, -1, stale)
	c.addSums(r.Version, sumsOfRow(r.ID, r.Version).negated())
}

// usage is a record of the table places. A place with rows has bytes.
type usage archival.Usage

// Code implements wire.Coded.
func (u *usage) Code(x *wire.Coder) {
	wire.String(x, &u.Place, 1<<10)
	wire.Int(x, &u.Messages)
	wire.Int(x, &u.Bytes)
}

// add adds a row n times, and returns by how much that changes the number of messages.
func (u *usage) add(r *archival.Row, n int64) int64 {
	u.Bytes += n * int64(r.Cost())
	if r.Deleted() {
		return 0
	}
	u.Messages += n
	return n
}

// usage returns the counters of a place, so that the caller can change them.
func (c *change) usage(place string) *usage {
	u := c.places[place]
	if u == nil {
		u = &usage{Place: place}
		if found := c.one("SELECT data FROM places WHERE name = ?", place); found != nil {
			c.decode(found.blob(0), u)
		}
		c.places[place] = u
	}
	return u
}

// count adds a row to the counters n times.
func (c *change) count(r *archival.Row, n int64) { c.meta.messages += c.usage(r.Place).add(r, n) }

// touch records in its segment that a row was added (1), changed (0) or removed (-1).
func (c *change) touch(r *archival.Row, rows int64, to state) {
	s := c.recent
	if s == nil || !r.ID.After(s.after) || r.ID.After(s.through) {
		s = c.segment(r.ID)
	}
	c.recent = s
	s.note(r, rows, to)
	if b := c.builder; b != nil && r.ID.After(b.start) && !r.ID.After(b.through) {
		b.note(r, rows, to)
	}
}

// segment returns the segment that an event belongs to, so that the caller can change it.
func (c *change) segment(at id.Event) *segment {
	s := c.segmentAt(at)
	if c.segments[s.through] == nil {
		c.segments[s.through] = s
		c.meta.unindexed -= c.backlog(s)
	}
	return c.segments[s.through]
}

func (c *change) flush() {
	for _, name := range slices.Sorted(maps.Keys(c.places)) {
		if u := c.places[name]; u.Bytes == 0 {
			c.exec("DELETE FROM places WHERE name = ?", name)
		} else {
			c.exec("REPLACE INTO places VALUES (?, ?)", name, c.encode(u))
		}
	}
	for _, s := range c.segments {
		if s.rows > 0 || s.index != 0 || s.through == end() {
			c.meta.unindexed += c.backlog(s)
			writeSegment(c.conn, s)
		} else {
			c.exec("DELETE FROM segments WHERE through = ?", key(s.through))
			c.builder = nil // its range may have changed
		}
	}
	c.flushSums()
	writeHeader(c.conn, c.meta, c.manifest)
}
