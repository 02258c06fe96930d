package memlimit

import (
	"context"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"time"
)

// Each garbage collection visits the whole state and the stacks of all sessions. So a node lets
// more garbage gather than Go does by default, as long as that costs little memory.
const (
	garbageBytes = 256 << 20
	minGarbage   = 100 // percent of the memory in use; Go's default
	maxGarbage   = 400
)

// A calm node does not need that room. If a calmTime has passed without a collection and with few messages, it
// collects and returns memory to the system, unless there is little to gain. A collection would delay the lines of a busy node.
const (
	calmTime     = 10 * time.Second
	calmMessages = 10 // at most, in that time
	calmGarbage  = 20 // percent of the memory in use
	minTrimBytes = 8 << 20
)

// PaceCollector sets the pace of the garbage collector by the memory in use, now and after each
// collection. It does nothing if the operator has set GOGC. A process calls it once.
func PaceCollector() {
	if os.Getenv("GOGC") == "" {
		paceCollector(processLimit(os.DirFS("/")))
	}
}

func paceCollector(limit int64) {
	used := readHeap().used
	debug.SetGCPercent(garbagePercent(used))
	if limit != unlimited && os.Getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(softLimit(limit, int64(used)))
	}
	runtime.AddCleanup(new(*byte), func(struct{}) { paceCollector(limit) }, struct{}{}) // the next collection finds it
}

// TrimWhenIdle looks after each calmTime whether to return memory, until ctx ends. It does nothing if the operator
// has set GOGC. messages returns how many messages the node has applied.
func TrimWhenIdle(ctx context.Context, messages func() int64) {
	if os.Getenv("GOGC") != "" {
		return
	}
	var before activity
	for {
		select {
		case <-time.After(calmTime):
		case <-ctx.Done():
			return
		}
		h := readHeap()
		now := activity{h.collections, messages()}
		if h.worthTrimming(before, now) {
			debug.FreeOSMemory()
		}
		before = now
	}
}

// activity has the counters that show whether a node is calm.
type activity struct {
	collections uint64
	messages    int64
}

// heap holds the runtime's figures of its memory.
type heap struct {
	used        uint64 // bytes that the last collection has visited
	spare       uint64 // bytes that are free and not returned, or were allocated since
	collections uint64
}

func readHeap() heap {
	s := []metrics.Sample{
		{Name: "/gc/heap/live:bytes"}, {Name: "/gc/scan/stack:bytes"}, {Name: "/gc/cycles/total:gc-cycles"},
		{Name: "/memory/classes/heap/objects:bytes"}, {Name: "/memory/classes/heap/free:bytes"},
	}
	metrics.Read(s)
	live, held := s[0].Value.Uint64(), s[3].Value.Uint64()+s[4].Value.Uint64()
	return heap{used: live + s[1].Value.Uint64(), spare: held - min(live, held), collections: s[2].Value.Uint64()}
}

func (h heap) worthTrimming(before, now activity) bool {
	calm := now.collections == before.collections && now.messages-before.messages <= calmMessages
	return calm && h.spare > max(h.used*calmGarbage/100, minTrimBytes)
}

func garbagePercent(used uint64) int {
	return int(min(max(100*garbageBytes/max(used, 1), minGarbage), maxGarbage))
}

// softLimit returns how much memory the runtime may use before it collects, whatever the pace. The
// pace alone is not safe, because it follows a sudden growth one collection late. Half of the limit is
// left for threads and for growth during a collection, unless the state needs it.
func softLimit(limit, used int64) int64 { return max(limit/2, used+used/2) }
