package app

import (
	"moniker/cmd/moniker/internal/memlimit"
	"moniker/cmd/moniker/internal/stdio"
)

// Streams are the standard streams of the process: In, Out and Err.
type Streams = stdio.Streams

// PaceCollector sets the pace of the garbage collector by the memory in use, now and after each
// collection. It does nothing if the operator has set GOGC. A process calls it once.
func PaceCollector() { memlimit.PaceCollector() }
