package linear

import (
	"slices"

	"moniker/fsm"
	"moniker/fsm/member"
)

// playBursts executes bursts, with clients that are slow so that an election costs little. It returns false
// if the cluster did not recover from one.
func (w *testCluster) playBursts(bursts []Burst) bool {
	w.quiet.Store(true)
	defer w.quiet.Store(false)
	for _, b := range bursts {
		w.strike(b)
		progress := w.askProgress()
		w.askStatus()
		if progress && b.CountsElections {
			w.countElections()
		}
		w.endLasting()
		if !progress || !w.heal() {
			return false
		}
		w.resetSpeeds()
		w.promoteAll()
	}
	return true
}

// strike begins the steps of a burst, and ends the faults that do not stay.
func (w *testCluster) strike(b Burst) {
	var ends schedule
	for _, s := range b.Steps {
		w.runUntil(&ends, w.rec.now()+s.At)
		did, end := w.begin(s)
		switch {
		case end == nil:
		case s.Stays:
			w.lasting = append(w.lasting, lastingFault{did, end})
		default:
			ends.add(w.rec.now()+s.For, end)
		}
	}
	w.runUntil(&ends, w.rec.now()+b.Tail)
	for _, end := range ends {
		end.run()
	}
}

// promoteAll makes the hosts voters again that a burst has demoted.
func (w *testCluster) promoteAll() {
	w.settle()
	voters := w.voters()
	for _, h := range w.idle() {
		if !slices.Contains(voters, h) {
			w.proposeLater(h, fsm.SetRole{Node: h.ID, Role: member.Voter}, nil)
		}
	}
	w.background.Wait()
	w.settle()
}
