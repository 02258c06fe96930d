package typists

import (
	"sync/atomic"
	"time"

	"moniker/fsm"
	"moniker/sshfront/internal/fakecluster"
)

const (
	lapseDuration  = 100 * time.Millisecond // short enough for the output to appear within answerMillis
	maxReadsInStep = 60                     // about how often a login or a switch reads the state
)

// watchedNode calls a function whenever the front end is about to read the state.
type watchedNode struct {
	*fakecluster.Node
	beforeView *atomic.Pointer[func()]
}

func (n watchedNode) View(f func(*fsm.State)) {
	if hook := n.beforeView.Load(); hook != nil {
		(*hook)()
	}
	n.Node.View(f)
}

// mayLapse ends the leases of the user's sessions in the middle of the current step, in half of the calls. It counts
// the reads of the state from the moment at which ready returns true, and strikes before a random one. The sessions
// are attached again soon afterwards. The caller must call the result at the end of the step.
func (r *readPositionSim) mayLapse(ready func() bool) (end func()) {
	var reads atomic.Int64
	at := 1 + r.lapses.Int64N(1+r.lapses.Int64N(maxReadsInStep))
	hook := func() {
		if ready() && reads.Add(1) == at {
			r.lapse()
		}
	}
	if !r.finishing && r.lapses.IntN(2) == 0 {
		r.d.beforeView.Store(&hook)
	}
	return func() {
		r.d.beforeView.Store(nil)
		if reads.Load() >= at {
			r.record("  the leases ended before read %d", at)
			r.cases[metLapse] += len(r.unreadForUser())
			r.waitForOutput() // the next step may kill the node that has to attach the sessions
		}
	}
}

// mayLapseAfterGrant starts the count of mayLapse when a new seat gets its nickname.
func (r *readPositionSim) mayLapseAfterGrant() (end func()) {
	known := len(r.d.cluster.Seats())
	return r.mayLapse(func() bool {
		seats := r.d.cluster.Seats()
		return len(seats) > known && seats[len(seats)-1].Holds().Attached
	})
}

func (r *readPositionSim) lapse() {
	for _, seat := range r.d.cluster.Seats() {
		h := seat.Holds()
		if h.Attached && r.d.cluster.Apply(h.Session.Incarnation, fsm.Detach{Session: h.Session}).Code == fsm.OK {
			seat.ForceDetach(nil)
			time.AfterFunc(lapseDuration, seat.Reattach)
		}
	}
}
