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

// Eventually calls ok until it returns true, and fails the test if the timeout expires first.
func Eventually(t testing.TB, timeout time.Duration, what string, ok func() bool) {
	t.Helper()
	if !WaitUntil(timeout, ok) {
		t.Fatalf("not within %s: %s", timeout, what)
	}
}

// WaitUntil polls ok and reports whether ok returned true before the timeout. It polls once more after the deadline,
// so that a caller that was starved of CPU time does not fail spuriously.
//
// Between calls, WaitUntil sleeps for three times as long as the last call took, bounded by minPause and maxPause.
// Without this pause, an expensive condition would take CPU time from the processes that the test is waiting for.
func WaitUntil(timeout time.Duration, ok func() bool) bool {
	for deadline := time.Now().Add(timeout); ; {
		began := time.Now()
		if holds := ok(); holds || began.After(deadline) {
			return holds
		}
		<-time.After(min(max(3*time.Since(began), minPause), maxPause, time.Until(deadline)+time.Millisecond))
	}
}

// WaitUntilWithInterval polls ok at a fixed interval and reports whether ok returned true before the timeout. It is
// meant for callers that measure how long the wait takes.
func WaitUntilWithInterval(timeout, interval time.Duration, ok func() bool) bool {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	return Poll(ctx, interval, ok) == nil || ok()
}

// Poll calls ok at a fixed interval until it returns true. It returns ctx.Err() if ctx is done first.
func Poll(ctx context.Context, interval time.Duration, ok func() bool) error {
	tick := time.NewTicker(interval)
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
