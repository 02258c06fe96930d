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
	maxPostings           = 1 << 20 // a segment ends early once it has this many postings
	maxIndexDropsPerScrub = 8       // max indexes that one call of Scrub deletes

	maxStepTime = 50 * time.Millisecond // time limit of one indexing step, which blocks writes; text with heavy markup is slow to normalize
)

// indexBuilder builds the search index of a new segment over several calls of DB.Work. A write between those calls
// marks the new segment as stale, just like a stored segment.
type indexBuilder struct {
	segment               // the segment being built; its upper bound is the last row read so far
	start, limit id.Event // id range of the existing segments that the new segment replaces, fully or in part
	ids          []id.Event
	postingList  []uint32 // postings collected so far, in row order
}

// buildIndexStep performs one step of building a search index, and reports whether there was any work to do.
func (f *file) buildIndexStep() (bool, error) {
	if f.meta.tokenFingerprint != f.fingerprint() {
		return true, f.update(func(*writeTx) {}) // update calls invalidateIncompatibleIndexes
	}
	if f.indexingPaused {
		return false, nil
	}
	v := &readTx{conn: f.conn, indexer: f.indexer, meta: f.meta}
	var complete bool
	err := f.transact("BEGIN", func() {
		if f.builder == nil {
			if s := f.nextSegmentToIndex(v); s != nil {
				f.builder = newIndexBuilder(v, s)
			}
		}
		complete = f.builder != nil && f.builder.readRows(v)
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

// invalidateIncompatibleIndexes marks all segments as stale if they were indexed with different tokenization rules.
// It runs before every write, because this program cannot tell whether a write makes an index with unknown rules
// outdated.
func (c *writeTx) invalidateIncompatibleIndexes() {
	if c.meta.tokenFingerprint == c.fingerprint() {
		return
	}
	for _, s := range c.findSegments(math.MaxInt, "") {
		c.segmentForUpdate(s.through).state = indexIncomplete
	}
	c.meta.tokenFingerprint = c.fingerprint()
}

// nextSegmentToIndex returns the segment to index next, or nil. The newest segment has priority if it is full. Stale
// segments are indexed in rounds, from newest to oldest, with a pause between rounds so that frequent edits stay
// cheap. A round starts with the newest segment if that segment has many rows.
func (f *file) nextSegmentToIndex(v *readTx) *segment {
	const marked = "INDEXED BY segments_marked WHERE marked AND through < ? ORDER BY through DESC"
	last := v.segmentAt(maxEvent())
	if v.unindexedRows(last) > 0 {
		return last
	}
	found := v.findSegments(1, marked, eventKey(f.roundCursor))
	if len(found) == 0 && time.Since(f.roundStart) >= f.roundInterval {
		found = v.findSegments(1, marked, eventKey(maxEvent()))
		if last.rows > v.segmentRows/8 {
			found = []*segment{last}
		}
		if len(found) > 0 {
			f.roundStart = time.Now()
		}
	}
	if len(found) == 0 {
		f.roundCursor = id.Event{}
		return nil
	}
	f.roundCursor = found[0].through
	return found[0]
}

// newIndexBuilder returns a builder for the index of s. It merges s with the preceding segment if that segment has
// spare capacity.
func newIndexBuilder(v *readTx, s *segment) *indexBuilder {
	rows := s.rows
	if s.through == maxEvent() { // rows that do not fit stay in the newest segment
		rows = v.segmentRows/8 + 1
	}
	before := v.findSegments(2, "WHERE through < ? ORDER BY through DESC", eventKey(s.through))
	if len(before) > 0 && before[0].rows+rows <= v.segmentRows && before[0].postings < maxPostings*3/4 {
		before = before[1:]
	}
	b := &indexBuilder{limit: s.through}
	if len(before) > 0 {
		b.start = before[0].through
	}
	b.segment = *newSegment(maxEvent(), b.start)
	b.state = indexExact
	return b
}

// readRows adds the next batch of rows to the index, and reports whether the index is complete.
func (b *indexBuilder) readRows(v *readTx) bool {
	var tokens []token
	w := &rowWalker{readTx: v, q: &archival.Query{Everywhere: true, Forward: true}, after: b.through, through: b.limit, budget: v.stepWork}
	began := time.Now()
	w.yield = func() bool { return time.Since(began) > maxStepTime }
	w.visit = func(r *archival.Row) {
		tokens = v.appendTokens(tokens[:0], r)
		for _, t := range tokens {
			b.postingList = append(b.postingList, uint32(t)<<rowBits|uint32(len(b.ids)))
		}
		b.recordRowChange(r, 1, indexExact)
		b.ids, b.through = append(b.ids, r.ID), r.ID
		w.full = int64(len(b.ids)) == v.segmentRows || len(b.postingList) >= maxPostings
	}
	next := w.run()
	if next.IsZero() && b.limit != maxEvent() {
		b.through = b.limit
	}
	return w.full || next.IsZero()
}

// store writes the new segment and its index, replacing the old segments that it covers.
func (b *indexBuilder) store(c *writeTx) {
	var last *segment // the old segment that holds the remaining rows
	rows := int64(0)
	for _, s := range c.findSegments(math.MaxInt, "WHERE through > ? AND through <= ? ORDER BY through", eventKey(b.start), eventKey(b.limit)) {
		if last == nil || b.through.After(last.through) {
			last = c.segmentForUpdate(s.through)
			c.dropIndex(last)
			rows, last.rows = rows+last.rows, 0
		}
	}
	if last != nil && last.through != b.through {
		last.after, last.rows = last.after.Max(b.through), rows-b.rows
		if last.rows < 2*c.segmentRows {
			r := c.queryRow("SELECT min(wall), max(wall) FROM messages WHERE id > ? AND id <= ?", eventKey(last.after), eventKey(last.through))
			last.oldest, last.newest = id.Wall(r.int(0)), id.Wall(r.int(1))
		}
	}
	if b.rows > 0 {
		c.meta.indexes++
		b.index = c.meta.indexes
		b.postings = int64(len(b.postingList))
		c.segments[b.through] = &b.segment
		b.writeParts(c.conn)
	}
}

func (b *indexBuilder) writeParts(c *conn) {
	const bucketPostings = 1024 // small enough that several buckets fit into a page
	write := func(n int, part []byte) {
		at := b.index*maxParts + int64(n)
		c.exec("INSERT INTO postings VALUES (?, ?)", at, appendChecksum(c.seed+uint32(at), part))
	}
	postings := slices.Compact(sortByToken(b.postingList))
	b.bucketBits = uint8(min(bits.Len(uint(len(postings)/bucketPostings)), maxBucketBits))
	var part []byte
	for n := range 1 << b.bucketBits {
		part = part[:0]
		for last := uint32(0); len(postings) > 0 && int(postings[0]>>(32-b.bucketBits)) == n; postings = postings[1:] {
			part, last = binary.AppendUvarint(part, uint64(postings[0]-last)), postings[0]
		}
		write(n, part)
	}
	for n := 0; n*idsPerChunk < len(b.ids); n++ {
		e, last := wire.NewEncoder(nil), id.Index(0)
		for _, at := range b.ids[n*idsPerChunk : min((n+1)*idsPerChunk, len(b.ids))] {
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

func (c *writeTx) dropIndex(s *segment) {
	if s.index != 0 {
		c.exec("DELETE FROM postings WHERE n >= ? AND n < ?", s.index*maxParts, (s.index+1)*maxParts)
	}
	s.index, s.state = 0, indexIncomplete
}

// dropStaleIndexes deletes the indexes that may contain tokens of replaced or purged rows. It returns
// archival.ErrPurging if rows are still waiting to be purged, or if it has left some stale indexes for Work to
// handle.
func (f *file) dropStaleIndexes() error {
	v := &readTx{conn: f.conn, indexer: f.indexer}
	if v.hasPendingPurge() {
		return archival.ErrPurging
	}
	if f.builder != nil && f.builder.state != indexExact {
		f.builder = nil
	}
	marked := v.findSegments(math.MaxInt, "INDEXED BY segments_marked WHERE marked")
	marked = slices.DeleteFunc(marked, func(s *segment) bool { return s.index == 0 })
	if err := f.takeErr(); err != nil || len(marked) == 0 {
		return err
	}
	err := f.update(func(c *writeTx) {
		for _, s := range marked[:min(len(marked), maxIndexDropsPerScrub)] {
			c.dropIndex(c.segmentForUpdate(s.through))
		}
	})
	if err == nil && len(marked) > maxIndexDropsPerScrub {
		return archival.ErrPurging
	}
	return err
}
