package view

import (
	"slices"
	"testing"

	"github.com/hashicorp/raft"

	"moniker/cluster/internal/fake"
	"moniker/cluster/internal/replica"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/member"
)

// The state and raft's configuration disagree. "both" is in both lists, "added" is only in the state, and "ahead" is
// only in raft. "leaving" and "gone" were removed, but "leaving" is still a raft voter.
func TestMembershipCombinesStateAndRaftConfiguration(t *testing.T) {
	m := replica.New(fake.Env("me", fake.NewClock()))
	log, v := fake.NewLog(t, m, "me"), New("me", m, raft.NewInmemStore())
	log.Register("me", 1)
	for _, node := range []id.Node{"both", "added", "leaving", "gone"} {
		log.AddMember(1, node, member.Voter)
	}
	log.Apply(1, fsm.RemoveMember{Node: "leaving"}, fsm.RemoveMember{Node: "gone"})
	if _, _, known := v.Leader(); known || v.IsLeader() || v.Term() != 0 || len(v.Servers()) > 0 {
		t.Error("before raft has started, the view knows something of it")
	}
	v.SetRaft(fake.Raft(t, "me", "me", "both", "leaving", "ahead"))
	for _, c := range []struct {
		node                   id.Node
		member, votes, mayLead bool
	}{
		{"both", true, true, true}, {"added", true, false, false}, {"leaving", true, true, false},
		{"gone", false, false, false}, {"ahead", true, true, true}, {"stranger", false, false, false},
	} {
		_, mayLead := v.VoterAddress(c.node)
		if v.IsMember(c.node) != c.member || slices.Contains(v.Nodes(), c.node) != c.member || v.HasVote(c.node) != c.votes || mayLead != c.mayLead {
			t.Errorf("%s is a member: %v, votes: %v, may lead: %v; the nodes are %v", c.node, v.IsMember(c.node), v.HasVote(c.node), mayLead, v.Nodes())
		}
	}
	log.Register("both", 2)
	log.Register("added", 3)
	if !v.AnyNodeLacksLevel(fsm.Newest) {
		t.Error("a removed voter that has never run does not hold the level back")
	}
	v.SetRaft(fake.Raft(t, "me", "me", "both"))
	if v.AnyNodeLacksLevel(fsm.Newest) {
		t.Error("a node that has left raft holds the level back")
	}
}
