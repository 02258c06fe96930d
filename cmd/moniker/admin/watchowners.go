package admin

import (
	"fmt"
	"slices"
	"strings"

	"moniker/fsm"
	"moniker/fsm/lease"
	"moniker/sshfront/text/render"
)

// maxOwnersShown is the most nicknames that a watch without NAMEs lists before its events. They must be copied under
// the same lock as the cursor, and this many take about as long as one group of a large `nick list`.
const maxOwnersShown = 1000

// presentOwners holds the nicknames with which the table of a watch begins.
type presentOwners struct {
	nicks   []nickJSON
	omitted int // the number of nicknames, if there are too many to list
}

// readPresentOwners copies the owned nicknames that have the given keys, or all nicknames if keys is nil.
func readPresentOwners(s *fsm.State, keys map[string]bool) (p presentOwners) {
	var owned []lease.Status
	switch count, _ := s.Lease().Counts(); {
	case keys != nil:
		for key := range keys {
			if n := s.Lease().Nick(key); n.State != lease.Free {
				owned = append(owned, n)
			}
		}
	case count > maxOwnersShown:
		p.omitted = count
	default:
		owned = s.Lease().Nicks()
	}
	for _, n := range owned {
		p.nicks = append(p.nicks, nickToJSON(s, n))
	}
	return p
}

// beginTable writes the header and a row for each present owner.
func (w *watcher) beginTable(p presentOwners) {
	if p.omitted > 0 {
		fmt.Fprintf(w.Stderr, "%s are too many to begin with, so only changes are shown.\n  %s\n", render.Plural(p.omitted, "nickname"), nickListHint)
	}
	slices.SortFunc(p.nicks, compareNicks)
	var out strings.Builder
	out.WriteString(w.layout.header())
	for _, n := range p.nicks {
		out.WriteString(w.layout.row(ownerRow(n)))
	}
	w.write(out.String())
}

// ownerRow returns the row of a present owner. It has no time, so that it cannot be mistaken for an event.
func ownerRow(n nickJSON) watchRow {
	why := n.whyItStays
	if why == "" {
		why = "free in " + formatMillis(*n.Expires)
	}
	return watchRow{
		when: "at start", event: n.State, name: nullString(n.Nick), token: nullString(n.Token), key: nullString(n.Owner),
		node: nullString(strings.Join(n.nodes(), ", ")), details: nullString(why),
	}
}
