package roster

import (
	"testing"

	"moniker/cluster/internal/fake"
	"moniker/cluster/internal/replica"
	"moniker/cluster/internal/view"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/member"
)

// A node stores the member list from its join response forever, but must stop trusting the list once it has received
// the log. Otherwise a listed member that was later removed and purged could still connect, because the port accepts
// any node in the roster, whichever CA signed its certificate.
func TestMembersInJoinResponseAreTrustedOnlyUntilLogArrives(t *testing.T) {
	log, _, r := newTestRoster(t, "new", "forgotten")
	if !r.Knows("forgotten") || r.IsUnknownPeer("any") {
		t.Error("a node that waits for the log does not trust a member from its join")
	}
	log.AddMember(1, "new", member.Voter)
	if r.Knows("forgotten") || !r.IsUnknownPeer("forgotten") {
		t.Error("a node that has the log trusts a node that is no member")
	}
}

// newTestRoster returns the Roster of the given node in a cluster that was bootstrapped by the node "me", whose
// incarnation is 1.
func newTestRoster(t *testing.T, self id.Node, joined ...id.Node) (*fake.Log, *replica.Machine, *Roster) {
	m := replica.New(fake.Env(self, fake.NewClock()))
	log := fake.NewLog(t, m, "me")
	log.Register("me", 1)
	return log, m, New(view.New(self, m, nil), joined)
}

func TestUnknownPeerCanBeAcceptedAndLaterRevoked(t *testing.T) {
	_, _, r := newTestRoster(t, "me")
	for range 2 * maxQueuedUnknownPeers { // a full queue does not block
		if !r.IsUnknownPeer("x") {
			t.Fatal("an unknown peer may connect")
		}
	}
	r.Accept(<-r.unknownPeers)
	if r.IsUnknownPeer("x") || !r.Knows("x") {
		t.Error("an accepted node is refused")
	}
	r.revokeAllAcceptances()
	if !r.IsUnknownPeer("x") {
		t.Error("it is accepted for ever")
	}
}

func TestRemovedNodeIsRejectedOnlyAfterLeavingRaftConfiguration(t *testing.T) {
	log, _, r := newTestRoster(t, "me")
	log.AddMember(1, "other", member.Voter)
	log.Apply(1, fsm.RemoveMember{Node: "other"})
	if r.IsFullyRemoved("other") {
		t.Error("it is shut out before raft's configuration is known")
	}
	r.view.SetRaft(fake.Raft(t, "me", "me", "other"))
	if r.IsFullyRemoved("other") {
		t.Error("it is shut out while its vote counts")
	}
	r.view.SetRaft(fake.Raft(t, "me", "me"))
	if !r.IsFullyRemoved("other") {
		t.Error("it is never shut out")
	}
}

func TestConnectionChecksDoNotTakeStateLock(t *testing.T) {
	log, m, r := newTestRoster(t, "me")
	log.AddMember(1, "other", member.Voter)
	fake.RunWhileStateLocked(m, func() {
		if !r.Knows("other") || r.AbsentAt("other") != 0 || r.IsUnknownPeer("other") || r.IsFullyRemoved("other") {
			t.Fatal("the port refuses a member")
		}
	})
}
