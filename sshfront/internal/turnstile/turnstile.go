// Package turnstile keeps a burst of goroutines out of Go's run queues, in which raft's goroutines would
// wait behind them. Go has no priorities, and a leader that waits for 300 ms is replaced.
//
// A goroutine calls Pass before it begins work. Only a few pass at a time, and each first lets all
// goroutines run that are ready. So work begins no faster than the node finishes the work that follows
// from it, in whichever goroutine. Nothing is held after Pass, so a slow client delays no other.
package turnstile

import (
	"runtime"
	"sync"
)

const (
	width       = 4 // goroutines that pass at a time
	oldestEvery = 4 // turns
)

// Turnstile is ready for use as its zero value. It is safe for concurrent use.
type Turnstile struct {
	mu      sync.Mutex
	passing int
	waiting []chan struct{}
	turns   uint
}

// Pass returns when it is the caller's turn. Most turns go to the newest caller, so that a user who types
// after a burst does not wait until it is worked off. The others go to the oldest, so that none starves.
func (t *Turnstile) Pass() {
	t.enter()
	runtime.Gosched()
	t.leave()
}

func (t *Turnstile) enter() {
	t.mu.Lock()
	if t.passing < width {
		t.passing++
		t.mu.Unlock()
		return
	}
	turn := make(chan struct{})
	t.waiting = append(t.waiting, turn)
	t.mu.Unlock()
	<-turn
}

func (t *Turnstile) leave() {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch last := len(t.waiting) - 1; {
	case last < 0:
		t.passing, t.waiting = t.passing-1, nil
	case t.turns%oldestEvery != 0:
		close(t.waiting[last])
		t.waiting = t.waiting[:last]
	default:
		close(t.waiting[0])
		t.waiting = t.waiting[1:]
	}
	t.turns++
}
