package base

import (
	"context"
	"sync"
	"time"
)

// Signal wakes one goroutine. Notifications that arrive while the goroutine is busy are coalesced into one.
type Signal chan struct{}

// NewSignal returns a Signal with no pending notification.
func NewSignal() Signal { return make(Signal, 1) }

// Notify wakes the receiver. It does not block.
func (s Signal) Notify() {
	select {
	case s <- struct{}{}:
	default:
	}
}

// Latch is a one-time event that goroutines can wait for.
type Latch struct {
	once sync.Once
	done chan struct{}
}

// NewLatch returns a Latch that is not set.
func NewLatch() *Latch { return &Latch{done: make(chan struct{})} }

// Set sets the latch. Further calls have no effect.
func (l *Latch) Set() { l.once.Do(func() { close(l.done) }) }

// Done returns a channel that is closed when the latch is set.
func (l *Latch) Done() <-chan struct{} { return l.done }

// IsSet reports whether Set was called.
func (l *Latch) IsSet() bool {
	select {
	case <-l.done:
		return true
	default:
		return false
	}
}

// Sleep returns after d, or when ctx ends.
func Sleep(ctx context.Context, d time.Duration) {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
	}
}

// Retry calls try repeatedly until try returns true. Retry returns false if ctx ends first.
func Retry(ctx context.Context, try func() bool) bool {
	for !try() {
		Sleep(ctx, RetryInterval)
		if ctx.Err() != nil {
			return false
		}
	}
	return true
}

// ParallelMap calls f concurrently for all items and returns the results in the order of the items.
func ParallelMap[T, R any](items []T, f func(T) R) []R {
	results := make([]R, len(items))
	var wg sync.WaitGroup
	for i, item := range items {
		wg.Go(func() { results[i] = f(item) })
	}
	wg.Wait()
	return results
}

// FirstNToSucceed calls f concurrently for all items and returns the first n items for which f returns true, or nil
// if there are fewer. It cancels the remaining calls once n have returned true.
func FirstNToSucceed[T any](ctx context.Context, items []T, n int, f func(context.Context, T) bool) []T {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var mu sync.Mutex
	agreed := []T{}
	var wg sync.WaitGroup
	for _, item := range items {
		wg.Go(func() {
			if !f(ctx, item) {
				return
			}
			mu.Lock()
			defer mu.Unlock()
			agreed = append(agreed, item)
			if len(agreed) == n {
				cancel()
			}
		})
	}
	wg.Wait()
	if len(agreed) < n {
		return nil
	}
	return agreed[:n]
}

// AtLeastN calls f concurrently for all items and reports whether at least n calls return true. It cancels the
// remaining calls once n have returned true.
func AtLeastN[T any](ctx context.Context, items []T, n int, f func(context.Context, T) bool) bool {
	return FirstNToSucceed(ctx, items, n, f) != nil
}
