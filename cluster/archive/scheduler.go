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
	timeSlice = 10 * time.Millisecond  // after which a search gives its slot up, if another one waits
	maxUsed   = 250 * time.Millisecond // users who have used more are equals, so that none of them starves
	halfLife  = 5 * time.Second        // of the time that a user has used
)

// scheduler shares a few slots among searches. The user who has used the least time recently is next, so costly
// searches delay each other and not a cheap one.
type scheduler struct {
	mu      sync.Mutex
	free    int
	waiting []*waiter // in the order of arrival
	used    map[id.Identity]time.Duration
	halved  time.Time
}

type waiter struct {
	who     id.Identity
	granted chan struct{}
}

func newScheduler(slots int) *scheduler {
	return &scheduler{free: slots, used: map[id.Identity]time.Duration{}, halved: time.Now()}
}

// run calls step in a slot, and again while it reports that there is more to do. A step should return when yield reports
// true. run returns an error if ctx ends while it waits. After the first step it also stops, without an error, when
// patience has passed since the call.
func (s *scheduler) run(ctx context.Context, who id.Identity, patience time.Duration, step func(yield func() bool) (more bool)) error {
	called := time.Now()
	late := func() bool { return time.Since(called) >= patience }
	timer := time.NewTimer(patience)
	defer timer.Stop()
	var expired <-chan time.Time
	w := &waiter{who: who, granted: make(chan struct{}, 1)}
	s.enter(w)
	defer s.leave(w)
	for {
		select {
		case <-w.granted:
		case <-expired:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
		began := time.Now()
		more := step(func() bool { return time.Since(began) >= timeSlice && (s.contended() || late()) })
		s.charge(who, time.Since(began))
		if !more || late() {
			return nil
		}
		s.requeue(w)
		expired = timer.C
	}
}

func (s *scheduler) contended() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.waiting) > 0
}

func (s *scheduler) enter(w *waiter) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.waiting = append(s.waiting, w)
	s.grantLocked()
}

// requeue frees the slot of w, which competes for it again.
func (s *scheduler) requeue(w *waiter) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.waiting = append(s.waiting, w)
	s.free++
	s.grantLocked()
}

// leave removes w from the queue, or frees its slot.
func (s *scheduler) leave(w *waiter) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if i := slices.Index(s.waiting, w); i >= 0 {
		s.waiting = slices.Delete(s.waiting, i, i+1)
		return
	}
	s.free++
	s.grantLocked()
}

func (s *scheduler) grantLocked() {
	if s.free == 0 || len(s.waiting) == 0 {
		return
	}
	next := slices.MinFunc(s.waiting, func(a, b *waiter) int { return cmp.Compare(s.used[a.who], s.used[b.who]) })
	s.waiting = slices.DeleteFunc(s.waiting, func(w *waiter) bool { return w == next })
	s.free--
	next.granted <- struct{}{} // never blocks, because a waiter has one slot at most
}

// charge adds to the time that a user has used, and lets the times of all users decay.
func (s *scheduler) charge(who id.Identity, took time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if halvings := time.Since(s.halved) / halfLife; halvings > 0 {
		s.halved = time.Now()
		for user := range s.used {
			s.used[user] >>= halvings
			if s.used[user] < time.Millisecond {
				delete(s.used, user)
			}
		}
	}
	s.used[who] = min(s.used[who]+took, maxUsed)
}
