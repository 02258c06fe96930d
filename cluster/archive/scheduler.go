package archive

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"moniker/fsm/id"
)

const (
	timeSlice      = 10 * time.Millisecond  // a search yields its slot after this long if another search is waiting
	maxChargedTime = 250 * time.Millisecond // cap on a user's recorded search time, so that heavy users do not starve
	usageHalfLife  = 5 * time.Second        // a user's recorded search time halves at this interval
)

// searchScheduler shares a few slots among searches. The next slot goes to the user who has used the least search
// time recently, so expensive searches delay each other but not cheap ones.
type searchScheduler struct {
	mu        sync.Mutex
	free      int
	waiting   []*waiter // in the order of arrival
	used      map[id.Identity]time.Duration
	lastDecay time.Time
}

type waiter struct {
	who     id.Identity
	granted chan struct{}
}

func newSearchScheduler(slots int) *searchScheduler {
	return &searchScheduler{free: slots, used: map[id.Identity]time.Duration{}, lastDecay: time.Now()}
}

// run calls step repeatedly until step returns false, and acquires a search slot for each call. step should return as
// soon as yield returns true. run returns an error if ctx ends during the wait for a slot. Once timeout has elapsed
// and at least one step has run, run stops and returns nil.
func (s *searchScheduler) run(ctx context.Context, who id.Identity, timeout time.Duration, step func(yield func() bool) (more bool)) error {
	called := time.Now()
	timedOut := func() bool { return time.Since(called) >= timeout }
	timer := time.NewTimer(timeout)
	defer timer.Stop()
	var expired <-chan time.Time
	w := &waiter{who: who, granted: make(chan struct{}, 1)}
	s.enqueue(w)
	defer s.release(w)
	for {
		select {
		case <-w.granted:
		case <-expired:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
		began := time.Now()
		more := step(func() bool { return time.Since(began) >= timeSlice && (s.hasWaiters() || timedOut()) })
		s.chargeTime(who, time.Since(began))
		if !more || timedOut() {
			return nil
		}
		s.requeue(w)
		expired = timer.C
	}
}

func (s *searchScheduler) hasWaiters() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.waiting) > 0
}

func (s *searchScheduler) enqueue(w *waiter) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.waiting = append(s.waiting, w)
	s.grantLocked()
}

// requeue frees the slot that w holds and puts w back in the queue.
func (s *searchScheduler) requeue(w *waiter) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.waiting = append(s.waiting, w)
	s.free++
	s.grantLocked()
}

// release removes w from the queue if it is waiting, and otherwise frees its slot.
func (s *searchScheduler) release(w *waiter) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if i := slices.Index(s.waiting, w); i >= 0 {
		s.waiting = slices.Delete(s.waiting, i, i+1)
		return
	}
	s.free++
	s.grantLocked()
}

func (s *searchScheduler) grantLocked() {
	if s.free == 0 || len(s.waiting) == 0 {
		return
	}
	next := slices.MinFunc(s.waiting, func(a, b *waiter) int { return cmp.Compare(s.used[a.who], s.used[b.who]) })
	s.waiting = slices.DeleteFunc(s.waiting, func(w *waiter) bool { return w == next })
	s.free--
	next.granted <- struct{}{} // never blocks, because a waiter has one slot at most
}

// chargeTime adds to a user's recorded search time, and decays the recorded times of all users.
func (s *searchScheduler) chargeTime(who id.Identity, took time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if halvings := time.Since(s.lastDecay) / usageHalfLife; halvings > 0 {
		s.lastDecay = time.Now()
		for user := range s.used {
			s.used[user] >>= halvings
			if s.used[user] < time.Millisecond {
				delete(s.used, user)
			}
		}
	}
	s.used[who] = min(s.used[who]+took, maxChargedTime)
}
