package session

import (
	"testing"

	"moniker/fsm"
)

// The sessions of an exited node are detached over several log entries. During all of these entries, a new login must
// assume that typed-ahead input may be intended for another place.
func TestTypeAheadDestinationIsUncertainAfterPreviousNodeExits(t *testing.T) {
	c := newLaggingNode(t)
	bob := nameOf("bob")
	unsure := func() bool { return isLoginPlaceAmbiguous(c.Leader, idOf("bob"), bob.Key) }
	if unsure() {
		t.Error("the place of a new user is unsure")
	}
	c.Apply(leaderNode, fsm.Attach{Session: bobSession, Identity: idOf("bob"), Nick: bob})
	c.Apply(leaderNode, fsm.Exit{Incarnation: leaderNode})
	for entries := range 3 {
		if !unsure() {
			t.Errorf("the place is sure %d entries after the end of the node", entries)
		}
		c.Apply(replicaNode, fsm.Tick{})
	}
}
