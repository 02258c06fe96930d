package session

import (
	"sync"
	"sync/atomic"

	"moniker/sshfront/internal/host"
)

// news is what a session is woken up for. A wake-up without news means that there may be more
// to read or to write.
type news uint32

const (
	ofCalls    news = 1 << iota // a function was posted
	ofInput                     // something was typed, or the input has ended
	ofSeat                      // the seat, the node's health or the user's read positions have changed
	ofTime                      // the alarm has rung
	serverEnds                  // the server stops
	linkEnds                    // the connection or the channel is gone
)

// inbox is how other goroutines reach the one that runs a session. No method blocks.
type inbox struct {
	wake   host.Signal   // is raised while there is something to look at
	news   atomic.Uint32 // since the last call of takeNews
	urgent func()        // is called after each notify

	mu    sync.Mutex
	calls []func()
}

// poke wakes the session up, for something that can wait until a write has ended.
func (b *inbox) poke() { b.wake.Raise() }

// notify wakes the session up with news. It does not have to wait for a write.
func (b *inbox) notify(n news) {
	b.news.Or(uint32(n))
	b.poke()
	b.urgent()
}

// post has the session call f.
func (b *inbox) post(f func()) {
	b.mu.Lock()
	b.calls = append(b.calls, f)
	b.mu.Unlock()
	b.notify(ofCalls)
}

// takeNews returns the news since the last call. Mostly there is none.
func (b *inbox) takeNews() news {
	if b.news.Load() == 0 {
		return 0
	}
	return news(b.news.Swap(0))
}

// call calls what was posted, in the order in which it was.
func (b *inbox) call() {
	b.mu.Lock()
	calls := b.calls
	b.calls = nil
	b.mu.Unlock()
	for _, f := range calls {
		f()
	}
}
