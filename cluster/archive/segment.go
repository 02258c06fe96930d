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

// state says how well the index of a segment fits its rows. The later ones are worse.
type state uint8

const (
	exact      state = iota
	stale            // it also has tokens that are gone, so it can be used but must not outlast a Scrub
	incomplete       // it lacks tokens, or does not exist
)

// segment is a record of the table segments. An id belongs to the first segment whose through is not before it. The last
// segment reaches to the end, and never has an index.
type segment struct {
	after, through id.Event // its rows are in this range
	oldest, newest id.Wall  // likewise
	rows           int64
	state          state
	index          int64 // the number of its index, or 0
	postings       int64 // in that index, with repeats
	bucketBits     uint8 // the postings are split by this many first bits of their tokens
}

func newSegment(after, through id.Event) *segment {
	return &segment{after: after, through: through, oldest: math.MaxInt64, newest: math.MinInt64, state: incomplete}
}

// Code implements wire.Coded.
func (s *segment) Code(x *wire.Coder) {
	s.after.Code(x)
	s.through.Code(x)
	wire.Int(x, &s.oldest)
	wire.Int(x, &s.newest)
	wire.Int(x, &s.rows)
	wire.Byte(x, &s.state)
	wire.Int(x, &s.index)
	wire.Int(x, &s.postings)
	wire.Byte(x, &s.bucketBits)
}

// note records that a row was added (1), changed (0) or removed (-1).
func (s *segment) note(r *archival.Row, rows int64, to state) {
	s.after = s.after.Min(r.ID.Previous())
	s.oldest = min(s.oldest, r.Wall)
	s.newest = max(s.newest, r.Wall)
	s.rows, s.state = s.rows+rows, max(s.state, to)
}

// backlog returns how many rows of a segment wait for an index. The last segment counts when it is full.
func (x *indexer) backlog(s *segment) int64 {
	if s.state != incomplete || (s.through == end() && s.rows < x.segmentRows) {
		return 0
	}
	return s.rows
}

func writeSegment(c *conn, s *segment) {
	c.exec("REPLACE INTO segments VALUES (?, ?, ?)", key(s.through), s.state != exact && s.through != end(), c.encode(s))
}

func (v *view) findSegments(limit int, where string, args ...any) (found []*segment) {
	for r := range v.each("SELECT through, data FROM segments "+where, args...) {
		s := new(segment)
		if v.decode(r.blob(1), s) && s.through != r.event(0) {
			v.damaged("a segment has the wrong key")
		}
		found = append(found, s)
		if len(found) == limit {
			break
		}
	}
	return found
}

// segmentAt returns the segment that an event belongs to.
func (v *view) segmentAt(at id.Event) *segment {
	found := v.findSegments(1, "WHERE through >= ? ORDER BY through", key(at))
	if len(found) == 0 || at.After(found[0].through) {
		v.damaged("a segment is missing")
		return newSegment(end(), end())
	}
	return found[0]
}

func (v *view) usable(s *segment) bool {
	return s.state != incomplete && v.meta.fold == v.fingerprint()
}

// The parts of an index are records of the table postings. The first maxBuckets are sorted postings, and the others are
// the ids of the rows. Both are stored as differences, in uvarints.
const (
	maxBucketBits = 10
	maxBuckets    = 1 << maxBucketBits
	maxParts      = 2 * maxBuckets
	idsInChunk    = 128
)

// part returns a part of an index. Its checksum includes its number.
func (v *view) part(s *segment, n int) []byte {
	at := s.index*maxParts + int64(n)
	b, ok := unseal(v.seed+uint32(at), v.one("SELECT data FROM postings WHERE n = ?", at).blob(0))
	if !ok {
		v.fail(&badRecords{indexes: []id.Event{s.through}})
	}
	return b
}

// ids returns the ids of idsInChunk rows of an index.
func (v *view) ids(s *segment, chunk int) []id.Event {
	ids := make([]id.Event, 0, idsInChunk)
	var at id.Event
	for d := wire.NewDecoder(v.part(s, maxBuckets+chunk)); d.Left() > 0 && d.Err() == nil; {
		at = id.Event{Index: at.Index + id.Index(d.Uint()), Sub: d.Uint32()}
		ids = append(ids, at)
	}
	return ids
}

// rowSet has a bit for each row of an index.
type rowSet [1 << rowBits / 64]uint64

// add adds the rows that have a token.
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

// candidates returns the numbers of the rows that may meet the clauses, and how many parts it has read. It reorders the
// clauses, so that the next segment begins with the one that excludes most.
func (v *view) candidates(s *segment, clauses []clause) (rows []int, lookups int) {
	const lookupRows = 8 // reading a part is worth as much as excluding this many rows
	slices.SortStableFunc(clauses, func(a, b clause) int { return a.rows - b.rows + lookupRows*(len(a.tokens)-len(b.tokens)) })
	var all rowSet
	for i, left := 0, math.MaxInt; i < len(clauses) && left > len(clauses[i].tokens)/2; i++ {
		var has rowSet
		c := &clauses[i]
		for _, t := range c.tokens {
			has.add(v.part(s, int(t>>(tokenBits-s.bucketBits))), t)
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
