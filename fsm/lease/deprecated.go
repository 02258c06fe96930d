package lease

import (
	"moniker/fsm/id"
)

// Weakest returns the identity's least recently active live session, as ordered by WeakestFirst, or false if there is
// none.
//
// Deprecated: Use WeakestFirst.
func (t *Table) Weakest(who id.Identity) (Session, bool) {
	if all := t.WeakestFirst(who); len(all) > 0 {
		return all[0], true
	}
	return Session{}, false
}

// Held reports whether a nickname has a live session and, if so, returns its display form. It is faster than Name.
//
// Deprecated: Use Name.
func (t *Table) Held(key string) (display string, ok bool) {
	r, _ := t.names.Get(key)
	for _, sid := range r.Sessions {
		if t.Live(sid.Incarnation) {
			return r.Display, true
		}
	}
	return "", false
}
