package lease

import (
	"cmp"
	"slices"

	"moniker/fsm/id"
	"moniker/fsm/table"
)

// index holds what follows from the rows. It is not in snapshots; rebuild restores it.
type index struct {
	bySkeleton map[string][]string          // skeleton -> keys of names, in byte order
	namesOf    map[id.Identity][]string     // keys of names, in byte order
	sessionsOf map[id.Identity][]id.Session // in order
	sessionsOn map[id.Incarnation]map[uint64]struct{}
	guests     map[id.Session]struct{} // sessions of guests
	ended      []ending                // ended incarnations to clean up, in the order of their end
	graces     graceQueue              // names without sessions, and when their state ends
}

type graceQueue table.Ordered[string, id.Time]

// ending is an ended incarnation with the sessions that may be left, in order.
type ending struct {
	at    id.Time
	inc   id.Incarnation
	queue []uint64
}

func newIndex() index {
	return index{
		bySkeleton: map[string][]string{},
		namesOf:    map[id.Identity][]string{},
		sessionsOf: map[id.Identity][]id.Session{},
		sessionsOn: map[id.Incarnation]map[uint64]struct{}{},
		guests:     map[id.Session]struct{}{},
		graces:     new(table.NewQueue(cmp.Compare[id.Time], cmp.Compare[string])),
	}
}

// rebuild makes the index from the rows.
func (t *Table) rebuild() {
	t.ix = newIndex()
	for _, s := range t.sessions.Sorted() {
		t.ix.addSession(s)
	}
	for _, r := range t.names.Sorted() {
		t.ix.addName(r.Name)
		t.ix.noteGrace(r.Name)
	}
	for _, i := range t.incarnations.Sorted() {
		if i.Ended {
			t.ix.addEnding(i)
		}
	}
}

func (x *index) addSession(s Session) {
	x.sessionsOf[s.Identity] = insert(x.sessionsOf[s.Identity], s.ID, id.Session.Compare)
	c := x.sessionsOn[s.ID.Incarnation]
	if c == nil {
		c = map[uint64]struct{}{}
		x.sessionsOn[s.ID.Incarnation] = c
	}
	c[s.ID.Number] = struct{}{}
	if s.Identity.Guest() {
		x.guests[s.ID] = struct{}{}
	}
}

func (x *index) removeSession(s Session) {
	if rest := remove(x.sessionsOf[s.Identity], s.ID, id.Session.Compare); len(rest) > 0 {
		x.sessionsOf[s.Identity] = rest
	} else {
		delete(x.sessionsOf, s.Identity)
	}
	delete(x.guests, s.ID)
	delete(x.sessionsOn[s.ID.Incarnation], s.ID.Number)
	if len(x.sessionsOn[s.ID.Incarnation]) == 0 {
		delete(x.sessionsOn, s.ID.Incarnation)
	}
}

// guestsAt returns the sessions of guests that inc carries, in order.
func (x *index) guestsAt(inc id.Incarnation) (all []id.Session) {
	for s := range x.guests {
		if s.Incarnation == inc {
			all = append(all, s)
		}
	}
	slices.SortFunc(all, id.Session.Compare)
	return all
}

func (x *index) addName(n Name) {
	x.namesOf[n.Owner] = insert(x.namesOf[n.Owner], n.Nick.Key, cmp.Compare[string])
	for _, sk := range n.Skeletons {
		x.bySkeleton[sk] = insert(x.bySkeleton[sk], n.Nick.Key, cmp.Compare[string])
	}
}

func (x *index) removeName(n Name) {
	if rest := remove(x.namesOf[n.Owner], n.Nick.Key, cmp.Compare[string]); len(rest) > 0 {
		x.namesOf[n.Owner] = rest
	} else {
		delete(x.namesOf, n.Owner)
	}
	for _, sk := range n.Skeletons {
		if rest := remove(x.bySkeleton[sk], n.Nick.Key, cmp.Compare[string]); len(rest) > 0 {
			x.bySkeleton[sk] = rest
		} else {
			delete(x.bySkeleton, sk)
		}
	}
}

func (x *index) addEnding(i Incarnation) {
	e := ending{at: i.EndedAt, inc: i.ID}
	for n := range x.sessionsOn[i.ID] {
		e.queue = append(e.queue, n)
	}
	slices.Sort(e.queue)
	x.ended = insert(x.ended, e, func(a, b ending) int {
		return cmp.Or(cmp.Compare(a.at, b.at), cmp.Compare(a.inc, b.inc))
	})
}

// insert returns a sorted list with v, once. It does not modify the list, because readers
// may hold it.
func insert[T any](list []T, v T, compare func(a, b T) int) []T {
	at, found := slices.BinarySearchFunc(list, v, compare)
	if found {
		return list
	}
	out := make([]T, 0, len(list)+1)
	return append(append(append(out, list[:at]...), v), list[at:]...)
}

// remove returns a sorted list without v. It does not modify the list.
func remove[T any](list []T, v T, compare func(a, b T) int) []T {
	at, found := slices.BinarySearchFunc(list, v, compare)
	if !found {
		return list
	}
	out := make([]T, 0, len(list)-1)
	return append(append(out, list[:at]...), list[at+1:]...)
}

// noteGrace keeps the queue of names whose grace or reservation will end.
func (x *index) noteGrace(n Name) {
	if len(n.Sessions) > 0 || (n.Team && n.ReservedUntil > 0) {
		x.graces.Delete(n.Nick.Key)
	} else {
		x.graces.Set(n.Nick.Key, n.ends())
	}
}
