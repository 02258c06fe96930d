package mention

import (
	"cmp"
	"slices"

	"moniker/fsm/id"
)

// Oldest splits hits, which are oldest first, into at most n that are shown and the rest. Each place gives its oldest, so
// that its read position can follow. The places take turns, so that a busy one does not push out the others.
func Oldest(all []Hit, n int) (shown, rest []Hit) {
	if len(all) <= n {
		return all, nil
	}
	count, turn := map[string]int{}, map[id.Event]int{}
	for _, h := range all {
		count[h.Place]++
		turn[h.ID] = count[h.Place]
	}
	all = slices.Clone(all)
	slices.SortStableFunc(all, func(a, b Hit) int { return cmp.Compare(turn[a.ID], turn[b.ID]) })
	shown, rest = all[:n:n], all[n:]
	slices.SortFunc(shown, func(a, b Hit) int { return a.ID.Compare(b.ID) })
	return shown, rest
}
