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
	leastGarbage = 100 // percent of the memory in use; Go's default
	mostGarbage  = 400
)

// PaceCollector sets the pace of the garbage collector by the memory in use, now and after each
// collection. It does nothing if the operator has set GOGC. A process calls it once.
func PaceCollector() {
	if os.Getenv("GOGC") != "" {
		return
	}
	used := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/scan/stack:bytes"}}
	metrics.Read(used)
	debug.SetGCPercent(garbagePercent(used[0].Value.Uint64() + used[1].Value.Uint64()))
	runtime.AddCleanup(new(*byte), func(struct{}) { PaceCollector() }, struct{}{}) // the next collection finds it
}

func garbagePercent(used uint64) int {
	return int(min(max(100*garbageBytes/max(used, 1), leastGarbage), mostGarbage))
}
