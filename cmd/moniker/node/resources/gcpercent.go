package resources

import "time"

// A collection takes time in proportion to the memory in use, and delays the messages of that moment. The garbage that
// may accumulate, as a percentage of that memory, is therefore proportional to the allocation rate. Between the limits
// below, the process then spends the same small share of its time in collections.
const (
	gcWindow      = 2 * time.Second // the allocation rate is measured over this time
	percentPerMiB = 10              // for each whole MiB that is allocated in a window

	minGCPercent     = 100 // with less, collections delay more than one message in 100 in a large room
	maxGCPercent     = 400
	maxGarbageBytes  = 256 << 20 // limits the percentage of a large heap
	largeHeapPercent = 50        // applies even if it exceeds maxGarbageBytes

	// crowdGCPercent applies while a crowd logs in. Go never moves objects, so the connections' objects would otherwise
	// be scattered over the pages of the logins' garbage, and keep those pages for as long as the users stay.
	crowdGCPercent = 50
)

// activity is what the process has done in one gcWindow.
type activity struct {
	allocated    uint64 // bytes
	crowdArrives bool
}

// merge returns the higher activity of two windows.
func (a activity) merge(b activity) activity {
	return activity{allocated: max(a.allocated, b.allocated), crowdArrives: a.crowdArrives || b.crowdArrives}
}

// isCrowd reports whether the number of connections has grown by more than it varies on a busy node.
func isCrowd(before, after int64) bool { return after > before+before/32+16 }

// targetGCPercent returns the garbage collector's target percentage for a process that has the given bytes in use.
func targetGCPercent(used uint64, a activity) uint64 {
	highest := min(max(100*maxGarbageBytes/max(used, 1), largeHeapPercent), maxGCPercent)
	if a.crowdArrives {
		highest = crowdGCPercent
	}
	return min(max(a.allocated>>20*percentPerMiB, minGCPercent), highest)
}
