//go:build !unix

package scheduler

import "runtime"

// poller is the fallback for non-Unix systems, where Go does not poll pipes. It yields the processor instead of
// waiting for the network poller.
type poller struct{}

func (*poller) await() { runtime.Gosched() }

func (*poller) close() {}
