package archive

import (
	"encoding/binary"
	"math"
	"math/bits"
	"slices"
	"time"

	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/fsm/wire"
)

const (
	maxPostings = 1 << 20 // a segment of long messages ends here
	maxDropped  = 8       // indexes in one Scrub

	maxStepTime = 50 * time.Millisecond // writes wait meanwhile, and a text with much markup is slow to fold
)

// builder gathers the index of a new segment over several calls of Work. Writes in between mark it as they mark a stored one.
type builder struct {
	segment               // through is the last row so far
	start, limit id.Event // it replaces the segments in this range, or their first rows
	ids          []id.Event
	list         []uint32 // of postings
}

// index does a step of building an index, and reports whether there was one to build.
func (f *file) index() (bool, error) {
	if f.meta.fold != f.fingerprint() {
		return true, f.update(func(*change) {}) // calls markForeignIndexes
	}
	if f.short {
		return false, nil
	}
	v := &view{conn: f.conn, indexer: f.indexer, meta: f.meta}
	var complete bool
	err := f.transact("BEGIN", func() {
		if f.builder == nil {
			if s := f.nextSegment(v); s != nil {
				f.builder = newBuilder(v, s)
			}
		}
		complete = f.builder != nil && f.builder.read(v)
	})
	if err != nil {
		f.builder = nil
	}
	if f.builder == nil || !complete {
		return f.builder != nil, err
	}
	b := f.builder
	f.builder = nil
	return true, f.update(b.store)
}

// markForeignIndexes marks all segments if they were indexed by other rules. It precedes each change, because the effect of
// a change on such an index is unknown.
func (c *change) markForeignIndexes() {
	if c.meta.fold == c.fingerprint() {
		return
	}
	for _, s := range c.findSegments(math.MaxInt, "") {
		c.segment(s.through).state = incomplete
	}
	c.meta.fold = c.fingerprint()
}

// nextSegment returns the segment to index, or nil. The last one comes first if it is full. The others are indexed in rounds, from
// the newest to the oldest, with a pause so that frequent edits cost little. A round begins with the last segment if that has many rows.
func (f *file) nextSegment(v *view) *segment {
	const marked = "INDEXED BY segments_marked WHERE marked AND through < ? ORDER BY through DESC"
	last := v.segmentAt(end())
	if v.backlog(last) > 0 {
		return last
	}
	found := v.findSegments(1, marked, key(f.swept))
	if len(found) == 0 && time.Since(f.round) >= f.pause {
		found = v.findSegments(1, marked, key(end()))
		if last.rows > v.segmentRows/8 {
			found = []*segment{last}
		}
		if len(found) > 0 {
			f.round = time.Now()
		}
	}
	if len(found) == 0 {
		f.swept = id.Event{}
		return nil
	}
	f.swept = found[0].through
	return found[0]
}

// newBuilder begins to index a segment, together with the one before it if that has room.
func newBuilder(v *view, s *segment) *builder {
	rows := s.rows
	if s.through == end() { // it keeps the rows that do not fit
		rows = v.segmentRows/8 + 1
	}
	before := v.findSegments(2, "WHERE through < ? ORDER BY through DESC", key(s.through))
	if len(before) > 0 && before[0].rows+rows <= v.segmentRows && before[0].postings < maxPostings*3/4 {
		before = before[1:]
	}
	b := &builder{limit: s.through}
	if len(before) > 0 {
		b.start = before[0].through
	}
	b.segment = *newSegment(end(), b.start)
	b.state = exact
	return b
}

// read adds some rows, and reports whether the index is complete.
func (b *builder) read(v *view) bool {
	var tokens []token
	w := &walk{view: v, q: &archival.Query{Everywhere: true, Forward: true}, after: b.through, through: b.limit, budget: v.stepWork}
	began := time.Now()
	w.yield = func() bool { return time.Since(began) > maxStepTime }
	w.visit = func(r *archival.Row) {
		tokens = v.appendTokens(tokens[:0], r)
		for _, t := range tokens {
			b.list = append(b.list, uint32(t)<<rowBits|uint32(len(b.ids)))
		}
		b.note(r, 1, exact)
		b.ids, b.through = append(b.ids, r.ID), r.ID
		w.full = int64(len(b.ids)) == v.segmentRows || len(b.list) >= maxPostings
	}
	next := w.run()
	if next.IsZero() && b.limit != end() {
		b.through = b.limit
	}
	return w.full || next.IsZero()
}

// store writes the segment and its index in place of the older ones.
func (b *builder) store(c *change) {
	var last *segment // the one that has the rest of the rows
	rows := int64(0)
	for _, s := range c.findSegments(math.MaxInt, "WHERE through > ? AND through <= ? ORDER BY through", key(b.start), key(b.limit)) {
		if last == nil || b.through.After(last.through) {
			last = c.segment(s.through)
			c.dropIndex(last)
			rows, last.rows = rows+last.rows, 0
		}
	}
	if last != nil && last.through != b.through {
		last.after, last.rows = last.after.Max(b.through), rows-b.rows
		if last.rows < 2*c.segmentRows {
			r := c.one("SELECT min(wall), max(wall) FROM messages WHERE id > ? AND id <= ?", key(last.after), key(last.through))
			last.oldest, last.newest = id.Wall(r.int(0)), id.Wall(r.int(1))
		}
	}
	if b.rows > 0 {
		c.meta.indexes++
		b.index = c.meta.indexes
		b.postings = int64(len(b.list))
		c.segments[b.through] = &b.segment
		b.writeParts(c.conn)
	}
}

func (b *builder) writeParts(c *conn) {
	const bucketPostings = 1024 // so that several buckets fit into a page
	write := func(n int, part []byte) {
		at := b.index*maxParts + int64(n)
		c.exec("INSERT INTO postings VALUES (?, ?)", at, seal(c.seed+uint32(at), part))
	}
	postings := slices.Compact(sortByToken(b.list))
	b.bucketBits = uint8(min(bits.Len(uint(len(postings)/bucketPostings)), maxBucketBits))
	var part []byte
	for n := range 1 << b.bucketBits {
		part = part[:0]
		for last := uint32(0); len(postings) > 0 && int(postings[0]>>(32-b.bucketBits)) == n; postings = postings[1:] {
			part, last = binary.AppendUvarint(part, uint64(postings[0]-last)), postings[0]
		}
		write(n, part)
	}
	for n := 0; n*idsInChunk < len(b.ids); n++ {
		e, last := wire.NewEncoder(nil), id.Index(0)
		for _, at := range b.ids[n*idsInChunk : min((n+1)*idsInChunk, len(b.ids))] {
			e.Uint(uint64(at.Index - last))
			e.Uint(uint64(at.Sub))
			last = at.Index
		}
		write(maxBuckets+n, e.Bytes())
	}
}

// sortByToken is a stable radix sort, which takes a tenth of the time of slices.Sort.
func sortByToken(postings []uint32) []uint32 {
	const digitBits = 10
	sorted := make([]uint32, len(postings))
	for shift := rowBits; shift < 32; shift += digitBits {
		var starts [1<<digitBits + 1]int
		for _, p := range postings {
			starts[p>>shift%(1<<digitBits)+1]++
		}
		for i := range 1 << digitBits {
			starts[i+1] += starts[i]
		}
		for _, p := range postings {
			digit := p >> shift % (1 << digitBits)
			sorted[starts[digit]] = p
			starts[digit]++
		}
		postings, sorted = sorted, postings
	}
	return postings
}

func (c *change) dropIndex(s *segment) {
	if s.index != 0 {
		c.exec("DELETE FROM postings WHERE n >= ? AND n < ?", s.index*maxParts, (s.index+1)*maxParts)
	}
	s.index, s.state = 0, incomplete
}

// dropMarkedIndexes deletes the indexes that may have tokens of replaced or purged rows. It returns archival.ErrPurging if
// rows wait to be purged, or if it has left some indexes to Work.
func (f *file) dropMarkedIndexes() error {
	v := &view{conn: f.conn, indexer: f.indexer}
	if v.purging() {
		return archival.ErrPurging
	}
	if f.builder != nil && f.builder.state != exact {
		f.builder = nil
	}
	marked := v.findSegments(math.MaxInt, "INDEXED BY segments_marked WHERE marked")
	marked = slices.DeleteFunc(marked, func(s *segment) bool { return s.index == 0 })
	if err := f.done(); err != nil || len(marked) == 0 {
		return err
	}
	err := f.update(func(c *change) {
		for _, s := range marked[:min(len(marked), maxDropped)] {
			c.dropIndex(c.segment(s.through))
		}
	})
	if err == nil && len(marked) > maxDropped {
		return archival.ErrPurging
	}
	return err
}
