package linear

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"time"
)

// runFaults starts and ends the faults of a plan at their times. It does so in one goroutine.
func (w *testCluster) runFaults(p Plan) {
	type turn struct {
		at  time.Duration
		run func()
	}
	var due []turn
	began := w.rec.now()
	add := func(at time.Duration, run func()) {
		due = append(due, turn{at, run})
		slices.SortStableFunc(due, func(a, b turn) int { return cmp.Compare(a.at, b.at) })
	}
	add(began+p.Length/4, w.archives.copyAll)
	for _, s := range p.Steps {
		add(began+s.At, func() {
			if _, end := w.begin(s); end != nil {
				add(max(began+s.At+s.For, w.rec.now()), end)
			}
		})
	}
	for len(due) > 0 {
		next := due[0]
		due = due[1:]
		pause(next.at - w.rec.now())
		w.restartStopped()
		next.run()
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
