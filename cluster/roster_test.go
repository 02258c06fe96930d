package cluster

import (
	"testing"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/member"
)

// The port accepts a node that the roster knows with a certificate of any CA. A node keeps the list of
// members from its join for ever, although they may be removed and forgotten.
func TestMembersFromTheJoinAreTrustedOnlyUntilTheLogArrives(t *testing.T) {
	n := newTestNode(t)
	n.serve(t, 1)
	n.config.Self, n.config.Members = "new", []id.Node{"forgotten"}
	if !(roster{n.Node}).Knows("forgotten") {
		t.Error("a node that waits for the log does not trust a member from its join")
	}
	n.apply(t, 1, fsm.MakeToken{ID: "token", Role: member.Voter, TTL: id.Day},
		fsm.AddMember{Token: "token", Node: "new", Name: "new", Peer: "new:1"})
	if (roster{n.Node}).Knows("forgotten") {
		t.Error("a node that has the log trusts a node that is no member")
	}
}
