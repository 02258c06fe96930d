package linear

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"
)

// schedule has actions in the order of their times.
type schedule []action

type action struct {
	at  time.Duration
	run func()
}

func (s *schedule) add(at time.Duration, run func()) {
	*s = append(*s, action{at, run})
	slices.SortStableFunc(*s, func(a, b action) int { return cmp.Compare(a.at, b.at) })
}

// runUntil runs and removes the actions that are due until a time, and waits for that time.
func (w *testCluster) runUntil(s *schedule, until time.Duration) {
	for len(*s) > 0 && (*s)[0].at <= until {
		next := (*s)[0]
		*s = (*s)[1:]
		pause(next.at - w.rec.now())
		w.restartStopped()
		next.run()
	}
	pause(until - w.rec.now())
}

// runFaults starts and ends the faults of a plan at their times. It does so in one goroutine.
func (w *testCluster) runFaults(p Plan) {
	var due schedule
	began := w.rec.now()
	due.add(began+p.Length/4, w.archives.copyAll)
	for _, s := range p.Steps {
		due.add(began+s.At, func() {
			if _, end := w.begin(s); end != nil {
				due.add(max(began+s.At+s.For, w.rec.now()), end)
			}
		})
	}
	for len(due) > 0 {
		w.runUntil(&due, due[0].at)
	}
	pause(began + p.Length - w.rec.now())
}

// begin starts the fault of a step, like fault.begin, and records its start and its end.
func (w *testCluster) begin(s Step) (did string, end func()) {
	did, undo := faults[s.Fault].begin(w, rand.New(rand.NewPCG(s.Seed, 1)), s.For)
	if did == "" {
		return "", nil
	}
	w.faults[s.Fault]++
	w.rec.note("%s", did)
	if undo == nil {
		return did, nil
	}
	return did, func() {
		undo()
		w.rec.note("ended: %s", did)
	}
}

// restartStopped restarts processes that ended by themselves, for example because their disk hung
// for too long.
func (w *testCluster) restartStopped() {
	for _, h := range w.all() {
		w.mu.Lock()
		died := h.node != nil && !h.Running()
		busy := h.busy
		w.mu.Unlock()
		if !died || busy {
			continue
		}
		w.rec.note("%s has stopped: %v", h.Name, h.Err)
		w.processEnded(h)
		w.restart(h)
	}
}

// hold returns the end of a fault that may overlap with others of the same key. The last one to end calls undo.
func (w *testCluster) hold(key string, undo func()) (end func()) {
	w.holds[key]++
	return func() {
		w.holds[key]--
		if w.holds[key] == 0 {
			undo()
		}
	}
}

// repeat calls act in the background, with a pause after each call, until stop is called or the run ends.
func (w *testCluster) repeat(gap time.Duration, act func()) (stop func()) {
	var stopped atomic.Bool
	w.watchers.Go(func() {
		for w.running() && !stopped.Load() {
			act()
			pause(gap)
		}
	})
	return func() { stopped.Store(true) }
}
