//go:build !unix

package scheduler

import "runtime"

// poller only yields, because Go does not poll pipes on these systems.
type poller struct{}

func (*poller) await() { runtime.Gosched() }

func (*poller) close() {}
