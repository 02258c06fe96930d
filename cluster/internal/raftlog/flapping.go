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
	minFlapDuration = 5 * time.Second // how long connections must keep breaking before a link counts as flapping
	minFlapFailures = 8               // how many connections must break; a node's exit breaks fewer
)

// flapDetector detects a link whose connections keep breaking, for example because a firewall resets them on large
// packets. Connections also break when a node exits, but in that case the next dial fails and ends the streak.
type flapDetector struct {
	clock   base.Clock
	mu      sync.Mutex
	streaks map[messageKey]failureStreak
}

// failureStreak is a sequence of broken connections with no other error and no long pause between them.
type failureStreak struct {
	first, last time.Duration
	count       int
}

func newFlapDetector(clock base.Clock) *flapDetector {
	return &flapDetector{clock: clock, streaks: map[messageKey]failureStreak{}}
}

// isFlapping records a log line about a failed RPC, and reports whether RPCs of that type to the same node keep
// failing with broken connections.
func (d *flapDetector) isFlapping(l *base.LogLine) bool {
	now, key := d.clock.Mono(), messageKeyForLine(l)
	err, _ := argValue(l, "error").(error)
	d.mu.Lock()
	defer d.mu.Unlock()
	if key.node == nil || !isBrokenConnection(unwrapMsgpackError(err)) {
		delete(d.streaks, key)
		return false
	}
	r, known := d.streaks[key]
	if !known && len(d.streaks) >= maxMessages {
		clear(d.streaks)
	}
	if !known || now-r.last > repeatAfter {
		r = failureStreak{first: now}
	}
	r.last, r.count = now, r.count+1
	d.streaks[key] = r
	return r.count >= minFlapFailures && now-r.first >= minFlapDuration
}

// isBrokenConnection reports whether err means that an established connection was closed or reset.
func isBrokenConnection(err error) bool {
	return slices.ContainsFunc([]error{io.EOF, io.ErrUnexpectedEOF, syscall.ECONNRESET, syscall.EPIPE},
		func(cut error) bool { return errors.Is(err, cut) })
}
