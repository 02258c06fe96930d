package push

import "moniker/sshfront/chat/calls/pushstate"

// Role says whether a node sends pushes. See pushstate.Choose.
type Role byte

// The roles of a node.
const (
	Undecided Role = iota // the node has no majority
	Idle                  // another node pushes
	Leader
	StandIn  // the node pushes, because the leader cannot
	Relieved // the node leads and keeps trying, while another node stands in
)

func (r Role) sends() bool { return r == Leader || r == StandIn || r == Relieved }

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

// role works out from the reports whether this node sends pushes.
func (c Config) role() Role {
	leader, isServing := c.Leader()
	chosen, _ := pushstate.Choose(leader, c.Reports.OfVoters())
	isChosen := chosen == c.NodeName
	switch {
	case leader == "":
		return Undecided
	case !isChosen && leader != c.NodeName:
		return Idle
	case !isServing:
		return Undecided
	case !isChosen:
		return Relieved
	case leader != c.NodeName:
		return StandIn
	}
	return Leader
}
