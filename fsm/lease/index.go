package lease

import (
	"cmp"
	"slices"

	"moniker/fsm/id"
	"moniker/fsm/scan"
	"moniker/fsm/table"
)

// index holds lookup structures derived from the rows. It is not stored in snapshots, so a restore recreates it.
type index struct {
	bySkeleton            map[string][]string          // skeleton -> nickname keys, in byte order
	namesByOwner          map[id.Identity][]string     // nickname keys, in byte order
	sessionsByIdentity    map[id.Identity][]id.Session // sorted by session ID
	sessionsByIncarnation map[id.Incarnation]map[uint64]struct{}
	guests                map[id.Session]struct{} // sessions of guests
	ended                 []endedIncarnation      // ended incarnations awaiting cleanup, sorted by end time
	expiries              expiryQueue             // nicknames without sessions, by expiry of their grace period or reservation
}

type expiryQueue table.Ordered[string, id.Time]

// endedIncarnation is an incarnation that awaits cleanup. Its queue holds the sorted numbers of the sessions that may
// still need to be removed.
type endedIncarnation struct {
	at    id.Time
	inc   id.Incarnation
	queue []uint64
}

func newIndex() index {
	return index{
		bySkeleton:            map[string][]string{},
		namesByOwner:          map[id.Identity][]string{},
		sessionsByIdentity:    map[id.Identity][]id.Session{},
		sessionsByIncarnation: map[id.Incarnation]map[uint64]struct{}{},
		guests:                map[id.Session]struct{}{},
		expiries:              new(table.NewQueue(cmp.Compare[id.Time], cmp.Compare[string])),
	}
}

// rebuildIndex fills the index of a restored table. The expiry queue is filled while the rows are decoded.
func (t *Table) rebuildIndex() {
	t.ix.bySkeleton = make(map[string][]string, t.names.Len())
	for s := range scan.All(t.sessions.Shard) {
		t.ix.addSession(s)
	}
	for r := range scan.All(t.names.Shard) {
		t.ix.addName(r.Ownership)
	}
	for _, i := range t.incarnations.Sorted() {
		if i.Ended {
			t.ix.addEndedIncarnation(i)
		}
	}
}

func (x *index) addSession(s Session) {
	x.sessionsByIdentity[s.Identity] = insertSorted(x.sessionsByIdentity[s.Identity], s.ID, id.Session.Compare)
	c := x.sessionsByIncarnation[s.ID.Incarnation]
	if c == nil {
		c = map[uint64]struct{}{}
		x.sessionsByIncarnation[s.ID.Incarnation] = c
	}
	c[s.ID.Number] = struct{}{}
	if s.Identity.Guest() {
		x.guests[s.ID] = struct{}{}
	}
}

func (x *index) removeSession(s Session) {
	if rest := removeSorted(x.sessionsByIdentity[s.Identity], s.ID, id.Session.Compare); len(rest) > 0 {
		x.sessionsByIdentity[s.Identity] = rest
	} else {
		delete(x.sessionsByIdentity, s.Identity)
	}
	delete(x.guests, s.ID)
	delete(x.sessionsByIncarnation[s.ID.Incarnation], s.ID.Number)
	if len(x.sessionsByIncarnation[s.ID.Incarnation]) == 0 {
		delete(x.sessionsByIncarnation, s.ID.Incarnation)
	}
}

// guestSessions returns the sorted guest sessions of an incarnation.
func (x *index) guestSessions(inc id.Incarnation) (all []id.Session) {
	for s := range x.guests {
		if s.Incarnation == inc {
			all = append(all, s)
		}
	}
	slices.SortFunc(all, id.Session.Compare)
	return all
}

func (x *index) addName(n Ownership) {
	x.namesByOwner[n.Owner] = insertSorted(x.namesByOwner[n.Owner], n.Nick.Key, cmp.Compare[string])
	for _, sk := range n.Skeletons {
		x.bySkeleton[sk] = insertSorted(x.bySkeleton[sk], n.Nick.Key, cmp.Compare[string])
	}
}

func (x *index) removeName(n Ownership) {
	if rest := removeSorted(x.namesByOwner[n.Owner], n.Nick.Key, cmp.Compare[string]); len(rest) > 0 {
		x.namesByOwner[n.Owner] = rest
	} else {
		delete(x.namesByOwner, n.Owner)
	}
	for _, sk := range n.Skeletons {
		if rest := removeSorted(x.bySkeleton[sk], n.Nick.Key, cmp.Compare[string]); len(rest) > 0 {
			x.bySkeleton[sk] = rest
		} else {
			delete(x.bySkeleton, sk)
		}
	}
}

func (x *index) addEndedIncarnation(i Incarnation) {
	e := endedIncarnation{at: i.EndedAt, inc: i.ID}
	for n := range x.sessionsByIncarnation[i.ID] {
		e.queue = append(e.queue, n)
	}
	slices.Sort(e.queue)
	x.ended = insertSorted(x.ended, e, func(a, b endedIncarnation) int {
		return cmp.Or(cmp.Compare(a.at, b.at), cmp.Compare(a.inc, b.inc))
	})
}

// insertSorted returns the sorted list with v added, unless v is already present. It does not modify the original
// list, because readers may still hold it.
func insertSorted[T any](list []T, v T, compare func(a, b T) int) []T {
	at, found := slices.BinarySearchFunc(list, v, compare)
	if found {
		return list
	}
	out := make([]T, 0, len(list)+1)
	return append(append(append(out, list[:at]...), v), list[at:]...)
}

// removeSorted returns a sorted list without v. It does not modify the list.
func removeSorted[T any](list []T, v T, compare func(a, b T) int) []T {
	at, found := slices.BinarySearchFunc(list, v, compare)
	if !found {
		return list
	}
	out := make([]T, 0, len(list)-1)
	return append(append(out, list[:at]...), list[at+1:]...)
}

// updateExpiry schedules the expiry of a nickname's grace period or reservation. It cancels the expiry if the
// nickname has sessions or is a reserved team nickname.
func (x *index) updateExpiry(n Ownership) {
	if len(n.Sessions) > 0 || (n.Team && n.ReservedUntil > 0) {
		x.expiries.Delete(n.Nick.Key)
	} else {
		x.expiries.Set(n.Nick.Key, n.expiresAt())
	}
}
