package linear

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"
)

// schedule is a list of actions sorted by time.
type schedule []scheduledAction

type scheduledAction struct {
	at  time.Duration
	run func()
}

func (s *schedule) add(at time.Duration, run func()) {
	*s = append(*s, scheduledAction{at, run})
	slices.SortStableFunc(*s, func(a, b scheduledAction) int { return cmp.Compare(a.at, b.at) })
}

// runUntil runs and removes each action that is due by the given time, and then sleeps until that time.
func (w *testCluster) runUntil(s *schedule, until time.Duration) {
	for len(*s) > 0 && (*s)[0].at <= until {
		next := (*s)[0]
		*s = (*s)[1:]
		pause(next.at - w.rec.now())
		w.restartExitedProcesses()
		next.run()
	}
	pause(until - w.rec.now())
}

// runFaults starts and ends each fault of a plan at the scheduled time, all from a single goroutine.
func (w *testCluster) runFaults(p Plan) {
	var due schedule
	began := w.rec.now()
	due.add(began+p.Length/4, w.archives.backUpAll)
	for _, s := range p.Steps {
		due.add(began+s.At, func() {
			if _, end := w.injectFault(s); end != nil {
				due.add(max(began+s.At+s.For, w.rec.now()), end)
			}
		})
	}
	for len(due) > 0 {
		w.runUntil(&due, due[0].at)
	}
	pause(began + p.Length - w.rec.now())
}

// injectFault starts a step's fault and records its start and end in the history. It returns a description, which is
// empty if the fault is currently impossible, and a function that ends the fault, which may be nil.
func (w *testCluster) injectFault(s Step) (desc string, end func()) {
	desc, undo := faults[s.Fault].inject(w, rand.New(rand.NewPCG(s.Seed, 1)), s.For)
	if desc == "" {
		return "", nil
	}
	w.faults[s.Fault]++
	w.rec.annotate("%s", desc)
	if undo == nil {
		return desc, nil
	}
	return desc, func() {
		undo()
		w.rec.annotate("ended: %s", desc)
	}
}

// restartExitedProcesses restarts processes that ended by themselves, for example because they were removed.
func (w *testCluster) restartExitedProcesses() {
	for _, h := range w.allHosts() {
		w.mu.Lock()
		died := h.node != nil && !h.Running()
		stopping := h.stopping
		w.mu.Unlock()
		if !died || stopping {
			continue
		}
		w.rec.annotate("%s has stopped: %v", h.Name, h.Err)
		w.onProcessEnded(h)
		w.restart(h)
	}
}

// refCountFault registers a fault that may overlap with other faults of the same key, and returns a function that
// ends it. undo is called only when the last of these faults ends.
func (w *testCluster) refCountFault(key string, undo func()) (end func()) {
	w.faultRefs[key]++
	return func() {
		w.faultRefs[key]--
		if w.faultRefs[key] == 0 {
			undo()
		}
	}
}

// repeat calls fn in the background, with a pause after each call, until stop is called or the run ends.
func (w *testCluster) repeat(interval time.Duration, fn func()) (stop func()) {
	var stopped atomic.Bool
	w.watchers.Go(func() {
		for w.isRunning() && !stopped.Load() {
			fn()
			pause(interval)
		}
	})
	return func() { stopped.Store(true) }
}
