package sim

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"moniker/fsm"
	"moniker/fsm/member"
	"moniker/test/support/raftpeer"
	"moniker/transport/memnet"
)

// mustAcceptCommand fails the test unless the node accepts a command within limit.
func (c *Cluster) mustAcceptCommand(through *Node, limit time.Duration) {
	c.T.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	if _, err := through.Propose(ctx, fsm.SetMotd{Text: "x"}); err != nil {
		c.T.Fatalf("%s accepts no command within %v: %v\n%s", through.Name, limit, err, c.formatRaftStates())
	}
}

func (c *Cluster) formatRaftStates() string {
	var all strings.Builder
	for _, n := range c.Nodes {
		r := n.Inspector().Raft
		leader, _ := r.LeaderWithID()
		fmt.Fprintf(&all, "%s: %v, term %d, last index %d, applied %d, %d voters, leader %q\n",
			n.Name, r.State(), r.CurrentTerm(), r.LastIndex(), r.AppliedIndex(), n.Counts().Voters, leader)
	}
	return all.String()
}

// pollUntil reports whether ok returns true within limit. It polls often enough to observe transient states between
// two network messages.
func pollUntil(limit time.Duration, ok func() bool) bool {
	for end := time.Now().Add(limit); time.Now().Before(end); time.Sleep(500 * time.Microsecond) { // virtual time
		if ok() {
			return true
		}
	}
	return false
}

// restartWithWriteHook restarts a node with a one-shot disk hook. Once arm has been called, hook runs before the
// node's next write of the given kind.
func (c *Cluster) restartWithWriteHook(n *Node, kind string, hook func()) (arm func()) {
	var armed atomic.Bool
	n.Stop()
	n.OnWrite = func(what string) {
		if what == kind && armed.Swap(false) {
			hook()
		}
	}
	n.Start()
	c.Await(n.Name+" serves", n.IsServing)
	return func() { armed.Store(true) }
}

// voteRevokingCommands holds constructors for the two commands that take away a node's vote: removal and demotion.
var voteRevokingCommands = map[string]func(*Node) fsm.Command{
	"remove": func(n *Node) fsm.Command { return fsm.RemoveMember{Node: n.ID} },
	"demote": func(n *Node) fsm.Command { return fsm.SetRole{Node: n.ID, Role: member.NonVoter} },
}

// The leader crashes at a point where only the node being removed or demoted has received the new configuration.
func TestVoterBeingRemovedOrDemotedDoesNotBlockElection(t *testing.T) {
	t.Parallel()
	for name, revokeVote := range voteRevokingCommands {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newLANCluster(t, 4)
				defer c.Close()
				n1, n2, n3, n4 := c.Nodes[0], c.Nodes[1], c.Nodes[2], c.Nodes[3]
				c.SetRTT(n1, n2, 20*time.Millisecond)
				c.SetRTT(n1, n3, 20*time.Millisecond)
				c.must(n1.Do(revokeVote(n4)))
				if !pollUntil(5*time.Second, func() bool { return n4.Counts().Voters == 3 }) {
					t.Fatal("n4 has not received the configuration")
				}
				c.Isolate(n1)
				n1.Crash()
				c.mustAcceptCommand(n2, 15*time.Second)
				c.Await("a voter leads", func() bool { return c.Leader() != n4 })
			})
		})
	}
}

// An operator removes or demotes the leader, and the resulting leadership transfer takes longer than Raft's election
// timeout. The leader must leave the configuration change to its successor. If it appended the change itself, it
// would be deposed while holding the only copy of that entry.
func TestLeaderNeverRemovesOrDemotesItself(t *testing.T) {
	t.Parallel()
	for name, revokeVote := range voteRevokingCommands {
		for _, voters := range []int{2, 3} {
			t.Run(fmt.Sprint(name, " one of ", voters), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) { testRevokeLeaderVote(t, voters, revokeVote) })
			})
		}
	}
}

func testRevokeLeaderVote(t *testing.T, voters int, revokeVote func(*Node) fsm.Command) {
	c := New(t, voters)
	defer c.Close()
	n1, n2 := c.Nodes[0], c.Nodes[1]
	arm := c.restartWithWriteHook(n2, "set", func() { time.Sleep(1800 * time.Millisecond) }) // virtual time
	c.must(n1.Lead(t.Context(), n1.ID))
	time.Sleep(6 * time.Second)
	for _, n := range c.Others(n1, n2) {
		c.SetRTT(n1, n, 20*time.Millisecond) // so that n2 is the successor
	}
	arm()
	c.must(n2.Do(revokeVote(n1)))
	if pollUntil(5*time.Second, func() bool { return n1.Inspector().Raft.State() == raft.Leader && n1.Counts().Voters < int64(voters) }) {
		t.Error("n1 has changed the configuration")
	}
	c.mustAcceptCommand(n2, 15*time.Second)
	c.must(awaitPeerNotVoter(n2, n1, 15*time.Second))
}

// The leader is to be removed or demoted, but the only other voter cannot dial it to request its vote. The leader
// must remain leader until the network heals.
func TestOutgoingLeaderWaitsForElectableSuccessor(t *testing.T) {
	t.Parallel()
	for name, revokeVote := range voteRevokingCommands {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newLANCluster(t, 2)
				defer c.Close()
				leader := c.Leader()
				term := leader.Counts().Term
				c.Net.SetFirewall(leader.Name, memnet.Reject)
				_ = leader.Do(revokeVote(leader)) // a removed node may get no answer
				time.Sleep(10 * time.Second)      // virtual time
				assertLeaderUnchanged(t, c, leader, term)
				c.Net.HealAll()
				c.must(awaitPeerNotVoter(c.Others(leader)[0], leader, 15*time.Second))
			})
		})
	}
}

// A demoted node and a voter that missed the demotion are both cut off from the leader. The voter asks the demoted
// node for its vote. The demoted node must not start an election.
func TestDemotedNodeInMinorityDoesNotCampaign(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newLANCluster(t, 5)
		defer c.Close()
		leader, stale, demoted := c.Nodes[0], c.Nodes[3], c.Nodes[4]
		c.mustAcceptCommand(stale, time.Second)
		term := leader.Counts().Term
		c.Isolate(stale)
		c.must(leader.Do(voteRevokingCommands["demote"](demoted)))
		c.must(awaitPeerNotVoter(demoted, demoted, 15*time.Second))
		c.Isolate(demoted)
		c.Net.Heal(stale.Name, demoted.Name)
		c.Net.Heal(demoted.Name, stale.Name)
		time.Sleep(5 * time.Second) // virtual time
		assertLeaderUnchanged(t, c, leader, term)
	})
}

// The leader and a second voter are removed at the same time. Leadership must not bounce between the two.
func TestLeadershipTransferSkipsVotersBeingRemoved(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newLANCluster(t, 3)
		defer c.Close()
		n1, n2, n3 := c.Nodes[0], c.Nodes[1], c.Nodes[2]
		c.SetRTT(n1, n3, 20*time.Millisecond)
		go n3.Do(fsm.RemoveMember{Node: n2.ID})
		c.must(n3.Do(fsm.RemoveMember{Node: n1.ID}))
		c.Await("n3 is the only voter", func() bool { return n3.Counts().Voters == 1 })
		if led := n2.Counts().TimesLeading; led > 0 {
			t.Errorf("n2 has led %d times", led)
		}
	})
}

// A node campaigns because of a TimeoutNow request, loses, and hears from the winner. It is then isolated for several
// seconds, during which the winner crashes. The next election needs its vote.
func TestElectionLoserVotesInNextElection(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newLANCluster(t, 3)
		defer c.Close()
		third, winner, loser := c.Nodes[0], c.Nodes[1], c.Nodes[2]
		c.SetRTT(third, loser, 20*time.Millisecond)
		time.Sleep(1500 * time.Millisecond) // virtual time
		c.sendTimeoutNow(third, winner, loser)
		if !pollUntil(time.Second, func() bool { return loser.Counts().HasLeader == 1 && loser.Inspector().Raft.State() == raft.Candidate }) {
			t.Fatalf("no candidate has heard the winner:\n%s", c.formatRaftStates())
		}
		c.Isolate(loser)
		time.Sleep(6 * time.Second)
		if loser.Counts().HasLeader == 1 {
			t.Error("the loser still names a leader")
		}
		c.mustAcceptCommand(winner, time.Second)
		c.Isolate(winner)
		winner.Crash()
		time.Sleep(2 * time.Second)
		c.Net.Heal(third.Name, loser.Name)
		c.Net.Heal(loser.Name, third.Name)
		c.mustAcceptCommand(third, 15*time.Second)
	})
}

// A delayed TimeoutNow request makes a node campaign although it is no longer a voter.
func TestElectedNonVoterTransfersLeadership(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 2)
		defer c.Close()
		nonVoter := c.Join(member.NonVoter)
		time.Sleep(1500 * time.Millisecond) // virtual time
		c.sendTimeoutNow(c.Leader(), nonVoter)
		c.Await("the non-voter is elected", func() bool { return nonVoter.Counts().TimesLeading > 0 })
		time.Sleep(3 * time.Second)
		if c.Leader() == nonVoter {
			t.Error("the non-voter still leads")
		}
	})
}

// sendTimeoutNow sends Raft's TimeoutNow request to the target nodes, so that they all start an election at once. It
// authenticates with the sending node's key.
func (c *Cluster) sendTimeoutNow(from *Node, to ...*Node) {
	c.T.Helper()
	port := c.openPeerPort("sender", from.key)
	defer port.Close()
	trans := raftpeer.NewTransport(port, time.Second)
	defer trans.Close()
	request := &raft.TimeoutNowRequest{RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}}
	for _, n := range to {
		c.must(trans.TimeoutNow("", raft.ServerAddress(n.addr()), request, new(raft.TimeoutNowResponse)))
	}
}
