package session

import (
	"testing"

	"moniker/fsm"
)

// A node's sessions are detached over several entries after its end.
func TestPlaceIsUnsureAfterTheEndOfTheUsersNode(t *testing.T) {
	c := newLagging(t)
	bob := nameOf("bob")
	unsure := func() bool { return mayMeanOtherPlace(c.Leader, idOf("bob"), bob.Key) }
	if unsure() {
		t.Error("the place of a new user is unsure")
	}
	c.Apply(leaderNode, fsm.Attach{Session: bobs, Identity: idOf("bob"), Nick: bob})
	c.Apply(leaderNode, fsm.Exit{Incarnation: leaderNode})
	for entries := range 3 {
		if !unsure() {
			t.Errorf("the place is sure %d entries after the end of the node", entries)
		}
		c.Apply(replicaNode, fsm.Tick{})
	}
}
