package archive

import (
	"iter"
	"slices"
	"sync/atomic"

	"moniker/fsm/archival"
	"moniker/fsm/id"
)

// Users decide how many erasures there are, so each lookup in this file reads only a few of them.

// erasureIndexes are added to a file that lacks them. SQLite also maintains them for a release that does not use them.
const erasureIndexes = `
CREATE INDEX IF NOT EXISTS erasures_scope ON erasures (place, who, through);
CREATE INDEX IF NOT EXISTS erasures_place_through ON erasures (place, through);
CREATE INDEX IF NOT EXISTS erasures_floor_one ON erasures (one, through) WHERE one IS NOT NULL AND ` + notEndOfGuest + `;
CREATE INDEX IF NOT EXISTS erasures_floor_other ON erasures (other, through) WHERE other IS NOT NULL AND ` + notEndOfGuest

// notEndOfGuest leaves out the erasures that end the conversations of guests, as archival.Query.Floors does. Only the
// column data has the name of the place.
const notEndOfGuest = "(version != through OR instr(data, CAST('guest:' AS BLOB)) = 0)"

// scope is the Place and Who of erasures.
type scope struct {
	place string
	who   id.Identity
}

const filterBits = 15 // of the number of a word, so the filter has 256 KiB

// scopeFilter is a Bloom filter of the scopes that have had erasures. It saves a page two lookups for each author. The
// writer adds a scope before it commits and never removes one, so the filter is valid for every transaction.
type scopeFilter [1 << filterBits]atomic.Uint64

// bits returns the three bits of a scope, which are in one word.
func (f *scopeFilter) bits(place, who int64) (word *atomic.Uint64, mask uint64) {
	n := (uint64(place)*golden + uint64(who)) * golden
	return &f[n>>(64-filterBits)], 1<<(n>>30%64) | 1<<(n>>36%64) | 1<<(n>>42%64)
}

func (f *scopeFilter) add(place, who int64) {
	word, mask := f.bits(place, who)
	word.Or(mask)
}

func (f *scopeFilter) mayHave(s scope) bool {
	word, mask := f.bits(hash(s.place), hash(s.who))
	return word.Load()&mask == mask
}

// loadScopes prepares a file for the lookups of erasures.
func (f *file) loadScopes() error {
	return f.transact("BEGIN", func() {
		f.exec(erasureIndexes)
		for r := range f.each("SELECT DISTINCT place, who FROM erasures INDEXED BY erasures_scope") {
			f.scopes.add(r.int(0), r.int(1))
		}
	})
}

// findErasures returns erasures with the numbers of their records. where begins with the name of an index.
func (v *view) findErasures(where string, args ...any) iter.Seq2[int64, archival.Erasure] {
	return func(yield func(int64, archival.Erasure) bool) {
		for r := range v.each("SELECT rowid, data FROM erasures INDEXED BY "+where, args...) {
			var e archival.Erasure
			if !v.decode(r.blob(1), &e) || !yield(r.int(0), e) {
				return
			}
		}
	}
}

// The directions of inScope.
const (
	upFrom = "through >= ? ORDER BY through"
	below  = "through < ? ORDER BY through DESC"
)

// inScope returns the erasures of a scope in the order of Through, beginning at an event.
func (v *view) inScope(s scope, direction string, at id.Event) iter.Seq[archival.Erasure] {
	return func(yield func(archival.Erasure) bool) {
		if !v.scopes.mayHave(s) {
			return
		}
		for _, e := range v.findErasures("erasures_scope WHERE place = ? AND who = ? AND "+direction, hash(s.place), hash(s.who), key(at)) {
			if (scope{e.Place, e.Who}) == s && !yield(e) {
				return
			}
		}
	}
}

// lastBelow returns the erasure of a scope that ends last before an event, or the zero value.
func (v *view) lastBelow(s scope, at id.Event) archival.Erasure {
	for e := range v.inScope(s, below, at) {
		return e
	}
	return archival.Erasure{}
}

// around returns erasures of a scope that end at through or later. They include all that begin at after or earlier, and
// else the one that begins first.
//
// No stored erasure includes another. So if one has a range that contains the range of e, it has a smaller version than
// e, and it ends before the version of e. That ends the scan.
func (v *view) around(s scope, after, through id.Event) iter.Seq[archival.Erasure] {
	return func(yield func(archival.Erasure) bool) {
		limit := end()
		for e := range v.inScope(s, upFrom, through) {
			if e.Through.After(limit) || !yield(e) {
				return
			}
			if e.After.After(after) {
				limit = limit.Min(e.Version)
			}
		}
	}
}

// stretch is a range of ids, of which the erasures of a scope cover all or none.
type stretch struct {
	after, through id.Event
	erased         bool
}

// stretchAt returns a stretch that contains an id.
func (v *view) stretchAt(s scope, at id.Event) stretch {
	through := end()
	for e := range v.around(s, at.Previous(), at) {
		if at.After(e.After) {
			return stretch{e.After, e.Through, true}
		}
		through = through.Min(e.After)
	}
	return stretch{v.lastBelow(s, at).Through, through, false}
}

// lookups caches what a transaction has read of the erasures.
type lookups struct {
	stretches map[scope]stretch // the last one of each scope
	persons   map[id.Identity][]archival.Erasure
}

// covers reports whether an id is in the range of an erasure of a scope.
func (v *view) covers(s scope, at id.Event) bool {
	if !v.scopes.mayHave(s) {
		return false
	}
	last := v.cached.stretches[s]
	if !at.After(last.after) || at.After(last.through) {
		last = v.stretchAt(s, at)
		put(&v.cached.stretches, s, last)
	}
	return last.erased
}

// ofPerson returns the erasures of a person in all places. Each includes the earlier ones, so they do not pile up.
func (v *view) ofPerson(who id.Identity) []archival.Erasure {
	if !v.scopes.mayHave(scope{who: who}) {
		return nil
	}
	all, known := v.cached.persons[who]
	if !known {
		all = slices.Collect(v.inScope(scope{who: who}, upFrom, id.Event{}))
		put(&v.cached.persons, who, all)
	}
	return all
}

// put sets a key of a map, which may be nil.
func put[K comparable, V any](m *map[K]V, key K, value V) {
	if *m == nil {
		*m = map[K]V{}
	}
	(*m)[key] = value
}
