package admin

import (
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

// safeToStopLine returns the status line that says whether any one node may be stopped now. It returns "" for a single
// server.
func safeToStopLine(s cluster.Status, suspended bool, roles map[id.Node]member.Role) string {
	_, voters := s.Voters()
	pending := describePendingVote(s, roles)
	reason := ""
	switch worst := conditionOf(s, suspended); {
	case voters <= 1 && pending == "":
		return ""
	case worst == noQuorum:
		reason = "there is no quorum"
	case worst == dataUnconverted:
		reason = "the data on " + s.Self + " is not up to date"
	case worst == loginsSuspended:
		reason = "logins are suspended"
	case worst == votersDegraded:
		reason = describeDegradedVoter(s.Degraded()[0])
	case pending != "":
		reason = pending
	case voters == 2:
		reason = "the chat stops without either voter, though both are healthy"
	default:
		return "Safe to stop a node: yes.\n"
	}
	return "Safe to stop a node: no, because " + reason + ".\n"
}

// describePendingVote names a node that is about to gain or lose its vote, or returns "" if there is none.
func describePendingVote(s cluster.Status, roles map[id.Node]member.Role) string {
	for _, n := range s.Nodes {
		switch role, known := roles[n.ID]; {
		case role == member.Voter && !n.Voter:
			return n.Name + " is not a voter yet"
		case known && role != member.Voter && n.Voter:
			return n.Name + " is about to lose its vote"
		}
	}
	return ""
}
