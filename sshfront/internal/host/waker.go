package host

import (
	"sync"
	"time"
)

const (
	// slotsPerCore is how many sessions may be runnable for each processor. Raft's goroutines share Go's run queues
	// with them. With fewer, processors would sleep and wake between two sessions.
	slotsPerCore = 8
	// maxHold is after what time the slots are taken back if no session has returned one.
	maxHold = 50 * time.Millisecond
)

// waker bounds how many sessions work on events at once. A session stays asleep until it gets a slot. It gets one
// only while it waits for news, and returns it before it waits for anything else. The sessions that were called
// together form a queue, and the queues take turns, so that a small room does not wait for a large one.
//
// Input and answers wake a session without a slot. The methods are safe for concurrent use.
type waker struct {
	slots int

	mu       sync.Mutex
	queues   [][]*sleeper
	taken    int  // slots
	round    int  // how often the slots were taken back
	returned bool // a slot, since the last call of watch
	watching bool // watch will be called
}

// sleeper is a session as the waker knows it. The waker's lock guards all but the functions, which do not block.
type sleeper struct {
	onEvents, onSeat func()

	ready  bool // it waits for news, and can use a slot
	due    bool // it has events
	seat   bool // its seat has changed
	queued int  // the length of the shortest queue that it was put in; zero: it is in none
	holds  bool // a slot, unless round is over
	round  int
}

// call wakes sessions for events, each as soon as it is ready and a slot is free. It keeps the slice.
func (w *waker) call(all []*sleeper) {
	w.mu.Lock()
	defer w.unlockAndWake()
	queue := all[:0]
	for _, s := range all {
		s.due = true
		if s.ready && (s.queued == 0 || s.queued > len(all)) {
			s.queued, queue = len(all), append(queue, s)
		}
	}
	if len(queue) > 0 {
		w.queues = append(w.queues, queue)
	}
}

// seatChanged wakes a session for its seat. That needs a slot, too, because a new leader changes all seats at once.
// A session that is not ready learns of it at once, because it may have to end while a write is stuck.
func (w *waker) seatChanged(s *sleeper) {
	w.mu.Lock()
	ready := s.ready
	if ready {
		s.seat = true
		w.enqueueLocked(s)
	}
	w.unlockAndWake()
	if !ready {
		s.onSeat()
	}
}

// release takes back the slot of a session, if it has one. ready reports that the session now waits for news.
func (w *waker) release(s *sleeper, ready bool) {
	w.mu.Lock()
	defer w.unlockAndWake()
	w.takeBackLocked(s)
	s.ready = ready
	if ready && s.due {
		w.enqueueLocked(s)
	}
}

// takeBack takes back the slot of a session, which may have begun to wait for news.
func (w *waker) takeBack(s *sleeper) {
	w.mu.Lock()
	defer w.unlockAndWake()
	w.takeBackLocked(s)
}

func (w *waker) takeBackLocked(s *sleeper) {
	if s.holds && s.round == w.round {
		w.taken, w.returned = w.taken-1, true
	}
	s.holds = false
}

func (w *waker) enqueueLocked(s *sleeper) {
	if s.queued != 1 {
		s.queued, w.queues = 1, append(w.queues, []*sleeper{s})
	}
}

// unlockAndWake gives out the free slots, once half of them are free. Go runs the goroutine next that was woken
// last, so sessions that woke each other one by one would pass all others in the run queue.
func (w *waker) unlockAndWake() {
	wakes := make([]func(), 0, 2*slotsPerCore)
	for refill := w.taken <= w.slots/2; refill && w.taken < w.slots && len(w.queues) > 0; {
		s := w.nextLocked()
		switch {
		case s.seat:
			wakes = append(wakes, s.onSeat)
		case s.due && s.ready:
			wakes = append(wakes, s.onEvents)
		default:
			continue
		}
		s.seat = false
		if s.ready {
			s.ready = false
			s.due = false
			s.holds = true
			s.round = w.round
			w.taken++
		}
	}
	if len(w.queues) > 0 && !w.watching {
		w.watching, w.returned = true, false
		time.AfterFunc(maxHold, w.watch)
	}
	w.mu.Unlock()
	for _, wake := range wakes {
		wake()
	}
}

// nextLocked takes a session from the queue whose turn it is.
func (w *waker) nextLocked() *sleeper {
	s, rest := w.queues[0][0], w.queues[0][1:]
	w.queues[0] = rest
	if len(rest) == 0 || len(w.queues) > 1 {
		w.queues[0], w.queues = nil, w.queues[1:]
		if len(rest) > 0 {
			w.queues = append(w.queues, rest)
		}
	}
	s.queued = 0
	return s
}

// watch takes all slots back if none was returned for maxHold, so that slow sessions cannot stop the others.
func (w *waker) watch() {
	w.mu.Lock()
	defer w.unlockAndWake()
	w.watching = false
	if !w.returned {
		w.taken, w.round = 0, w.round+1
	}
}
