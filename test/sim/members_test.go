package sim

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"moniker/cluster"
	"moniker/fsm"
	"moniker/fsm/lease"
	"moniker/fsm/member"
	"moniker/transport"
)

// peerStatus returns the status of peer as reported by observer.
func peerStatus(observer, peer *Node) (st cluster.NodeStatus, found bool) {
	for _, ns := range observer.Status(context.Background()).Nodes {
		if ns.ID == peer.ID {
			return ns, true
		}
	}
	return st, false
}

func TestFourthAndFifthNodeJoin(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 3)
		defer c.Close()
		seat, _ := mustClaimNick(t, c.Nodes[2], alice, "alice")
		mustPost(t, seat, "before")
		fourth := c.Join(member.NonVoter)
		fifth := c.Join(member.Voter)
		c.AwaitVoters(4)
		if st, _ := peerStatus(c.Nodes[0], fourth); st.Voter {
			t.Error("the non-voter became a voter")
		}
		for _, n := range []*Node{fourth, fifth} {
			mustClaimNick(t, n, mallory, "mallory")
			if err := readBarrier(n, 5*time.Second); err != nil || len(n.lobbyMessages()) != 1 {
				t.Errorf("%s reads %q, %v", n.Name, n.lobbyMessages(), err)
			}
		}
		c.must(fifth.Do(fsm.SetRole{Node: fourth.ID, Role: member.Voter}))
		c.AwaitVoters(5)
		c.must(fourth.Do(fsm.SetRole{Node: fifth.ID, Role: member.NonVoter}))
		c.AwaitVoters(4)
		leader := c.Leader()
		leader.Crash()
		mustPost(t, newLoggedInSeat(t, c.Others(leader, c.Nodes[2])[0]), "after")
	})
}

func newLoggedInSeat(t *testing.T, n *Node) *cluster.Seat {
	t.Helper()
	seat, _ := mustClaimNick(t, n, mallory, "mallory")
	return seat
}

func TestRemovedNodeStopsAndReleasesNamesOfItsUsers(t *testing.T) {
	t.Parallel()
	for _, which := range []string{"follower", "leader"} {
		t.Run(which, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := New(t, 4)
				defer c.Close()
				gone := c.Leader()
				if which == "follower" {
					gone = c.Others(gone)[0]
				}
				rest := c.Others(gone)
				mustClaimNick(t, gone, alice, "alice")
				c.must(rest[0].Do(fsm.RemoveMember{Node: gone.ID}))
				if st := rest[0].NickStatus("alice"); st.State != lease.Grace {
					t.Errorf("alice is %+v", st)
				}
				c.Await("it has stopped", func() bool { return !gone.Running() })
				if gone.Err == nil || !strings.Contains(gone.Err.Error(), "removed") {
					t.Errorf("it stopped with: %v", gone.Err)
				}
				c.Await("it is out of the cluster", func() bool {
					st := rest[1].Status(context.Background())
					return len(st.Nodes) == 3 && st.Quorum
				})
				mustClaimNick(t, rest[1], alice, "alice")

				// If the removed node restarts with its old data, it learns of its removal and stops again.
				gone.Start()
				c.Await("it has stopped again", func() bool { return !gone.Running() })
				if gone.Err == nil || !strings.Contains(gone.Err.Error(), "removed") {
					t.Errorf("it stopped with: %v", gone.Err)
				}
			})
		})
	}
}

// TestNodeRemovedWhileOfflineStopsOnReconnect checks a node that never receives the log entry
// of its removal.
func TestNodeRemovedWhileOfflineStopsOnReconnect(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 3)
		defer c.Close()
		gone := c.Others(c.Leader())[0]
		rest := c.Others(gone)
		c.Isolate(gone)
		c.must(rest[0].Do(fsm.RemoveMember{Node: gone.ID}))
		time.Sleep(10 * time.Second)
		c.Net.HealAll()
		c.Await("it has stopped", func() bool { return !gone.Running() })
		if gone.Err == nil || !strings.Contains(gone.Err.Error(), "removed") {
			t.Errorf("it stopped with: %v", gone.Err)
		}
	})
}

// TestNewNodeReusesAddressOfRemovedNode checks a machine that lost its disk and joins with a new
// key at its old address.
func TestNewNodeReusesAddressOfRemovedNode(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 3)
		defer c.Close()
		lost := c.Others(c.Leader(), c.Nodes[0])[0]
		lost.Crash()
		replacement := c.addNode(lost.Name)
		replacement.Label = "heir"
		c.addToMembership(replacement, member.Voter)
		replacement.Start()
		time.Sleep(3 * time.Second) // the address still belongs to the crashed member
		c.must(c.Nodes[0].Do(fsm.RemoveMember{Node: lost.ID}))
		c.Await("it serves", replacement.IsServing)
		c.AwaitVoters(3)
	})
}

// A node tries to join with an address at which nothing is listening. The join is refused, and the token must remain
// valid.
func TestJoinOfUnreachableNodeDoesNotConsumeToken(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 1)
		defer c.Close()
		token, cmd, err := cluster.NewToken(member.Voter, time.Hour, "")
		c.must(err)
		c.must(c.Nodes[0].Do(cmd))
		late := c.addNode("n2")
		join := func(a cluster.Applicant) error {
			_, err := cluster.Join(t.Context(), c.Net.Host(late.Name), c.Nodes[0].addr(), token, late.key, a)
			return err
		}
		a := late.joinRequestInfo()
		a.Answers = true
		var refused *transport.RefusedError
		if err := join(a); !errors.As(err, &refused) || !strings.HasPrefix(refused.Text, "n1 cannot reach n2 at n2:7201; ") {
			t.Errorf("it is told: %v", err)
		}
		a.Answers = false // the token is not spent, so it still admits a node that offers no check
		c.must(join(a))
		late.Start()
		c.Await("it serves", late.IsServing)
	})
}
