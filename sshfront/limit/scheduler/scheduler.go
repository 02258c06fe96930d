package scheduler

import (
	"runtime"
	"sync"

	"golang.org/x/time/rate"
)

// Class is a category of work that has its own quota in each round.
type Class int

// These are the classes of work.
const (
	Events    Class = iota // a session displays new events
	Keepalive              // a connection sends a keepalive request
	Input                  // a session handles input from its client
	Departure              // a connection has ended, or a session has left the cluster
	Login                  // a session has logged in and draws its first screen
	Handshake              // a connection takes one step of its handshake
	numClasses
)

// quota is the number of wake-ups of each class that one round has per core. It amounts to one or two
// milliseconds of work.
var quota = [numClasses]int{Events: 64, Keepalive: 8, Input: 4, Departure: 4, Login: 1, Handshake: 2}

// SharedQueue is the name of the queue for work that belongs to no room. The requests of all bots wait there, so
// together they count as one room.
const SharedQueue = ""

// Scheduler wakes waiting goroutines in rounds of limited size. It is safe for concurrent use, and runs a goroutine
// only while work is pending.
type Scheduler struct {
	scans *rate.Limiter

	mu      sync.Mutex
	waiting [numClasses]queueSet
	running bool
}

// New returns the scheduler for all sessions of a node.
func New() *Scheduler { return &Scheduler{scans: rate.NewLimiter(scanRate, scanBurst)} }

// Wake appends functions to the named queue and returns immediately. The scheduler calls them in order. Each function
// should hand work to a goroutine, and must not block. The scheduler keeps the slice and does not modify it.
func (s *Scheduler) Wake(c Class, queue string, wakes ...func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.waiting[c].add(queue, wakes)
	if !s.running {
		s.running = true
		go s.run()
	}
}

// Wait adds the calling goroutine to the named queue and blocks until the scheduler wakes it.
func (s *Scheduler) Wait(c Class, queue string) {
	ready := make(chan struct{})
	s.Wake(c, queue, func() { close(ready) })
	<-ready
}

// run executes rounds until no work is pending.
func (s *Scheduler) run() {
	var network poller
	defer network.close()
	cores := runtime.GOMAXPROCS(0)
	for {
		round, more := s.nextRound(cores)
		if len(round) == 0 {
			return
		}
		for _, share := range round {
			for _, wake := range share {
				wake()
			}
		}
		if more {
			network.await()
		} else {
			runtime.Gosched() // let the rest of a burst queue up, instead of running one round per goroutine
		}
	}
}

// nextRound dequeues up to the quota of each class, and reports whether more work remains. If the round is empty, the
// scheduler is marked as stopped and the run method must return.
func (s *Scheduler) nextRound(cores int) (round [][]func(), more bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range numClasses {
		round = s.waiting[c].dequeue(round, quota[c]*cores)
		if !s.waiting[c].isEmpty() {
			more = true
		}
	}
	s.running = len(round) > 0
	return round, more
}
