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

// The port accepts a node that the roster knows with a certificate of any CA. A node keeps the list of
// members from its join for ever, although they may be removed and forgotten.
func TestMembersFromTheJoinAreTrustedOnlyUntilTheLogArrives(t *testing.T) {
	log, _, r := newTestRoster(t, "new", "forgotten")
	if !r.Knows("forgotten") || r.IsStranger("any") {
		t.Error("a node that waits for the log does not trust a member from its join")
	}
	log.Add(1, "new", member.Voter)
	if r.Knows("forgotten") || !r.IsStranger("forgotten") {
		t.Error("a node that has the log trusts a node that is no member")
	}
}

// newTestRoster returns the roster of self in a cluster that "me" has founded, with incarnation 1.
func newTestRoster(t *testing.T, self id.Node, joined ...id.Node) (*fake.Log, *replica.Machine, *Roster) {
	m := replica.New(fake.Env(self, fake.NewClock()))
	log := fake.NewLog(t, m, "me")
	log.Register("me", 1)
	return log, m, New(view.New(self, m, nil), joined)
}

func TestStrangerIsAskedAboutAndAcceptedUntilTheRecheck(t *testing.T) {
	_, _, r := newTestRoster(t, "me")
	for range 2 * maxStrangers { // a full queue does not block
		if !r.IsStranger("x") {
			t.Fatal("a stranger may connect")
		}
	}
	r.Accept(<-r.ask)
	if r.IsStranger("x") || !r.Knows("x") {
		t.Error("an accepted node is refused")
	}
	r.forgetAll()
	if !r.IsStranger("x") {
		t.Error("it is accepted for ever")
	}
}

func TestRemovedNodeIsShutOutOnlyWhenRaftHasDroppedIt(t *testing.T) {
	log, _, r := newTestRoster(t, "me")
	log.Add(1, "other", member.Voter)
	log.Apply(1, fsm.RemoveMember{Node: "other"})
	if r.IsShutOut("other") {
		t.Error("it is shut out before raft's configuration is known")
	}
	r.view.SetRaft(fake.Raft(t, "me", "me", "other"))
	if r.IsShutOut("other") {
		t.Error("it is shut out while its vote counts")
	}
	r.view.SetRaft(fake.Raft(t, "me", "me"))
	if !r.IsShutOut("other") {
		t.Error("it is never shut out")
	}
}

func TestConnectionsNeedNoLockOfTheState(t *testing.T) {
	log, m, r := newTestRoster(t, "me")
	log.Add(1, "other", member.Voter)
	fake.WhileLocked(m, func() {
		if !r.Knows("other") || r.AbsentAt("other") != 0 || r.IsStranger("other") || r.IsShutOut("other") {
			t.Fatal("the port refuses a member")
		}
	})
}
