package base

import (
	"context"
	"sync"
	"time"
)

// Signal wakes one goroutine. Pokes that arrive while it is busy count as one.
type Signal chan struct{}

// NewSignal returns a Signal that has not been poked.
func NewSignal() Signal { return make(Signal, 1) }

// Poke wakes the receiver. It does not block.
func (s Signal) Poke() {
	select {
	case s <- struct{}{}:
	default:
	}
}

// Latch is something that happens once.
type Latch struct {
	once sync.Once
	done chan struct{}
}

// NewLatch returns a Latch that is not set.
func NewLatch() *Latch { return &Latch{done: make(chan struct{})} }

// Set sets the latch, unless it is set.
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

// Pause returns after d, or when ctx ends.
func Pause(ctx context.Context, d time.Duration) {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
	}
}

// Retry calls try until it returns true. It returns false when ctx ends.
func Retry(ctx context.Context, try func() bool) bool {
	for !try() {
		Pause(ctx, RetryInterval)
		if ctx.Err() != nil {
			return false
		}
	}
	return true
}

// Each calls ask for all items at the same time, and returns the results in the order of the items.
func Each[T, R any](items []T, ask func(T) R) []R {
	results := make([]R, len(items))
	var asking sync.WaitGroup
	for i, item := range items {
		asking.Go(func() { results[i] = ask(item) })
	}
	asking.Wait()
	return results
}

// First calls ask for all items at the same time, and returns the first n items for which it returns true, or nil
// if there are fewer. It cancels the remaining calls as soon as it has them.
func First[T any](ctx context.Context, items []T, n int, ask func(context.Context, T) bool) []T {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var mu sync.Mutex
	agreed := []T{}
	var asking sync.WaitGroup
	for _, item := range items {
		asking.Go(func() {
			if !ask(ctx, item) {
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
	asking.Wait()
	if len(agreed) < n {
		return nil
	}
	return agreed[:n]
}

// Agree calls ask for all items at the same time, and reports whether at least needed of the calls
// return true. It cancels the remaining calls as soon as they have.
func Agree[T any](ctx context.Context, items []T, needed int, ask func(context.Context, T) bool) bool {
	return First(ctx, items, needed, ask) != nil
}
