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
	tightGarbage = 10 // percent near a limit of the process; less would take too much CPU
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
	debug.SetGCPercent(min(garbagePercent(used), percentBelow(limit, int64(used))))
	runtime.AddCleanup(new(*byte), func(struct{}) { paceCollector(limit) }, struct{}{}) // the next collection finds it
}

func garbagePercent(used uint64) int {
	return int(min(max(100*garbageBytes/max(used, 1), leastGarbage), mostGarbage))
}

// percentBelow returns the pace at which garbage takes a third of what is left below limit. The rest is
// for what the runtime needs beside the heap, and for growth during a collection.
func percentBelow(limit, used int64) int {
	return int(min(max((limit-used)/3/max(used/100, 1), tightGarbage), mostGarbage))
}
