package linear

import (
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"moniker/fsm"
	"moniker/fsm/member"
)

// candidateWait is how long a fault waits for a candidate.
const candidateWait = 700 * time.Millisecond

// inState returns the idle hosts whose raft is in a state.
func (w *testCluster) inState(state raft.RaftState) []*hostNode {
	return slices.DeleteFunc(w.idle(), func(h *hostNode) bool { return h.Inspector().Raft.State() != state })
}

// newestLeader returns the host that leads the newest term, or nil. The others may not know of it yet.
func (w *testCluster) newestLeader() (newest *hostNode) {
	for _, h := range w.inState(raft.Leader) {
		if newest == nil || h.term() > newest.term() {
			newest = h
		}
	}
	return newest
}

func (h *hostNode) term() uint64 { return h.Inspector().Raft.CurrentTerm() }

// likelyLeader returns the leader in most cases, and otherwise any idle host or nil.
func (w *testCluster) likelyLeader(r *rand.Rand) *hostNode {
	if h := w.newestLeader(); h != nil && r.IntN(5) > 0 {
		return h
	}
	return w.randomIdle(r)
}

// awaitCandidate returns a candidate that fits and is not cut off, or nil if none appears.
func (w *testCluster) awaitCandidate(r *rand.Rand, fits func(*hostNode) bool) *hostNode {
	var found []*hostNode
	appeared := w.await(candidateWait, func() bool {
		found = slices.DeleteFunc(w.inState(raft.Candidate), func(h *hostNode) bool { return w.isCutOff(h) || !fits(h) })
		return len(found) > 0
	})
	if !appeared {
		return nil
	}
	return oneOf(r, found...)
}

func isolateCandidate(w *testCluster, r *rand.Rand, _ time.Duration) (string, func()) {
	return w.isolate(w.awaitCandidate(r, func(*hostNode) bool { return true }))
}

// isolateLoser cuts off a candidate shortly after another host has won the election.
func isolateLoser(w *testCluster, r *rand.Rand, _ time.Duration) (string, func()) {
	loser := w.awaitCandidate(r, func(h *hostNode) bool {
		winner := w.newestLeader()
		return winner != nil && winner.term() >= h.term() && !w.isCutOff(winner)
	})
	if loser == nil {
		return "", nil
	}
	pause(millis(r.IntN(200)))
	return w.isolate(loser)
}

func cutPower(w *testCluster, r *rand.Rand, _ time.Duration) (string, func()) {
	return w.powerOff(w.likelyLeader(r))
}

// powerOff crashes a host so that the others see only silence.
func (w *testCluster) powerOff(h *hostNode) (string, func()) {
	if !w.isIdle(h) {
		return "", nil
	}
	_, heal := w.isolate(h)
	w.processEnded(h)
	h.Crash()
	return h.Name + " loses power", func() {
		heal()
		w.restart(h)
	}
}

// loseMinority takes away as many voters as the cluster can spare, so that every other vote is needed. It
// prefers the leader, and then the hosts that are down already.
func loseMinority(w *testCluster, r *rand.Rand, _ time.Duration) (string, func()) {
	voters := w.voters()
	r.Shuffle(len(voters), func(i, j int) { voters[i], voters[j] = voters[j], voters[i] })
	leader := w.likelyLeader(r)
	rank := func(h *hostNode) int {
		switch {
		case h == leader:
			return 0
		case !h.Running():
			return 1
		}
		return 2
	}
	slices.SortStableFunc(voters, func(a, b *hostNode) int { return rank(a) - rank(b) })
	var losses []string
	var ends []func()
	for _, h := range voters[:(len(voters)-1)/2] {
		did, end := oneOf(r, w.powerOff, w.isolate, w.crash)(h)
		if did == "" { // it is down, and another fault will restart it
			did, end = w.isolate(h)
		}
		losses = append(losses, did)
		ends = append(ends, end)
	}
	return strings.Join(losses, ", and "), func() {
		for _, end := range ends {
			end()
		}
	}
}

// demoteNode takes the vote of a host, usually of the leader.
func demoteNode(w *testCluster, r *rand.Rand, _ time.Duration) (string, func()) {
	h, on := w.likelyLeader(r), w.likelyLeader(r)
	if h == nil || on == nil {
		return "", nil
	}
	w.proposeLater(on, fsm.SetRole{Node: h.ID, Role: member.NonVoter}, nil)
	return h.Name + " is to be a non-voter", nil
}

func promoteNode(w *testCluster, r *rand.Rand, _ time.Duration) (string, func()) {
	h, on := oneOf(r, w.all()...), w.likelyLeader(r)
	if on == nil {
		return "", nil
	}
	w.proposeLater(on, fsm.SetRole{Node: h.ID, Role: member.Voter}, nil)
	return h.Name + " is to be a voter", nil
}
