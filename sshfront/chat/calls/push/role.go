package push

import "moniker/sshfront/chat/calls/pushstate"

// role says whether a node sends pushes. See pushstate.Choose.
type role byte

// The roles of a node.
const (
	roleUndecided role = iota // the node has no majority
	roleIdle                  // another node pushes
	roleLeader
	roleStandIn  // the node pushes, because the leader cannot
	roleRelieved // the node leads and keeps trying, while another node stands in
)

func (r role) sends() bool { return r == roleLeader || r == roleStandIn || r == roleRelieved }

// Reports exchanges the nodes' reports about their pushes. No method blocks.
type Reports interface {
	// Offer sets the function that supplies this node's report.
	Offer(own func() pushstate.Report)
	// OfVoters returns the reports of the voters in the majority, by name. Those of other nodes are a few seconds old.
	OfVoters() map[string]pushstate.Report
	// Refresh fetches the reports of the other nodes within about a second.
	Refresh()
}

type noReports struct{}

func (noReports) Offer(func() pushstate.Report)         {}
func (noReports) OfVoters() map[string]pushstate.Report { return nil }
func (noReports) Refresh()                              {}

// currentRole works out from the reports whether this node sends pushes.
func (c Config) currentRole() role {
	leader, isServing := c.Leader()
	chosen, _ := pushstate.Choose(leader, c.Reports.OfVoters())
	isChosen := chosen == c.NodeName
	switch {
	case leader == "":
		return roleUndecided
	case !isChosen && leader != c.NodeName:
		return roleIdle
	case !isServing:
		return roleUndecided
	case !isChosen:
		return roleRelieved
	case leader != c.NodeName:
		return roleStandIn
	}
	return roleLeader
}
