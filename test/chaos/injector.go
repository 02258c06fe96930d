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
	stage     *stage.Stage
	generator *load.Generator
	rng       *rand.Rand
	faults    []fault
	queue     []fault // faults not yet injected in the current pass over the fault list
	each      bool    // a fault leaves the list once it has been injected
	quick     bool
	end       time.Time // no fault starts after this time
	start     time.Time // when the run began
	logf      func(string, ...any)

	mu           sync.Mutex
	active       map[int]string // descriptions of the faults in effect
	lastID       int
	finished     []record.Fault
	repairErrors []error
}

// run injects one to three faults at once, repairs them and pauses. It repeats this cycle until s.end, until ctx is
// done or until no fault is left. A fault that has started lasts its full duration, even past s.end. No fault is in
// effect when run returns.
func (s *injector) run(ctx context.Context) {
	for s.mayStartFault(ctx) && len(s.faults) > 0 {
		width := []int{1, 1, 2, 3}[s.rng.IntN(4)]
		var all sync.WaitGroup
		for range width {
			s.injectNext(ctx, &all)
			s.wait(ctx, time.Duration(s.rng.Int64N(int64(1500*time.Millisecond))))
		}
		all.Wait()
		if s.each {
			s.faults = notInjected(s.faults, s.finished)
			s.queue = notInjected(s.queue, s.finished)
		}
		s.wait(ctx, s.pauseDuration())
	}
}

func (s *injector) mayStartFault(ctx context.Context) bool {
	return ctx.Err() == nil && time.Now().Before(s.end)
}

// pauseDuration returns the time between two groups of faults. Most pauses are too short for a full recovery. Some
// are long enough for package verdict to check that the cluster did recover.
func (s *injector) pauseDuration() time.Duration {
	short := 500*time.Millisecond + time.Duration(s.rng.Int64N(int64(2500*time.Millisecond)))
	if s.rng.IntN(6) == 0 && !s.quick {
		return short + 6*time.Second
	}
	return short
}

// injectNext injects the next fault that is currently possible and adds its repair to the wait group. An exclusive
// fault first waits for all active faults to end, and is already repaired when injectNext returns.
func (s *injector) injectNext(ctx context.Context, running *sync.WaitGroup) {
	for range len(s.faults) {
		if len(s.queue) == 0 {
			s.queue = slices.Clone(s.faults)
			s.rng.Shuffle(len(s.queue), func(i, j int) { s.queue[i], s.queue[j] = s.queue[j], s.queue[i] })
		}
		f := s.queue[0]
		s.queue = s.queue[1:]
		seed := s.rng.Int64()
		duration := s.faultDuration(f)
		if f.kind.Exclusive {
			running.Wait()
		}
		if !s.mayStartFault(ctx) {
			return
		}
		if f.client != "" {
			running.Go(s.injectClientFault(ctx, f, seed))
			return
		}
		err := s.injectNodeFault(ctx, f, seed, duration, running)
		if err == nil && f.kind.Exclusive && s.finished[len(s.finished)-1].HasExtraElections() {
			s.logf("%s is repeated, to see whether its elections were chance", f.name)
			err = s.injectNodeFault(ctx, f, seed+1, duration, running) // another seed, so that a crowd has new users
		}
		if err == nil {
			return
		}
		if !errors.Is(err, stage.ErrBusy) {
			s.logf("%s cannot be injected now: %v", f.name, err)
		}
		if len(s.queue) > 0 {
			s.queue = append(s.queue, f) // retry this fault after the others
		}
	}
}

// injectNodeFault injects a node fault and adds its repair to the wait group. It waits for the repair of an exclusive
// fault.
func (s *injector) injectNodeFault(ctx context.Context, f fault, seed int64, duration time.Duration, running *sync.WaitGroup) error {
	b, err := s.stage.Inject(ctx, f.kind, seed)
	if err != nil {
		return err
	}
	running.Go(s.repairAfter(ctx, b, f.name, duration))
	if f.kind.Exclusive {
		running.Wait()
	}
	return nil
}

// faultDuration returns how long a fault lasts.
func (s *injector) faultDuration(f fault) time.Duration {
	if f.maxDuration == 0 {
		return 0
	}
	duration := f.minDuration + time.Duration(s.rng.Int64N(int64(f.maxDuration-f.minDuration)))
	rare := s.rng.IntN(8) == 0
	switch {
	case s.quick:
		duration = f.minDuration + (duration-f.minDuration)/4
	case rare && s.end.Sub(s.start) > 5*time.Minute:
		duration *= 10
	}
	return duration
}

func (s *injector) repairAfter(ctx context.Context, b *stage.ActiveFault, name string, duration time.Duration) func() {
	id := s.addActiveFault(name + ": " + b.Description)
	return func() {
		s.wait(ctx, duration)
		repairCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 30*time.Second)
		defer cancel()
		f, err := s.stage.Repair(repairCtx, b)
		s.removeActiveFault(id, f, err)
	}
}

// injectClientFault starts a client fault, which ends by itself.
func (s *injector) injectClientFault(ctx context.Context, f fault, seed int64) func() {
	injected := s.generator.Inject(f.client, seed)
	s.logf("%s: %s", f.name, injected.What)
	id := s.addActiveFault(f.name + ": " + injected.What)
	return func() {
		s.wait(ctx, time.Until(s.start.Add(injected.To)))
		s.removeActiveFault(id, injected, nil)
	}
}

func (s *injector) addActiveFault(what string) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lastID++
	s.active[s.lastID] = what
	return s.lastID
}

func (s *injector) removeActiveFault(id int, f record.Fault, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.active, id)
	s.finished = append(s.finished, f)
	if err != nil {
		s.repairErrors = append(s.repairErrors, err)
	}
}

// activeFaults returns the faults in effect, oldest first.
func (s *injector) activeFaults() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	var ids []int
	for t := range s.active {
		ids = append(ids, t)
	}
	slices.Sort(ids)
	var what []string
	for _, t := range ids {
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
