package archive

import (
	"encoding/binary"
	"math"
	"math/bits"
	"slices"

	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/fsm/wire"
)

// indexState describes how well a segment's index matches its rows. Higher values are worse.
type indexState uint8

const (
	indexExact      indexState = iota
	indexStale                 // the index has obsolete tokens; it is usable, but scrubbing must delete it
	indexIncomplete            // the index is missing tokens or does not exist
)

// segment is a record of the segments table. An id belongs to the first segment whose upper bound is at or after the
// id. The last segment is unbounded and never has an index.
type segment struct {
	after, through id.Event // range of the rows' ids
	oldest, newest id.Wall  // range of the rows' timestamps
	rows           int64
	state          indexState
	index          int64 // serial number of the segment's search index, or 0 if it has none
	postings       int64 // number of postings in the index, including duplicates
	bucketBits     uint8 // number of leading token bits that select a posting's bucket
}

func newSegment(after, through id.Event) *segment {
	return &segment{after: after, through: through, oldest: math.MaxInt64, newest: math.MinInt64, state: indexIncomplete}
}

// Serialize implements wire.Serializable.
func (s *segment) Serialize(x *wire.Coder) {
	s.after.Serialize(x)
	s.through.Serialize(x)
	wire.Int(x, &s.oldest)
	wire.Int(x, &s.newest)
	wire.Int(x, &s.rows)
	wire.Byte(x, &s.state)
	wire.Int(x, &s.index)
	wire.Int(x, &s.postings)
	wire.Byte(x, &s.bucketBits)
}

// recordRowChange updates the segment after r was added (delta 1), changed (0) or removed (-1). The index state
// becomes newState unless it is already worse.
func (s *segment) recordRowChange(r *archival.Row, delta int64, newState indexState) {
	s.after = s.after.Min(r.ID.Previous())
	s.oldest = min(s.oldest, r.Wall)
	s.newest = max(s.newest, r.Wall)
	s.rows, s.state = s.rows+delta, max(s.state, newState)
}

// unindexedRows returns how many rows of s are waiting to be indexed. The last segment counts only once it is full.
func (x *indexer) unindexedRows(s *segment) int64 {
	if s.state != indexIncomplete || (s.through == maxEvent() && s.rows < x.segmentRows) {
		return 0
	}
	return s.rows
}

func writeSegment(c *conn, s *segment) {
	c.exec("REPLACE INTO segments VALUES (?, ?, ?)", eventKey(s.through), s.state != indexExact && s.through != maxEvent(), c.encode(s))
}

func (v *readTx) findSegments(limit int, where string, args ...any) (found []*segment) {
	for r := range v.queryRows("SELECT through, data FROM segments "+where, args...) {
		s := new(segment)
		if v.decode(r.blob(1), s) && s.through != r.event(0) {
			v.setDamageError("a segment has the wrong key")
		}
		found = append(found, s)
		if len(found) == limit {
			break
		}
	}
	return found
}

// segmentAt returns the segment that an event belongs to.
func (v *readTx) segmentAt(at id.Event) *segment {
	found := v.findSegments(1, "WHERE through >= ? ORDER BY through", eventKey(at))
	if len(found) == 0 || at.After(found[0].through) {
		v.setDamageError("a segment is missing")
		return newSegment(maxEvent(), maxEvent())
	}
	return found[0]
}

func (v *readTx) hasUsableIndex(s *segment) bool {
	return s.state != indexIncomplete && v.meta.tokenFingerprint == v.fingerprint()
}

// An index is stored as numbered parts in the postings table. The first maxBuckets parts hold sorted postings, and
// the rest hold row ids. Both are delta-encoded as uvarints.
const (
	maxBucketBits = 10
	maxBuckets    = 1 << maxBucketBits
	maxParts      = 2 * maxBuckets
	idsPerChunk   = 128
)

// readIndexPart returns part n of the index of s. The checksum that it verifies also covers the part's number.
func (v *readTx) readIndexPart(s *segment, n int) []byte {
	at := s.index*maxParts + int64(n)
	b, ok := stripChecksum(v.seed+uint32(at), v.queryRow("SELECT data FROM postings WHERE n = ?", at).blob(0))
	if !ok {
		v.fail(&corruptRecordsError{indexes: []id.Event{s.through}})
	}
	return b
}

// readIDChunk returns one chunk of up to idsPerChunk row ids from the index of s.
func (v *readTx) readIDChunk(s *segment, chunk int) []id.Event {
	ids := make([]id.Event, 0, idsPerChunk)
	var at id.Event
	for d := wire.NewDecoder(v.readIndexPart(s, maxBuckets+chunk)); d.Left() > 0 && d.Err() == nil; {
		at = id.Event{Index: at.Index + id.Index(d.Uint()), Sub: d.Uint32()}
		ids = append(ids, at)
	}
	return ids
}

// rowSet has a bit for each row of an index.
type rowSet [1 << rowBits / 64]uint64

// add adds the rows that bucket lists for token t.
func (rs *rowSet) add(bucket []byte, t token) {
	for posting := uint64(0); len(bucket) > 0; {
		step, n := uint64(bucket[0]), 1
		if step >= 0x80 {
			step, n = binary.Uvarint(bucket)
			if n <= 0 {
				return
			}
		}
		posting, bucket = posting+step, bucket[n:]
		if of := token(posting >> rowBits); of > t {
			return
		} else if row := posting % (1 << rowBits); of == t {
			rs[row/64] |= 1 << (row % 64)
		}
	}
}

// findCandidateRows returns the numbers of the rows in s that may satisfy all clauses, and the number of index parts
// read. It reorders clauses so that the search of the next segment starts with the most selective clause.
func (v *readTx) findCandidateRows(s *segment, clauses []clause) (rows []int, lookups int) {
	const lookupRows = 8 // reading an index part costs about as much as examining this many rows
	slices.SortStableFunc(clauses, func(a, b clause) int { return a.rows - b.rows + lookupRows*(len(a.tokens)-len(b.tokens)) })
	var all rowSet
	for i, left := 0, math.MaxInt; i < len(clauses) && left > len(clauses[i].tokens)/2; i++ {
		var has rowSet
		c := &clauses[i]
		for _, t := range c.tokens {
			has.add(v.readIndexPart(s, int(t>>(tokenBits-s.bucketBits))), t)
		}
		lookups = lookups + len(c.tokens)
		left = 0
		c.rows = 0
		if i == 0 {
			all = has
		}
		for j, word := range has {
			all[j] &= word
			c.rows, left = c.rows+bits.OnesCount64(word), left+bits.OnesCount64(all[j])
		}
	}
	for j, word := range all {
		for ; word != 0; word &= word - 1 {
			rows = append(rows, j*64+bits.TrailingZeros64(word))
		}
	}
	return rows, lookups
}
