package linear

import (
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"moniker/fsm"
	"moniker/fsm/member"
)

// membershipTimeout is how long a round waits for a membership change. The change may be impossible until a fault
// ends.
const membershipTimeout = 8 * time.Second

// persistentFault is a fault that remains active until its round or burst has checked for progress.
type persistentFault struct {
	desc string
	end  func()
}

// runFaultRounds executes the rounds. It returns false if a majority made no progress or the cluster did not recover.
// It throttles the clients meanwhile, so that waiting is cheap to simulate.
func (w *testCluster) runFaultRounds(rounds []FaultRound) bool {
	w.throttled.Store(true)
	defer w.throttled.Store(false)
	for _, round := range rounds {
		for _, s := range round {
			w.runStep(s)
		}
		progress := w.probeProgress()
		w.probeStrictStatus()
		w.endPersistentFaults()
		if !progress || !w.heal() {
			return false
		}
		w.awaitMembership()
	}
	return true
}

func (w *testCluster) runStep(s Step) {
	w.restartExitedProcesses()
	desc, end := w.injectFault(s)
	if desc == "" {
		return
	}
	pause(s.For)
	switch {
	case end == nil:
	case s.Persistent:
		w.persistent = append(w.persistent, persistentFault{desc, end})
	default:
		end()
	}
	if s.AwaitsMembership {
		w.awaitMembership()
	}
}

func (w *testCluster) describePersistentFaults() string {
	var all []string
	for _, f := range w.persistent {
		all = append(all, f.desc)
	}
	return strings.Join(all, "; ")
}

func (w *testCluster) endPersistentFaults() {
	for len(w.persistent) > 0 {
		w.endOldestFault()
	}
}

// endOldestFault ends the oldest persistent fault. If takeVoterOffline has taken a voter offline, that fault is
// always the oldest, so endOldestFault brings the voter back.
func (w *testCluster) endOldestFault() {
	f := w.persistent[0]
	w.persistent, w.absentVoter = w.persistent[1:], nil
	f.end()
}

// takeVoterOffline crashes, stops or isolates a voter, so that the voter misses the membership and address changes
// that follow. This fault must be the first persistent fault of its round.
func takeVoterOffline(w *testCluster, r *rand.Rand, _ time.Duration) (desc string, end func()) {
	voters := slices.DeleteFunc(w.voters(), func(h *hostNode) bool { return !w.isAvailable(h) })
	if len(voters) == 0 {
		return "", nil
	}
	h := voters[r.IntN(len(voters))]
	desc, end = []func(*hostNode) (string, func()){w.crash, w.stop, w.isolate}[r.IntN(3)](h)
	w.absentVoter = h
	w.await(membershipTimeout, func() bool { return w.leader() != nil && w.leader() != w.absentVoter })
	return desc, end
}

// bringVoterOnline brings the absent voter back and returns a description of the event. It returns "" if no voter is
// absent.
func (w *testCluster) bringVoterOnline() string {
	h := w.absentVoter
	if h == nil {
		return ""
	}
	w.endOldestFault()
	return h.Name + " returns"
}

// awaitMembership waits until the committed Raft configuration matches the members in the leader's state and lists
// the current address of every healthy host.
func (w *testCluster) awaitMembership() {
	w.await(membershipTimeout, func() bool {
		leader := w.leader()
		if leader == nil {
			return false
		}
		w.mu.Lock()
		servers := w.committed.Servers
		w.mu.Unlock()
		healthy := w.healthyHosts()
		return !slices.ContainsFunc(w.allHosts(), func(h *hostNode) bool {
			var m member.Member
			leader.View(func(s *fsm.State) { m, _ = s.Members().Member(h.ID) })
			s, in := h.findServer(servers)
			if m.Role == member.Removed {
				return in
			}
			return slices.Contains(healthy, h) && (string(s.Address) != h.address() || h.isVoter(servers) != (m.Role == member.Voter))
		})
	})
}
