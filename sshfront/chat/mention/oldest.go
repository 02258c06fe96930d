package mention

import (
	"cmp"
	"slices"

	"moniker/fsm/id"
)

// SelectOldest splits the hits, which must be sorted oldest first, into at most n hits to show and the rest. It
// selects the oldest hits of each place, so that the read position can advance past them. It serves the places
// round-robin, so that a busy place does not crowd out the others.
func SelectOldest(all []Hit, n int) (shown, rest []Hit) {
	if len(all) <= n {
		return all, nil
	}
	count, rank := map[string]int{}, map[id.Event]int{}
	for _, h := range all {
		count[h.Place]++
		rank[h.ID] = count[h.Place]
	}
	all = slices.Clone(all)
	slices.SortStableFunc(all, func(a, b Hit) int { return cmp.Compare(rank[a.ID], rank[b.ID]) })
	shown, rest = all[:n:n], all[n:]
	slices.SortFunc(shown, func(a, b Hit) int { return a.ID.Compare(b.ID) })
	return shown, rest
}
