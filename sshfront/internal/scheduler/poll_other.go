//go:build !unix

package scheduler

import "runtime"

// poller only yields the processor, because Go does not poll pipes on non-Unix systems.
type poller struct{}

func (*poller) await() { runtime.Gosched() }

func (*poller) close() {}
