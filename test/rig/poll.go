package rig

import (
	"context"
	"testing"
	"time"
)

const (
	minPause = 20 * time.Millisecond
	maxPause = 250 * time.Millisecond
)

// Eventually polls like Holds, and ends the test if ok has not returned true in time.
func Eventually(t testing.TB, within time.Duration, what string, ok func() bool) {
	t.Helper()
	if !Holds(within, ok) {
		t.Fatalf("not within %s: %s", within, what)
	}
}

// Holds calls ok until it returns true, and reports whether it did in time. The last call begins
// after the deadline, so that a caller that got no CPU time does not fail for that reason.
//
// Holds pauses three times as long as a call took. A call that starts a process would otherwise
// take the CPU from the processes that the test waits for.
func Holds(within time.Duration, ok func() bool) bool {
	for deadline := time.Now().Add(within); ; {
		began := time.Now()
		if holds := ok(); holds || began.After(deadline) {
			return holds
		}
		<-time.After(min(max(3*time.Since(began), minPause), maxPause, time.Until(deadline)+time.Millisecond))
	}
}

// HoldsEvery is Holds with a fixed interval, for callers that measure the wait.
func HoldsEvery(within, every time.Duration, ok func() bool) bool {
	ctx, cancel := context.WithTimeout(context.Background(), within)
	defer cancel()
	return Poll(ctx, every, ok) == nil || ok()
}

// Poll calls ok at a fixed interval until it returns true. It returns the error of ctx if that ends
// first.
func Poll(ctx context.Context, every time.Duration, ok func() bool) error {
	tick := time.NewTicker(every)
	defer tick.Stop()
	for !ok() {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}
