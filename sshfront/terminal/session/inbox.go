package session

import (
	"sync"
	"sync/atomic"

	"moniker/sshfront/wakeup"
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

// inbox delivers wake-ups and callbacks from other goroutines to the session loop. None of its methods blocks.
type inbox struct {
	wake     wakeup.Signal // raised while the session has work to do
	reasons  atomic.Uint32 // reasons accumulated since the last call to takeReasons
	onNotify func()        // called after each call to the notify method

	mu    sync.Mutex
	calls []func()
}

// wakeUp wakes the session for work that can wait until the current write has finished.
func (b *inbox) wakeUp() { b.wake.Raise() }

// notify wakes the session for the given reasons, even if it is blocked in a write.
func (b *inbox) notify(n wakeReasons) {
	b.reasons.Or(uint32(n))
	b.wakeUp()
	b.onNotify()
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
