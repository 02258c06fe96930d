package scheduler

import (
	"runtime"
	"sync"

	"golang.org/x/time/rate"
)

// Class is a kind of work.
type Class int

// Classes.
const (
	Events    Class = iota // a session shows what has happened
	Keepalive              // a connection asks its client for a sign of life
	Input                  // a session handles what its client has sent
	Departure              // a connection has ended, or a session has left the cluster
	Login                  // a session has the answer to its login, and draws its first screen
	Handshake              // a connection takes one step of its handshake
	classes
)

// quota is how many goroutines of each class a round wakes for each core. That is one or two milliseconds of work.
var quota = [classes]int{Events: 64, Keepalive: 8, Input: 4, Departure: 4, Login: 1, Handshake: 2}

// Shared is the name of the queue for work that belongs to no room.
const Shared = ""

// Scheduler is safe for concurrent use. It has a goroutine only while work waits.
type Scheduler struct {
	scans *rate.Limiter

	mu      sync.Mutex
	waiting [classes]queues
	running bool
}

// New returns the scheduler for all sessions of a node.
func New() *Scheduler { return &Scheduler{scans: rate.NewLimiter(scanRate, scanBurst)} }

// Wake appends functions to a queue, and returns at once. Each is called at its turn. It makes a goroutine
// runnable, and must not block.
func (s *Scheduler) Wake(c Class, queue string, wakes ...func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.waiting[c].add(queue, wakes)
	if !s.running {
		s.running = true
		go s.run()
	}
}

// Wait appends the caller to a queue, and returns at its turn.
func (s *Scheduler) Wait(c Class, queue string) {
	turn := make(chan struct{})
	s.Wake(c, queue, func() { close(turn) })
	<-turn
}

// run does rounds until no work waits.
func (s *Scheduler) run() {
	var network poller
	defer network.close()
	cores := runtime.GOMAXPROCS(0)
	for {
		round, more := s.nextRound(cores)
		if len(round) == 0 {
			return
		}
		for _, wake := range round {
			wake()
		}
		if more {
			network.await()
		} else {
			runtime.Gosched() // so that the rest of a burst queues up, and does not get a round for each goroutine
		}
	}
}

// nextRound takes the quota of each class from its queues. more reports that work is left.
// After an empty round, run must return.
func (s *Scheduler) nextRound(cores int) (round []func(), more bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range classes {
		round = s.waiting[c].take(round, quota[c]*cores)
		if !s.waiting[c].isEmpty() {
			more = true
		}
	}
	s.running = len(round) > 0
	return round, more
}
