package resources

import (
	"context"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"time"
)

// Each garbage collection scans the whole state and the stacks of all sessions. A node therefore collects less often
// than Go does by default, as long as this costs little memory.
const (
	gcHeadroomBytes = 256 << 20
	minGCPercent    = 50 // applies to a large heap, which a snapshot makes even larger while it is verified
	maxGCPercent    = 400
)

// An idle node does not need GC headroom. After an idleInterval with no garbage collection and few messages, the node
// forces a collection and returns memory to the OS, unless little memory would be freed. A busy node never forces a
// collection, because that would delay messages.
const (
	idleInterval    = 10 * time.Second
	maxIdleMessages = 10 // max messages per idleInterval for a node to count as idle
	minTrimPercent  = 20 // minimum spare memory worth returning to the OS, as a percentage of the memory in use
	minTrimBytes    = 8 << 20
)

// TuneGC adjusts the garbage collector's target percentage to the memory in use, immediately and after each
// collection. It does nothing if GOGC is set. Call it once per process.
func TuneGC() {
	if os.Getenv("GOGC") == "" {
		retuneGC(processMemoryLimit(os.DirFS("/")))
	}
}

func retuneGC(limit int64) {
	used := readHeapStats().used
	debug.SetGCPercent(targetGCPercent(used))
	if limit != unlimited && os.Getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(softMemoryLimit(limit, int64(used)))
	}
	runtime.AddCleanup(new(*byte), func(struct{}) { retuneGC(limit) }, struct{}{}) // the object is unreachable, so its cleanup runs after the next collection
}

// TrimWhenIdle returns unused memory to the OS when the node is idle. It checks every idleInterval until ctx is done,
// and does nothing if GOGC is set. The messages function returns how many messages the node has applied.
func TrimWhenIdle(ctx context.Context, messages func() int64) {
	if os.Getenv("GOGC") != "" {
		return
	}
	var before activityCounters
	for {
		select {
		case <-time.After(idleInterval):
		case <-ctx.Done():
			return
		}
		h := readHeapStats()
		now := activityCounters{h.collections, messages()}
		if h.shouldTrim(before, now) {
			debug.FreeOSMemory()
		}
		before = now
	}
}

// activityCounters holds the counters that show whether a node is idle.
type activityCounters struct {
	collections uint64
	messages    int64
}

// heapStats holds memory statistics from the Go runtime.
type heapStats struct {
	used        uint64 // bytes of live heap and stacks at the last collection
	spare       uint64 // bytes that are free but not returned to the OS, or were allocated since the last collection
	collections uint64
}

func readHeapStats() heapStats {
	s := []metrics.Sample{
		{Name: "/gc/heap/live:bytes"}, {Name: "/gc/scan/stack:bytes"}, {Name: "/gc/cycles/total:gc-cycles"},
		{Name: "/memory/classes/heap/objects:bytes"}, {Name: "/memory/classes/heap/free:bytes"},
	}
	metrics.Read(s)
	live, held := s[0].Value.Uint64(), s[3].Value.Uint64()+s[4].Value.Uint64()
	return heapStats{used: live + s[1].Value.Uint64(), spare: held - min(live, held), collections: s[2].Value.Uint64()}
}

func (h heapStats) shouldTrim(before, now activityCounters) bool {
	idle := now.collections == before.collections && now.messages-before.messages <= maxIdleMessages
	return idle && h.spare > max(h.used*minTrimPercent/100, minTrimBytes)
}

func targetGCPercent(used uint64) int {
	return int(min(max(100*gcHeadroomBytes/max(used, 1), minGCPercent), maxGCPercent))
}

// softMemoryLimit returns the value for debug.SetMemoryLimit. A soft limit is needed because the GC percentage adapts
// to sudden heap growth only after the next collection. The result is half of the process's memory limit, which
// leaves room for threads and for growth during a collection. For a large heap, it rises to 1.5 times the memory in
// use.
func softMemoryLimit(limit, used int64) int64 { return max(limit/2, used+used/2) }
