// Package pushstate says whether a node can ring phones, and which node does.
//
// Each node tells the others its own Report. Every node then calls Choose on the reports that it has, so the nodes need
// no agreement, and a failing ntfy server never causes an election. While their reports differ, two nodes may push the
// same call.
package pushstate

import (
	"maps"
	"slices"
)

// State says whether a node can push. The values travel between nodes and appear in JSON, so they must not change.
type State string

// The states of a node.
const (
	Unknown State = ""        // the node has not reported a state, so it is assumed to push while it leads
	Working State = "working" // nothing has shown a fault
	Limited State = "limited" // ntfy limits the rate, which another node would not cure
	Failing State = "failing"
	Off     State = "off" // the node has no ntfy server, and needs none
)

// IsTrouble reports whether phones may stay silent, although they are meant to ring.
func (s State) IsTrouble() bool { return s == Limited || s == Failing }

// Report is what a node says about its pushes.
type Report struct {
	State State
	Cause string // tells operators why the state is Limited or Failing

	// These fields do not affect State, because calls ring without a button too. Only operators may see them.
	TapFailure  string // why the node may miss taps, or offers no button
	ClosedTopic string // the topic for taps, if access rules are the cause of TapFailure
}

// Choose returns the node that pushes and its state, given the reports of the voters that are in the majority. That
// node is the leader, or while the leader cannot push, the first voter by name that can.
//
// If no voter can push, Choose returns the leader. The state is then Failing, unless no voter is meant to push.
func Choose(leader string, voters map[string]Report) (node string, _ State) {
	state := voters[leader].State
	if state != Failing && state != Off {
		return leader, state
	}
	for _, name := range slices.Sorted(maps.Keys(voters)) {
		switch other := voters[name].State; other {
		case Working, Limited:
			return name, other
		case Failing:
			state = Failing
		}
	}
	return leader, state
}
