package main

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"moniker/test/chaos/load"
	"moniker/test/chaos/record"
	"moniker/test/chaos/stage"
)

// injector injects faults and repairs them. The seed determines their order.
type injector struct {
	stage  *stage.Stage
	crowd  *load.Crowd
	rng    *rand.Rand
	faults []fault
	queue  []fault // faults still to inject before the list starts again
	quick  bool
	end    time.Time // all faults must be repaired by then
	start  time.Time // when the run began
	logf   func(string, ...any)

	mu           sync.Mutex
	active       map[int]string // descriptions of the faults in effect
	lastID       int
	finished     []record.Fault
	repairErrors []error
}

// run injects one to three faults at once, repairs them, pauses, and repeats that until the time
// is over or ctx ends. No fault is in effect when it returns.
func (s *injector) run(ctx context.Context) {
	for turn := 0; ctx.Err() == nil && time.Until(s.end) > 2*time.Second && len(s.faults) > 0; turn++ {
		width := []int{1, 1, 2, 3}[s.rng.IntN(4)]
		var all sync.WaitGroup
		for range width {
			s.injectNext(ctx, &all)
			s.wait(ctx, time.Duration(s.rng.Int64N(int64(1500*time.Millisecond))))
		}
		all.Wait()
		s.wait(ctx, s.pauseLength())
	}
}

// pauseLength returns the time between two groups of faults. Most pauses are too short for a full
// recovery. Some are long enough for the verdict to check that the cluster did recover.
func (s *injector) pauseLength() time.Duration {
	short := 500*time.Millisecond + time.Duration(s.rng.Int64N(int64(2500*time.Millisecond)))
	if s.rng.IntN(6) == 0 && !s.quick {
		return short + 6*time.Second
	}
	return short
}

// injectNext injects the next possible fault and adds its repair to running. A fault that must be
// alone begins after the running ones, and is over when injectNext returns.
func (s *injector) injectNext(ctx context.Context, running *sync.WaitGroup) {
	for range len(s.faults) {
		if len(s.queue) == 0 {
			s.queue = slices.Clone(s.faults)
			s.rng.Shuffle(len(s.queue), func(i, j int) { s.queue[i], s.queue[j] = s.queue[j], s.queue[i] })
		}
		f := s.queue[0]
		s.queue = s.queue[1:]
		seed := s.rng.Int64()
		span := s.faultLength(f)
		if f.client != "" {
			running.Go(s.injectByClients(ctx, f, seed))
			return
		}
		if f.kind.Alone {
			running.Wait()
			if time.Now().After(s.end) {
				return
			}
		}
		b, err := s.stage.Inject(ctx, f.kind, seed)
		if err == nil {
			running.Go(s.repairAfter(ctx, b, f.name, span))
			if f.kind.Alone {
				running.Wait()
			}
			return
		}
		if !errors.Is(err, stage.ErrBusy) {
			s.logf("%s cannot be injected now: %v", f.name, err)
		}
		if len(s.queue) > 0 {
			s.queue = append(s.queue, f) // try it again after the others
		}
		if ctx.Err() != nil {
			return
		}
	}
}

// faultLength returns how long a fault lasts.
func (s *injector) faultLength(f fault) time.Duration {
	if f.longest == 0 {
		return 0
	}
	span := f.shortest + time.Duration(s.rng.Int64N(int64(f.longest-f.shortest)))
	rare := s.rng.IntN(8) == 0
	switch {
	case s.quick:
		span = f.shortest + (span-f.shortest)/4
	case rare && s.end.Sub(s.start) > 5*time.Minute:
		span *= 10
	}
	return max(min(span, time.Until(s.end)-time.Second), 100*time.Millisecond)
}

func (s *injector) repairAfter(ctx context.Context, b *stage.ActiveFault, name string, span time.Duration) func() {
	turn := s.addActive(name + ": " + b.What)
	return func() {
		s.wait(ctx, span)
		mending, cancel := context.WithTimeout(context.WithoutCancel(ctx), 30*time.Second)
		defer cancel()
		f, err := s.stage.Repair(mending, b)
		s.removeActive(turn, f, err)
	}
}

// injectByClients starts a client fault, which ends by itself.
func (s *injector) injectByClients(ctx context.Context, f fault, seed int64) func() {
	did := s.crowd.Inject(f.client, seed)
	s.logf("%s: %s", f.name, did.What)
	turn := s.addActive(f.name + ": " + did.What)
	return func() {
		s.wait(ctx, time.Until(s.start.Add(min(did.To, s.end.Sub(s.start)))))
		s.removeActive(turn, did, nil)
	}
}

func (s *injector) addActive(what string) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lastID++
	s.active[s.lastID] = what
	return s.lastID
}

func (s *injector) removeActive(turn int, f record.Fault, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.active, turn)
	s.finished = append(s.finished, f)
	if err != nil {
		s.repairErrors = append(s.repairErrors, err)
	}
}

// activeFaults returns the faults in effect, oldest first.
func (s *injector) activeFaults() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	var turns []int
	for t := range s.active {
		turns = append(turns, t)
	}
	slices.Sort(turns)
	var what []string
	for _, t := range turns {
		what = append(what, s.active[t])
	}
	return what
}

func (s *injector) wait(ctx context.Context, d time.Duration) {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
	case <-ctx.Done():
	}
}
