package sim

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"moniker/cluster"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/member"
	"moniker/test/support/raftpeer"
	"moniker/transport"
)

// assertRemovedNodeExits checks that a removed node promptly ends its sessions, exits with an error that mentions the
// removal, and is refused by all other nodes.
func assertRemovedNodeExits(t *testing.T, c *Cluster, removed *Node, since time.Time) {
	t.Helper()
	c.Await(removed.Name+" ends its sessions", func() bool {
		return !removed.Running() || removed.Health().State == cluster.Lost
	})
	if took := time.Since(since); took > 2*time.Second {
		t.Errorf("%s ended its sessions after %v", removed.Name, took)
	}
	c.Await(removed.Name+" has stopped", func() bool { return !removed.Running() })
	if removed.Err == nil || !strings.Contains(removed.Err.Error(), "removed") {
		t.Errorf("%s stopped with: %v", removed.Name, removed.Err)
	}
	if took := time.Since(since); took > 15*time.Second {
		t.Errorf("%s stopped %v after its removal", removed.Name, took)
	}
	assertPeersRejectRemovedNode(t, c, removed)
}

// assertPeersRejectRemovedNode checks that every running node refuses connections from the removed node.
func assertPeersRejectRemovedNode(t *testing.T, c *Cluster, removed *Node) {
	t.Helper()
	port := c.openPeerPort(removed.Name, removed.key)
	defer port.Close()
	for _, n := range c.Others(removed) {
		if !n.Running() {
			continue
		}
		for _, proto := range []string{raftpeer.Proto, nodeProto} {
			c.Await(fmt.Sprintf("%s shuts %s out of %s", n.Name, removed.Name, proto), func() bool {
				conn, err := port.Dial(t.Context(), proto, n.addr(), string(n.ID))
				if err == nil {
					conn.Close()
				}
				return errors.Is(err, transport.ErrRemoved)
			})
		}
	}
}

// assertServing checks that each node accepts posts and reads and reports the given number of voters.
func assertServing(t *testing.T, nodes []*Node, voters int) {
	t.Helper()
	for _, n := range nodes {
		n.c.Await(n.Name+" serves", n.IsServing)
		seat, _ := mustClaimNick(t, n, id.Identity("SHA256:"+n.Name), n.Name)
		at := time.Now()
		mustPost(t, seat, "through "+n.Name)
		if gap := time.Since(at); gap > time.Second {
			t.Errorf("a line through %s took %v", n.Name, gap)
		}
		if err := readBarrier(n, 5*time.Second); err != nil {
			t.Errorf("reading through %s: %v", n.Name, err)
		}
		count := 0
		for _, ns := range n.Status(context.Background()).Nodes {
			if ns.Voter {
				count++
			}
		}
		if count != voters {
			t.Errorf("%s knows of %d voters, want %d", n.Name, count, voters)
		}
	}
}

func TestOneOfTwoVotersCanBeRemoved(t *testing.T) {
	t.Parallel()
	for _, which := range []string{"leader", "follower"} {
		for _, through := range []string{"itself", "the other"} {
			t.Run(which+" through "+through, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					c := New(t, 2)
					defer c.Close()
					removed := c.Leader()
					if which == "follower" {
						removed = c.Others(removed)[0]
					}
					rest := c.Others(removed)
					mustClaimNick(t, removed, alice, "alice")
					via := rest[0]
					if through == "itself" {
						via = removed
					}
					at := time.Now()
					ctx, cancel := context.WithTimeout(t.Context(), time.Second)
					_, _ = via.Propose(ctx, fsm.RemoveMember{Node: removed.ID}) // a node that removes itself may exit before it responds
					cancel()
					c.Await("it is out", func() bool { return !isMember(rest[0], removed) })
					if _, a := claimNick(t, rest[0], mallory, "alice"); a.Code != fsm.Taken {
						t.Errorf("mallory wanted alice in grace and got %d", a.Code)
					}
					mustClaimNick(t, rest[0], alice, "alice")
					if took := time.Since(at); took > 2*time.Second {
						t.Errorf("alice was back after %v", took)
					}
					assertRemovedNodeExits(t, c, removed, at)
					assertServing(t, rest, 1)
				})
			})
		}
	}
}

// isMember reports whether peer is a member in the first node's local state.
func isMember(via, peer *Node) (is bool) {
	via.View(func(s *fsm.State) {
		m, ok := s.Members().Member(peer.ID)
		is = ok && m.Role != member.Removed
	})
	return is
}

// One of three voters is removed while another is down. The new configuration would have no quorum, so the removed
// node remains a Raft voter until the dead node returns or is removed too. The removed node serves no clients
// meanwhile.
func TestRemovedVoterKeepsVotingWhileNeededForQuorum(t *testing.T) {
	t.Parallel()
	for _, which := range []string{"leader", "follower"} {
		for _, then := range []string{"comes back", "is removed"} {
			t.Run(which+", the dead one "+then, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					logs := &logCollector{}
					c := NewWithLoggers(t, 3, nil, logs.logger)
					defer c.Close()
					leader := c.Leader()
					removed, remaining, dead := leader, c.Others(leader)[0], c.Others(leader)[1]
					if which == "follower" {
						removed, remaining = remaining, removed
					}
					dead.Crash()
					c.Await("it serves", remaining.IsServing)
					at := time.Now()
					c.must(remaining.Do(fsm.RemoveMember{Node: removed.ID}))
					c.Await("it ends its sessions", func() bool { return removed.Health().State == cluster.Lost })
					if took := time.Since(at); took > time.Second {
						t.Errorf("it ended its sessions after %v", took)
					}
					if !removed.Health().Removed || remaining.Health().Removed {
						t.Error("the removed node does not know of its removal, or another node expects to be removed")
					}
					for range 3 {
						time.Sleep(10 * time.Second)
						if !removed.Running() {
							t.Fatalf("it has stopped, and the other cannot decide alone: %v", removed.Err)
						}
						assertServing(t, []*Node{remaining}, 3) // the removed node still votes
					}
					if c.Leader() != remaining {
						t.Error("the removed one leads")
					}
					ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
					if _, err := removed.Open(mallory, "", func() {}).Claim(ctx, Nick("mallory")); err == nil {
						t.Error("the removed one serves")
					}
					cancel()
					back := time.Now()
					rest := []*Node{remaining}
					if then == "comes back" {
						dead.Start()
						rest = append(rest, dead)
					} else {
						c.must(remaining.Do(fsm.RemoveMember{Node: dead.ID}))
					}
					c.Await("it has stopped", func() bool { return !removed.Running() })
					if lines := matchingLines(logs.nodeLines(removed.Name), "lost:"); len(lines) > 0 {
						t.Errorf("its clients can log in elsewhere, but its log says %q", lines)
					}
					if took := time.Since(back); took > 15*time.Second {
						t.Errorf("it stopped %v after the others could do without", took)
					}
					assertPeersRejectRemovedNode(t, c, removed)
					assertServing(t, rest, len(rest))
				})
			})
		}
	}
}

// TestRemovalCompletesDuringElection checks that a new leader completes the removal.
func TestRemovalCompletesDuringElection(t *testing.T) {
	t.Parallel()
	for i := range numTrials(8) {
		for _, voters := range []int{2, 3} {
			t.Run(fmt.Sprintf("%d voters, try %d", voters, i), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					c := New(t, voters)
					defer c.Close()
					leader := c.Leader()
					removed, via := leader, c.Others(leader)[0]
					if i%2 == 1 {
						removed, via = via, removed
					}
					removal := make(chan error, 1)
					c.Isolate(leader)
					time.Sleep(time.Duration(150+30*i) * time.Millisecond)
					go func() { removal <- via.Do(fsm.RemoveMember{Node: removed.ID}) }()
					time.Sleep(time.Duration(20*i) * time.Millisecond)
					c.Net.HealAll()
					if err := <-removal; err != nil {
						t.Fatal(err)
					}
					at := time.Now()
					for j := range 3 { // interrupt the removal with repeated partitions
						time.Sleep(time.Duration(i*j) * time.Millisecond)
						c.Isolate(via)
						time.Sleep(400 * time.Millisecond)
						c.Net.HealAll()
					}
					assertRemovedNodeExits(t, c, removed, at.Add(1200*time.Millisecond))
					assertServing(t, c.Others(removed), voters-1)
				})
			})
		}
	}
}

// TestNextLeaderCompletesRemoval crashes the leader in the middle of a node's removal. The node is gone from the
// state machine's members but is still in Raft's configuration. The remaining nodes must complete the removal, for
// which they need the removed node's vote.
func TestNextLeaderCompletesRemoval(t *testing.T) {
	t.Parallel()
	for i := range numTrials(6) {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := New(t, 2)
				defer c.Close()
				leader := c.Leader()
				removed := c.Others(leader)[0]
				mustClaimNick(t, removed, alice, "alice")
				for _, n := range c.Nodes {
					for _, o := range c.Nodes {
						c.Net.SetLatency(n.Name, o.Name, 2*time.Millisecond)
					}
				}
				release := leader.disk.hang(func(l *raft.Log) bool { return i == 5 && l.Type == raft.LogConfiguration })
				go func() { _ = leader.Do(fsm.RemoveMember{Node: removed.ID}) }()
				time.Sleep(time.Duration(2+i) * time.Millisecond)
				if i == 5 { // both state machines have applied the removal, but raft has not
					c.Await("it knows", func() bool { return !isMember(removed, removed) })
				}
				time.AfterFunc(time.Millisecond, release)
				leader.Crash()
				time.Sleep(5 * time.Second)
				if !removed.Running() {
					t.Fatalf("it has stopped, and the other cannot lead alone: %v", removed.Err)
				}
				leader.Start()
				c.Await("it serves", leader.IsServing)
				if isMember(leader, removed) {
					c.must(leader.Do(fsm.RemoveMember{Node: removed.ID}))
				}
				at := time.Now()
				assertRemovedNodeExits(t, c, removed, at)
				assertServing(t, []*Node{leader}, 1)
				if leader.NickStatus("alice").State == lease.Held {
					t.Error("alice is held by no session")
				}
			})
		})
	}
}

// TestRemovedNodeCanBeSwitchedOffOnceItsVoteIsNotNeeded checks that AwaitNoVote succeeds only when the other nodes
// have a quorum without the removed node. This matters because operators switch a node off as soon as the command
// that removes it returns.
func TestRemovedNodeCanBeSwitchedOffOnceItsVoteIsNotNeeded(t *testing.T) {
	skipUnlessLong(t)
	t.Parallel()
	for _, through := range []string{"leader", "follower", "itself"} {
		t.Run("through "+through, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := New(t, 5)
				defer c.Close()
				leader := c.Leader()
				others := c.Others(leader)
				removed, dead := others[0], others[2:]
				via := map[string]*Node{"leader": leader, "follower": others[1], "itself": removed}[through]
				for _, n := range dead {
					n.Crash()
				}
				c.must(leader.Do(fsm.RemoveMember{Node: removed.ID}))
				c.Await("the node that is asked knows", func() bool { return !isMember(via, removed) })
				if err := awaitPeerNotVoter(via, removed, 30*time.Second); err == nil {
					t.Fatal("the vote has ended, and 2 of the other 4 voters are dead")
				}
				for _, ns := range leader.Status(t.Context()).Nodes {
					if ns.Leaving != (ns.ID == removed.ID) || !ns.Voter {
						t.Errorf("%s: leaving %v, voter %v", ns.Name, ns.Leaving, ns.Voter)
					}
				}
				dead[0].Start()
				c.must(awaitPeerNotVoter(via, removed, time.Minute))
				removed.Crash()
				assertServing(t, []*Node{leader, others[1], dead[0]}, 4)
			})
		})
	}
}

func awaitPeerNotVoter(via, peer *Node, within time.Duration) error {
	ctx, cancel := context.WithTimeout(context.Background(), within)
	defer cancel()
	return via.AwaitNoVote(ctx, peer.ID)
}
