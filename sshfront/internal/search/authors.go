package search

import (
	"slices"

	"moniker/fsm"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/sshfront/internal/lookup"
	"moniker/sshfront/nick"
	"moniker/sshfront/render"
)

// authors are the users that the from: filters of a query stand for.
type authors struct {
	owners []id.Identity // who have the names now
	folded []string      // all names
	exact  []nick.Name   // names that a user has or had, so that Jose does not stand for José
	loose  []string      // the other names, folded, which stand for any spelling
}

func (f Finder) authors(names []nick.Name) (a authors) {
	for _, n := range names {
		folded := render.Fold(n.Display)
		a.folded = append(a.folded, folded)
		f.View(func(st *fsm.State) {
			has, owned := lookup.Owner(st, lease.Nick(n))
			if n.Key == "me" && has.Key != n.Key {
				has.Owner, owned = f.Who, true
			}
			if owned {
				a.owners = append(a.owners, has.Owner)
			}
			if _, had := lookup.LastOwner(st, n.Key); owned || had {
				a.exact = append(a.exact, n)
			} else {
				a.loose = append(a.loose, folded)
			}
		})
	}
	return a
}

// wrote reports whether a message is from an owner of the names, or was written under one of them. Without names,
// every message is.
func (a *authors) wrote(m *history.Message) bool {
	if len(a.folded) == 0 || slices.Contains(a.owners, m.From) {
		return true
	}
	switch folded := render.Fold(m.Nick); {
	case !slices.Contains(a.folded, folded):
		return false
	case slices.Contains(a.loose, folded):
		return true
	}
	used, _ := nick.Parse(m.Nick)
	return slices.ContainsFunc(a.exact, func(n nick.Name) bool { return nick.Alike(n, used) })
}
