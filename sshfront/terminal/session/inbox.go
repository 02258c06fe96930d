package session

import (
	"sync"
	"sync/atomic"
)

// wakeReasons is a bit set of the reasons for waking a session. A wake-up with no bit set means that there may be
// more to read or write.
type wakeReasons uint32

const (
	wakeCallback   wakeReasons = 1 << iota // a function was posted
	wakeInput                              // something was typed, or the input has ended
	wakeSeatChange                         // the seat, the node's health or the user's read positions have changed
	wakeTimer                              // the session's timer has fired
	wakeServerStop                         // the server is stopping
	wakeDisconnect                         // the connection or the channel is gone
)

// inbox delivers wake-ups and callbacks from other goroutines to the session loop. It runs one iteration at a time, and
// an iteration begins after every wake-up. None of its methods blocks.
type inbox struct {
	workers *workerPool
	iterate func()        // runs one iteration, which calls acknowledge unless the session has ended
	wakeUps atomic.Int64  // wake-ups that are not acknowledged; positive while an iteration is queued or running
	reasons atomic.Uint32 // reasons accumulated since the last call to takeReasons

	mu    sync.Mutex
	calls []func()
}

// wakeUp makes the session run another iteration.
func (b *inbox) wakeUp() {
	if b.wakeUps.Add(1) == 1 {
		b.workers.submit(b.iterate)
	}
}

// acknowledge ends an iteration that began after the given number of wake-ups. The next iteration may start at once,
// so the caller must no longer use the session's state.
func (b *inbox) acknowledge(wakeUps int64) {
	if b.wakeUps.Add(-wakeUps) > 0 {
		b.workers.submit(b.iterate)
	}
}

// notify wakes the session for the given reasons.
func (b *inbox) notify(n wakeReasons) {
	b.reasons.Or(uint32(n))
	b.wakeUp()
}

// post schedules f to run on the session loop.
func (b *inbox) post(f func()) {
	b.mu.Lock()
	b.calls = append(b.calls, f)
	b.mu.Unlock()
	b.notify(wakeCallback)
}

// takeReasons returns and clears the accumulated wake-up reasons. Usually there are none.
func (b *inbox) takeReasons() wakeReasons {
	if b.reasons.Load() == 0 {
		return 0
	}
	return wakeReasons(b.reasons.Swap(0))
}

// runCallbacks runs the posted functions in order.
func (b *inbox) runCallbacks() {
	b.mu.Lock()
	calls := b.calls
	b.calls = nil
	b.mu.Unlock()
	for _, f := range calls {
		f()
	}
}
