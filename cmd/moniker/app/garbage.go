package app

import (
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
)

// Each garbage collection visits the whole state and the stacks of all sessions. So a node lets
// more garbage gather than Go does by default, as long as that costs little memory.
const (
	garbageBytes = 256 << 20
	minGarbage   = 100 // percent of the memory in use; Go's default
	maxGarbage   = 400
)

// PaceCollector sets the pace of the garbage collector by the memory in use, now and after each
// collection. It does nothing if the operator has set GOGC. A process calls it once.
func PaceCollector() {
	if os.Getenv("GOGC") == "" {
		paceCollector(processLimit(os.DirFS("/")))
	}
}

func paceCollector(limit int64) {
	samples := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/scan/stack:bytes"}}
	metrics.Read(samples)
	used := samples[0].Value.Uint64() + samples[1].Value.Uint64()
	debug.SetGCPercent(garbagePercent(used))
	if limit != unlimited && os.Getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(softLimit(limit, int64(used)))
	}
	runtime.AddCleanup(new(*byte), func(struct{}) { paceCollector(limit) }, struct{}{}) // the next collection finds it
}

func garbagePercent(used uint64) int {
	return int(min(max(100*garbageBytes/max(used, 1), minGarbage), maxGarbage))
}

// softLimit returns how much memory the runtime may use before it collects, whatever the pace. The
// pace alone is not safe, because it follows a sudden growth one collection late. Half of the limit is
// left for threads and for growth during a collection, unless the state needs it.
func softLimit(limit, used int64) int64 { return max(limit/2, used+used/2) }
