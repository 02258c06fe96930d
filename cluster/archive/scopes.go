package archive

import (
	"iter"
	"slices"
	"sync/atomic"

	"moniker/fsm/archival"
	"moniker/fsm/id"
)

// Users can create any number of erasures, so each lookup in this file must read only a few of them.

// erasureIndexes creates the indexes for erasure lookups if they do not exist.
const erasureIndexes = `
CREATE INDEX IF NOT EXISTS erasures_scope ON erasures (place, who, through);
CREATE INDEX IF NOT EXISTS erasures_place_through ON erasures (place, through);
CREATE INDEX IF NOT EXISTS erasures_floor_one ON erasures (one, through) WHERE one IS NOT NULL AND ` + excludeGuestCleanup + `;
CREATE INDEX IF NOT EXISTS erasures_floor_other ON erasures (other, through) WHERE other IS NOT NULL AND ` + excludeGuestCleanup

// excludeGuestCleanup is a SQL condition that filters out the erasures created when a guest's conversations end.
// archival.Query.Watermarks ignores the same erasures. The condition searches the data column, because no other column
// has the name of the place.
const excludeGuestCleanup = "(version != through OR instr(data, CAST('guest:' AS BLOB)) = 0)"

// erasureScope identifies the place and the user that an erasure applies to.
type erasureScope struct {
	place string
	who   id.Identity
}

const filterBits = 15 // log2 of the number of 64-bit words, which makes the filter 256 KiB

// scopeFilter is a Bloom filter of the scopes that have ever had an erasure. It saves two lookups per author when a
// page is read. The writer adds a scope before it commits and never removes one, so the filter is valid for every
// transaction.
type scopeFilter [1 << filterBits]atomic.Uint64

// bits returns the filter word for a scope, and the mask of the scope's three bits in that word.
func (f *scopeFilter) bits(place, who int64) (word *atomic.Uint64, mask uint64) {
	n := (uint64(place)*goldenRatio + uint64(who)) * goldenRatio
	return &f[n>>(64-filterBits)], 1<<(n>>30%64) | 1<<(n>>36%64) | 1<<(n>>42%64)
}

func (f *scopeFilter) add(place, who int64) {
	word, mask := f.bits(place, who)
	word.Or(mask)
}

func (f *scopeFilter) mayContain(s erasureScope) bool {
	word, mask := f.bits(hashName(s.place), hashName(s.who))
	return word.Load()&mask == mask
}

// loadScopes creates any missing erasure indexes and populates the scope filter.
func (f *file) loadScopes() error {
	return f.transact("BEGIN", func() {
		f.exec(erasureIndexes)
		for r := range f.queryRows("SELECT DISTINCT place, who FROM erasures INDEXED BY erasures_scope") {
			f.scopes.add(r.int(0), r.int(1))
		}
	})
}

// findErasures iterates over the matching erasures and their rowids. The where argument is a SQL fragment that must
// start with the name of an index.
func (v *readTx) findErasures(where string, args ...any) iter.Seq2[int64, archival.Erasure] {
	return func(yield func(int64, archival.Erasure) bool) {
		for r := range v.queryRows("SELECT rowid, data FROM erasures INDEXED BY "+where, args...) {
			var e archival.Erasure
			if !v.decode(r.blob(1), &e) || !yield(r.int(0), e) {
				return
			}
		}
	}
}

// These are the scan directions for erasuresInScope.
const (
	ascendingFrom    = "through >= ? ORDER BY through"
	descendingBefore = "through < ? ORDER BY through DESC"
)

// erasuresInScope iterates over the erasures of scope s in the order of their upper bounds. It starts at the given
// event and moves in the given direction.
func (v *readTx) erasuresInScope(s erasureScope, direction string, at id.Event) iter.Seq[archival.Erasure] {
	return func(yield func(archival.Erasure) bool) {
		if !v.scopes.mayContain(s) {
			return
		}
		for _, e := range v.findErasures("erasures_scope WHERE place = ? AND who = ? AND "+direction, hashName(s.place), hashName(s.who), eventKey(at)) {
			if (erasureScope{e.Place, e.Who}) == s && !yield(e) {
				return
			}
		}
	}
}

// lastErasureBefore returns the erasure of scope s whose range ends closest before the given event, or the zero
// value.
func (v *readTx) lastErasureBefore(s erasureScope, at id.Event) archival.Erasure {
	for e := range v.erasuresInScope(s, descendingBefore, at) {
		return e
	}
	return archival.Erasure{}
}

// erasuresNearRange iterates over the erasures of scope s that could cover the id range (after, through]. Each result
// ends at or after the end of that range. Every erasure that covers the whole range is among the results. If no
// erasure covers the whole range, the results include the candidate that starts earliest.
//
// The scan can stop early. Suppose that the range of a stored erasure x contains the range of a stored erasure e.
// Then x is older than e, because a newer x would have replaced e. The range of x therefore ends before e.Version.
func (v *readTx) erasuresNearRange(s erasureScope, after, through id.Event) iter.Seq[archival.Erasure] {
	return func(yield func(archival.Erasure) bool) {
		limit := maxEvent()
		for e := range v.erasuresInScope(s, ascendingFrom, through) {
			if e.Through.After(limit) || !yield(e) {
				return
			}
			if e.After.After(after) {
				limit = limit.Min(e.Version)
			}
		}
	}
}

// erasureStatusRange is a range of ids that the erasures of one scope cover either completely or not at all.
type erasureStatusRange struct {
	after, through id.Event
	erased         bool
}

// findErasureStatusRange returns a range that contains the given id, and whose ids are either all covered or all
// untouched by the erasures of scope s.
func (v *readTx) findErasureStatusRange(s erasureScope, at id.Event) erasureStatusRange {
	through := maxEvent()
	for e := range v.erasuresNearRange(s, at.Previous(), at) {
		if at.After(e.After) {
			return erasureStatusRange{e.After, e.Through, true}
		}
		through = through.Min(e.After)
	}
	return erasureStatusRange{v.lastErasureBefore(s, at).Through, through, false}
}

// erasureCache caches the results of erasure lookups within one transaction.
type erasureCache struct {
	ranges map[erasureScope]erasureStatusRange // the most recently used range of each scope
	byUser map[id.Identity][]archival.Erasure
}

// isErased reports whether an erasure of scope s covers the given id.
func (v *readTx) isErased(s erasureScope, at id.Event) bool {
	if !v.scopes.mayContain(s) {
		return false
	}
	last := v.cached.ranges[s]
	if !at.After(last.after) || at.After(last.through) {
		last = v.findErasureStatusRange(s, at)
		setMapEntry(&v.cached.ranges, s, last)
	}
	return last.erased
}

// userErasures returns the erasures that apply to a user in all places. The list stays short, because each new
// erasure of this kind replaces the earlier ones.
func (v *readTx) userErasures(who id.Identity) []archival.Erasure {
	if !v.scopes.mayContain(erasureScope{who: who}) {
		return nil
	}
	all, known := v.cached.byUser[who]
	if !known {
		all = slices.Collect(v.erasuresInScope(erasureScope{who: who}, ascendingFrom, id.Event{}))
		setMapEntry(&v.cached.byUser, who, all)
	}
	return all
}

// setMapEntry sets (*m)[key] to value, allocating the map if it is nil.
func setMapEntry[K comparable, V any](m *map[K]V, key K, value V) {
	if *m == nil {
		*m = map[K]V{}
	}
	(*m)[key] = value
}
