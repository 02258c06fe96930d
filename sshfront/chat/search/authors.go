package search

import (
	"slices"

	"moniker/fsm"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/sshfront/chat/lookup"
	"moniker/sshfront/text/match"
	"moniker/sshfront/text/nick"
)

// authorFilter matches messages against the from: filters of a query.
type authorFilter struct {
	owners []id.Identity   // current owners of the nicknames
	folded []string        // folded form of every nickname in the filters
	exact  []nick.Nickname // nicknames that have or had an owner, which match exactly (Jose does not match José)
	loose  []string        // nicknames without a known owner, folded so that they match any spelling
}

func (f Finder) newAuthorFilter(names []nick.Nickname) (a authorFilter) {
	for _, n := range names {
		folded := match.Fold(n.Display)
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

// matches reports whether m was posted by a current owner of one of the nicknames, or under one of the nicknames. An
// empty filter matches every message.
func (a *authorFilter) matches(m *history.Message) bool {
	if len(a.folded) == 0 || slices.Contains(a.owners, m.From) {
		return true
	}
	switch folded := match.Fold(m.Nick); {
	case !slices.Contains(a.folded, folded):
		return false
	case slices.Contains(a.loose, folded):
		return true
	}
	used, _ := nick.Parse(m.Nick)
	return slices.ContainsFunc(a.exact, func(n nick.Nickname) bool { return nick.Alike(n, used) })
}
