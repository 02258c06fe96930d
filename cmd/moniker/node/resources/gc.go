package resources

import (
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"sync/atomic"
	"time"
)

// minTrimBytes is the least spare memory that is worth a forced collection.
const minTrimBytes = 8 << 20

// TuneGC keeps the garbage collector's target percentage adjusted to what the process does, and returns the memory of a
// burst to the OS. It does nothing if GOGC is set. Call it once per process.
func TuneGC() {
	if os.Getenv("GOGC") != "" {
		return
	}
	t := &gcTuner{memoryLimit: unlimited, last: activity{allocated: maxGarbageBytes}} // the start counts as a burst
	if os.Getenv("GOMEMLIMIT") == "" {
		t.memoryLimit = processMemoryLimit(os.DirFS("/"))
	}
	callAfterEachCollection(t.adjustToCollection)
	go func() { // runs for as long as the process
		for range time.Tick(gcWindow) {
			t.endWindow()
		}
	}()
}

// callAfterEachCollection calls f now and after each garbage collection.
func callAfterEachCollection(f func()) {
	f()
	runtime.AddCleanup(new(*byte), callAfterEachCollection, f) // the object is unreachable, so its cleanup runs after the next collection
}

// countConnections is the function of WatchConnections. Like the garbage collector, it belongs to the process.
var countConnections atomic.Pointer[func() int64]

// WatchConnections lets the tuning of TuneGC notice when a crowd logs in. The count function returns the number of open
// connections.
func WatchConnections(count func() int64) { countConnections.Store(&count) }

// gcTuner adjusts the garbage collector after each collection and after each gcWindow.
type gcTuner struct {
	memoryLimit int64

	mu    sync.Mutex
	start processStats // at the start of the current window
	last  activity     // of the previous window
}

// adjustToCollection reacts to a burst before its window has ended, and adjusts the soft memory limit.
func (t *gcTuner) adjustToCollection() {
	t.mu.Lock()
	defer t.mu.Unlock()
	now := readProcessStats()
	t.setPercentLocked(now)
	if t.memoryLimit != unlimited {
		debug.SetMemoryLimit(softMemoryLimit(t.memoryLimit, int64(now.used)))
	}
}

// endWindow begins the next window. If a burst has left memory behind, it returns that memory at once, because the
// runtime would need several collections for that. That costs one collection, and a core while the pages are released.
func (t *gcTuner) endWindow() {
	t.mu.Lock()
	now := readProcessStats()
	t.last = now.since(t.start)
	t.start = now
	percent := t.setPercentLocked(now)
	t.mu.Unlock()
	if now.shouldTrim(percent) {
		debug.FreeOSMemory()
	}
}

// setPercentLocked sets the collector's target percentage, and returns it.
func (t *gcTuner) setPercentLocked(now processStats) uint64 {
	percent := targetGCPercent(now.used, t.last.merge(now.since(t.start)))
	debug.SetGCPercent(int(percent))
	return percent
}

// processStats is one reading of what the tuning depends on.
type processStats struct {
	used        uint64 // bytes of live heap and stacks at the last collection
	spare       uint64 // bytes that are free but not returned to the OS, or were allocated since the last collection
	allocated   uint64 // bytes allocated since the process started
	connections int64
}

func readProcessStats() processStats {
	s := []metrics.Sample{
		{Name: "/gc/heap/live:bytes"}, {Name: "/gc/scan/stack:bytes"}, {Name: "/gc/heap/allocs:bytes"},
		{Name: "/memory/classes/heap/objects:bytes"}, {Name: "/memory/classes/heap/free:bytes"},
	}
	metrics.Read(s)
	live, held := s[0].Value.Uint64(), s[3].Value.Uint64()+s[4].Value.Uint64()
	stats := processStats{used: live + s[1].Value.Uint64(), spare: held - min(live, held), allocated: s[2].Value.Uint64()}
	if count := countConnections.Load(); count != nil {
		stats.connections = (*count)()
	}
	return stats
}

// since returns what the process has done since an earlier reading.
func (s processStats) since(earlier processStats) activity {
	return activity{allocated: s.allocated - earlier.allocated, crowdArrives: isCrowd(earlier.connections, s.connections)}
}

// shouldTrim reports whether the process holds over twice the garbage that the target percentage allows. A steady load
// does not lead to that.
func (s processStats) shouldTrim(percent uint64) bool {
	return s.spare > max(2*s.used*percent/100, minTrimBytes)
}

// softMemoryLimit returns the value for debug.SetMemoryLimit. A soft limit is needed because the GC percentage adapts
// to sudden heap growth only after the next collection. The result is half of the process's memory limit, which
// leaves room for threads and for growth during a collection. For a large heap, it rises to 1.5 times the memory in
// use.
func softMemoryLimit(limit, used int64) int64 { return max(limit/2, used+used/2) }
