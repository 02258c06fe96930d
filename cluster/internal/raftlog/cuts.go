package raftlog

import (
	"errors"
	"io"
	"slices"
	"sync"
	"syscall"
	"time"

	"moniker/cluster/internal/base"
)

const (
	cutsLastAfter = 5 * time.Second // of failures on end
	minCuts       = 8               // more than the connections that a node had open when it ended
)

// cuts finds a link whose connections keep breaking, as at a firewall that resets large packets. The connections
// to a node that has ended break too, but then no new one can be made.
type cuts struct {
	clock base.Clock
	mu    sync.Mutex
	runs  map[messageKey]run
}

// run is a series of broken connections, with no other error and no long pause between them.
type run struct {
	first, last time.Duration
	count       int
}

func newCuts(clock base.Clock) *cuts { return &cuts{clock: clock, runs: map[messageKey]run{}} }

// lasts records a line about a failed message, and reports whether such messages to its node keep being cut off.
func (c *cuts) lasts(l *base.LogLine) bool {
	now, key := c.clock.Mono(), keyOf(l)
	err, _ := valueOf(l, "error").(error)
	c.mu.Lock()
	defer c.mu.Unlock()
	if key.node == nil || !isCut(cause(err)) {
		delete(c.runs, key)
		return false
	}
	r, known := c.runs[key]
	if !known && len(c.runs) >= maxMessages {
		clear(c.runs)
	}
	if !known || now-r.last > repeatAfter {
		r = run{first: now}
	}
	r.last, r.count = now, r.count+1
	c.runs[key] = r
	return r.count >= minCuts && now-r.first >= cutsLastAfter
}

// isCut reports whether err says that an open connection has broken.
func isCut(err error) bool {
	return slices.ContainsFunc([]error{io.EOF, io.ErrUnexpectedEOF, syscall.ECONNRESET, syscall.EPIPE},
		func(cut error) bool { return errors.Is(err, cut) })
}
