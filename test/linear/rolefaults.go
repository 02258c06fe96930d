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

// candidateTimeout is how long a fault waits for a candidate.
const candidateTimeout = 700 * time.Millisecond

// hostsInState returns the available hosts that are in the given Raft state.
func (w *testCluster) hostsInState(state raft.RaftState) []*hostNode {
	return slices.DeleteFunc(w.availableHosts(), func(h *hostNode) bool { return h.Inspector().Raft.State() != state })
}

// newestLeader returns the leader with the highest term, or nil. The other hosts may not know of this leader yet.
func (w *testCluster) newestLeader() (newest *hostNode) {
	for _, h := range w.hostsInState(raft.Leader) {
		if newest == nil || h.term() > newest.term() {
			newest = h
		}
	}
	return newest
}

func (h *hostNode) term() uint64 { return h.Inspector().Raft.CurrentTerm() }

// leaderOrRandomHost returns the leader four times out of five, and otherwise a random available host. It returns nil
// if no host is available.
func (w *testCluster) leaderOrRandomHost(r *rand.Rand) *hostNode {
	if h := w.newestLeader(); h != nil && r.IntN(5) > 0 {
		return h
	}
	return w.randomAvailableHost(r)
}

// awaitCandidate waits for a Raft candidate that satisfies match and is not isolated. It returns nil after
// candidateTimeout.
func (w *testCluster) awaitCandidate(r *rand.Rand, match func(*hostNode) bool) *hostNode {
	var found []*hostNode
	appeared := w.await(candidateTimeout, func() bool {
		found = slices.DeleteFunc(w.hostsInState(raft.Candidate), func(h *hostNode) bool { return w.isIsolated(h) || !match(h) })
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

// isolateElectionLoser cuts off a candidate shortly after another host has won the election.
func isolateElectionLoser(w *testCluster, r *rand.Rand, _ time.Duration) (string, func()) {
	loser := w.awaitCandidate(r, func(h *hostNode) bool {
		winner := w.newestLeader()
		return winner != nil && winner.term() >= h.term() && !w.isIsolated(winner)
	})
	if loser == nil {
		return "", nil
	}
	pause(millis(r.IntN(200)))
	return w.isolate(loser)
}

func cutPower(w *testCluster, r *rand.Rand, _ time.Duration) (string, func()) {
	return w.powerOff(w.leaderOrRandomHost(r))
}

// powerOff isolates and then crashes a host, so that its peers see no connection reset.
func (w *testCluster) powerOff(h *hostNode) (string, func()) {
	if !w.isAvailable(h) {
		return "", nil
	}
	_, heal := w.isolate(h)
	w.onProcessEnded(h)
	h.Crash()
	return h.Name + " loses power", func() {
		heal()
		w.restart(h)
	}
}

// failMinorityOfVoters crashes or isolates as many voters as the cluster can tolerate, so that every remaining vote is
// needed. It prefers the leader, and then the hosts that are already down.
func failMinorityOfVoters(w *testCluster, r *rand.Rand, _ time.Duration) (string, func()) {
	voters := w.voters()
	r.Shuffle(len(voters), func(i, j int) { voters[i], voters[j] = voters[j], voters[i] })
	leader := w.leaderOrRandomHost(r)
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
		desc, end := oneOf(r, w.powerOff, w.isolate, w.crash)(h)
		if desc == "" { // the host is already down, and another fault will restart it
			desc, end = w.isolate(h)
		}
		losses = append(losses, desc)
		ends = append(ends, end)
	}
	return strings.Join(losses, ", and "), func() {
		for _, end := range ends {
			end()
		}
	}
}

// demoteNode demotes a host, usually the leader, to non-voter.
func demoteNode(w *testCluster, r *rand.Rand, _ time.Duration) (string, func()) {
	h, via := w.leaderOrRandomHost(r), w.leaderOrRandomHost(r)
	if h == nil || via == nil {
		return "", nil
	}
	w.proposeAsync(via, fsm.SetRole{Node: h.ID, Role: member.NonVoter}, nil)
	return h.Name + " is to be a non-voter", nil
}

func promoteNode(w *testCluster, r *rand.Rand, _ time.Duration) (string, func()) {
	h, via := oneOf(r, w.allHosts()...), w.leaderOrRandomHost(r)
	if via == nil {
		return "", nil
	}
	w.proposeAsync(via, fsm.SetRole{Node: h.ID, Role: member.Voter}, nil)
	return h.Name + " is to be a voter", nil
}
