package linear

import (
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"moniker/fsm"
	"moniker/fsm/member"
)

// settleTime is how long a round waits for a change of members. The change may be impossible until
// a fault ends.
const settleTime = 8 * time.Second

// lastingFault is a fault of a round or a burst that has not ended.
type lastingFault struct {
	did string
	end func()
}

// playRounds executes rounds, with clients that are slow so that waiting costs little. It returns
// false if a majority made no progress.
func (w *testCluster) playRounds(rounds []Round) bool {
	w.quiet.Store(true)
	defer w.quiet.Store(false)
	for _, round := range rounds {
		for _, s := range round {
			w.playStep(s)
		}
		progress := w.askProgress()
		w.askStatus()
		w.endLasting()
		if !progress || !w.heal() {
			return false
		}
		w.settle()
	}
	return true
}

func (w *testCluster) playStep(s Step) {
	w.restartStopped()
	did, end := w.begin(s)
	if did == "" {
		return
	}
	pause(s.For)
	switch {
	case end == nil:
	case s.Stays:
		w.lasting = append(w.lasting, lastingFault{did, end})
	default:
		end()
	}
	if s.Settles {
		w.settle()
	}
}

func (w *testCluster) describeLasting() string {
	var all []string
	for _, f := range w.lasting {
		all = append(all, f.did)
	}
	return strings.Join(all, "; ")
}

func (w *testCluster) endLasting() {
	for len(w.lasting) > 0 {
		w.endOldest()
	}
}

// endOldest ends the oldest lasting fault. While a host is absent, that is its absence.
func (w *testCluster) endOldest() {
	f := w.lasting[0]
	w.lasting, w.absent = w.lasting[1:], nil
	f.end()
}

// beginAbsence takes a voter away, so that it misses what follows. It must be the first lasting
// fault of its round.
func beginAbsence(w *testCluster, r *rand.Rand, _ time.Duration) (did string, end func()) {
	voters := slices.DeleteFunc(w.voters(), func(h *hostNode) bool { return !w.isIdle(h) })
	if len(voters) == 0 {
		return "", nil
	}
	h := voters[r.IntN(len(voters))]
	did, end = []func(*hostNode) (string, func()){w.crash, w.stop, w.isolate}[r.IntN(3)](h)
	w.absent = h
	w.await(settleTime, func() bool { return w.leader() != nil && w.leader() != w.absent })
	return did, end
}

// endAbsence lets the absent host return, and describes that. It returns "" if none is absent.
func (w *testCluster) endAbsence() string {
	h := w.absent
	if h == nil {
		return ""
	}
	w.endOldest()
	return h.Name + " returns"
}

// settle waits until the committed configuration has the members of the leader's state, and the
// working hosts at their addresses.
func (w *testCluster) settle() {
	w.await(settleTime, func() bool {
		leader := w.leader()
		if leader == nil {
			return false
		}
		w.mu.Lock()
		servers := w.committed.Servers
		w.mu.Unlock()
		working := w.working()
		return !slices.ContainsFunc(w.all(), func(h *hostNode) bool {
			var m member.Member
			leader.View(func(s *fsm.State) { m, _ = s.Members().Member(h.ID) })
			s, in := h.serverIn(servers)
			if m.Role == member.Removed {
				return in
			}
			return slices.Contains(working, h) && (string(s.Address) != h.address() || h.votesIn(servers) != (m.Role == member.Voter))
		})
	})
}
