package linear

import (
	"slices"

	"moniker/fsm"
	"moniker/fsm/member"
)

// runBursts executes the bursts and reports whether the cluster recovered from all of them. It throttles the clients
// meanwhile, so that elections are cheap to simulate.
func (w *testCluster) runBursts(bursts []Burst) bool {
	w.throttled.Store(true)
	defer w.throttled.Store(false)
	for _, b := range bursts {
		w.injectBurst(b)
		progress := w.probeProgress()
		w.probeStrictStatus()
		if progress && b.CountsElections {
			w.countElections()
		}
		w.endPersistentFaults()
		if !progress || !w.heal() {
			return false
		}
		w.resetSpeeds()
		w.promoteAll()
	}
	return true
}

// injectBurst injects the faults of a burst, and ends the non-persistent faults before it returns.
func (w *testCluster) injectBurst(b Burst) {
	var ends schedule
	for _, s := range b.Steps {
		w.runUntil(&ends, w.rec.now()+s.At)
		desc, end := w.injectFault(s)
		switch {
		case end == nil:
		case s.Persistent:
			w.persistent = append(w.persistent, persistentFault{desc, end})
		default:
			ends.add(w.rec.now()+s.For, end)
		}
	}
	w.runUntil(&ends, w.rec.now()+b.Tail)
	for _, end := range ends {
		end.run()
	}
}

// promoteAll restores voter status to every host that a burst has demoted.
func (w *testCluster) promoteAll() {
	w.awaitMembership()
	voters := w.voters()
	for _, h := range w.availableHosts() {
		if !slices.Contains(voters, h) {
			w.proposeAsync(h, fsm.SetRole{Node: h.ID, Role: member.Voter}, nil)
		}
	}
	w.background.Wait()
	w.awaitMembership()
}
