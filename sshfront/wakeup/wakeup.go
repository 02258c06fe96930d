// Package wakeup lets a goroutine wait for a signal or a duration.
package wakeup

import (
	"context"
	"time"
)

// Signal wakes one goroutine. Multiple calls of Raise are coalesced into one wake-up.
type Signal chan struct{}

// NewSignal returns a signal that is not raised.
func NewSignal() Signal { return make(Signal, 1) }

// Raise makes the next receive succeed. It does not block.
func (s Signal) Raise() {
	select {
	case s <- struct{}{}:
	default:
	}
}

// Await waits until the signal is raised, for at most d. It reports false if ctx has ended.
func (s Signal) Await(ctx context.Context, d time.Duration) bool {
	select {
	case <-s:
	case <-time.After(d):
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

// Sleep waits for d. It reports false if ctx has ended.
func Sleep(ctx context.Context, d time.Duration) bool { return Signal(nil).Await(ctx, d) }
