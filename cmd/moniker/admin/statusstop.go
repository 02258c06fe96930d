package admin

import (
	"slices"

	"moniker/cluster"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/member"
)

// memberRoles returns the role that each member has in the state. Raft's configuration follows these roles later.
func memberRoles(s *fsm.State) map[id.Node]member.Role {
	roles := map[id.Node]member.Role{}
	for _, m := range s.Members().Members() {
		roles[m.ID] = m.Role
	}
	return roles
}

// whyNotToStop returns why no other node may be stopped now, or "" if any one of them may. The answer does not hold for
// the node that gives it, because that node cannot tell whether the others reach each other. It knows only that it can
// lead them, and so it must be a voter.
func whyNotToStop(s cluster.Status, suspended bool, roles map[id.Node]member.Role) string {
	switch conditionOf(s, suspended) {
	case noQuorum:
		return "there is no quorum"
	case dataUnconverted:
		return "the data on " + s.Self + " is not up to date"
	case loginsSuspended:
		return "logins are suspended"
	case votersDegraded:
		return describeDegradedVoter(s.Degraded()[0])
	}
	if unsettled := describeUnsettledVote(s, roles); unsettled != "" {
		return unsettled
	}
	if slices.ContainsFunc(s.Nodes, func(n cluster.NodeStatus) bool { return n.Name == s.Self && !n.Voter }) {
		return "only a voter can tell, and " + s.Self + " is none"
	}
	if _, voters := s.Voters(); voters < 3 {
		return "the chat needs every voter, though all are healthy"
	}
	return ""
}

// safeToStopLine returns the status line for a result of whyNotToStop. A single server has no such line.
func safeToStopLine(s cluster.Status, whyNot string) string {
	switch {
	case len(s.Nodes) <= 1:
		return ""
	case whyNot != "":
		return "Safe to stop another node: no, because " + whyNot + ".\n"
	}
	return "Safe to stop another node: yes.\n"
}

// describeUnsettledVote names a node that is about to gain or lose its vote, or that cannot be elected. It returns "" if
// there is none.
func describeUnsettledVote(s cluster.Status, roles map[id.Node]member.Role) string {
	for _, n := range s.Nodes {
		switch role, known := roles[n.ID]; {
		case role == member.Voter && !n.Voter:
			return n.Name + " is not a voter yet"
		case known && role != member.Voter && n.Voter:
			return n.Name + " is about to lose its vote"
		case n.Voter && n.Stale:
			return n.Name + " does not stand for election"
		}
	}
	return ""
}
