package lookup

import (
	"slices"

	"moniker/fsm"
)

// MembersPerLock is the maximum number of users or rooms to visit before releasing the state's lock.
const MembersPerLock = 500

// ViewInChunks calls f for each chunk of a long list, and releases the state's lock between chunks.
func ViewInChunks[T any](view View, all []T, f func(st *fsm.State, chunk []T)) {
	for chunk := range slices.Chunk(all, MembersPerLock) {
		view(func(st *fsm.State) { f(st, chunk) })
	}
}
