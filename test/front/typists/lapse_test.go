package typists

import (
	"math/rand/v2"
	"sync/atomic"
	"time"

	"moniker/fsm"
	"moniker/test/support/fakecluster"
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

// lapser ends leases in the middle of the steps of a simulation.
type lapser struct {
	sim      *simulation
	rand     *rand.Rand
	disabled bool
	onLapse  func(read int64) // called at the end of a step in which the leases ended
}

func newLapser(d *simulation, onLapse func(read int64)) *lapser {
	return &lapser{sim: d, rand: rand.New(rand.NewPCG(d.seed, 1)), onLapse: onLapse}
}

// mayLapse ends the leases of the user's sessions in the middle of the current step, in half of the calls. It counts
// the reads of the state from the moment at which ready returns true, and strikes before a random one. The sessions
// are attached again soon afterwards. The caller must call the result at the end of the step.
func (l *lapser) mayLapse(ready func() bool) (end func()) {
	var reads atomic.Int64
	at := 1 + l.rand.Int64N(1+l.rand.Int64N(maxReadsInStep))
	hook := func() {
		if ready() && reads.Add(1) == at {
			l.lapse()
		}
	}
	if !l.disabled && l.rand.IntN(2) == 0 {
		l.sim.beforeView.Store(&hook)
	}
	return func() {
		l.sim.beforeView.Store(nil)
		if reads.Load() >= at {
			l.onLapse(at)
			l.sim.pause(answerMillis, answerMillis) // the next step may kill the node that has to attach the sessions
		}
	}
}

// mayLapseAfterGrant starts the count of mayLapse when a new seat gets its nickname.
func (l *lapser) mayLapseAfterGrant() (end func()) {
	known := len(l.sim.cluster.Seats())
	return l.mayLapse(func() bool {
		seats := l.sim.cluster.Seats()
		return len(seats) > known && seats[len(seats)-1].Holds().Attached
	})
}

func (l *lapser) lapse() {
	for _, seat := range l.sim.cluster.Seats() {
		h := seat.Holds()
		if h.Attached && l.sim.cluster.Apply(h.Session.Incarnation, fsm.Detach{Session: h.Session}).Code == fsm.OK {
			seat.ForceDetach(nil)
			time.AfterFunc(lapseDuration, seat.Reattach)
		}
	}
}
