package sim

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm"
	"moniker/fsm/member"
)

// The leader is killed at varying times. The remaining majority includes a follower with a slow disk.
func TestElectionSucceedsWhenQuorumNeedsSlowFollower(t *testing.T) {
	t.Parallel()
	for i := range numTrials(12) {
		write := []time.Duration{200 * time.Millisecond, 500 * time.Millisecond, time.Second}[i%3]
		t.Run(fmt.Sprint(i, " ", write), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := New(t, 3)
				defer c.Close()
				leader := c.Leader()
				slow, fast := c.Others(leader)[0], c.Others(leader)[1]
				slow.SetDiskLatency(write)
				time.Sleep(15*time.Second + time.Duration(i)*377*time.Millisecond) // virtual time
				leader.Crash()
				mustAcceptCommandWithin(t, fast, time.Minute)
			})
		})
	}
}

func TestLeaderWithSlowDiskTransfersLeadership(t *testing.T) {
	skipUnlessLong(t)
	t.Parallel()
	const handover = "this node hands leadership over, because its disk is slow"
	for write, reason := range map[time.Duration]string{200 * time.Millisecond: handover, time.Second: handover, 4 * time.Second: "the disk is stalled"} {
		t.Run(write.String(), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				logs := &logCollector{}
				c := NewWithLoggers(t, 3, nil, logs.logger)
				defer c.Close()
				slow := c.Leader()
				slow.SetDiskLatency(write)
				time.Sleep(45 * time.Second) // virtual time
				logs.awaitLine(c, slow, reason)
				term := c.Leader().Counts().Term
				for range 30 {
					time.Sleep(time.Second)
					for _, n := range c.Others(slow) {
						mustAcceptCommandWithin(t, n, 150*time.Millisecond)
					}
				}
				if now := c.Leader().Counts().Term; now != term {
					t.Errorf("the term went from %d to %d after the handover", term, now)
				}
			})
		})
	}
}

// A leader with a slow disk must not transfer leadership if every majority would still include a slow node.
func TestSlowLeaderKeepsLeadershipIfFastNodesAreAMinority(t *testing.T) {
	skipUnlessLong(t)
	t.Parallel()
	for name, injectFault := range map[string]func(other *Node){
		"another node is slow": func(other *Node) { other.SetDiskLatency(150 * time.Millisecond) },
		"another node is dead": (*Node).Crash,
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := New(t, 3)
				defer c.Close()
				leader := c.Leader()
				term := leader.Counts().Term
				leader.SetDiskLatency(150 * time.Millisecond)
				injectFault(c.Others(leader)[0])
				time.Sleep(time.Minute) // virtual time
				if now := leader.Counts().Term; now != term {
					t.Errorf("the term went from %d to %d", term, now)
				}
			})
		})
	}
}

// n3 is down while n4 replaces n2. Then n1 crashes, so n3 knows no running member. Both n3 and n4 must log
// instructions for reconnecting n3, and following the instructions must work.
func TestVoterThatMissedNodeReplacementCanVote(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		logs := &logCollector{}
		c := NewWithLoggers(t, 3, nil, logs.logger)
		defer c.Close()
		n1, n2, n3 := c.Nodes[0], c.Nodes[1], c.Nodes[2]
		n3.Crash()
		n4 := c.Join(member.Voter)
		c.AwaitVoters(3)
		c.must(n1.Do(fsm.RemoveMember{Node: n2.ID}))
		c.Await("n2 has stopped", func() bool { return !n2.Running() })
		n1.Crash()
		n3.Start()
		const advice = "Start n3 again with n4:7201 in its --peers or --join"
		logs.awaitLine(c, n4, "n3 runs, and does not know this node, .*"+advice)
		logs.awaitLine(c, n3, "If they have moved or were replaced, add .* to --peers or --join")
		if reason := n4.Status(t.Context()).Waits; !strings.Contains(reason, advice) {
			t.Errorf("the status of n4 says %q", reason)
		}
		n3.Stop()
		n3.Hints = []string{n4.addr()}
		n3.Start()
		mustAcceptCommandWithin(t, n4, 15*time.Second)
		c.Await("n3 serves", n3.IsServing)
		if reason := n4.Status(t.Context()).Waits; reason != "" {
			t.Errorf("with a leader, the status of n4 says %q", reason)
		}
	})
}

// n3 is down while n4 is promoted. Later n4 needs the vote of n3, whose configuration still lists n4 as a non-voter.
func TestLaggingVoterCanVoteForNewlyPromotedNode(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 3)
		defer c.Close()
		n1, n2, n3, n4 := c.Nodes[0], c.Nodes[1], c.Nodes[2], c.Join(member.NonVoter)
		time.Sleep(time.Second) // virtual time
		n3.Crash()
		c.must(n1.Do(fsm.SetRole{Node: n4.ID, Role: member.Voter}))
		c.AwaitVoters(3)
		c.must(n1.Do(fsm.RemoveMember{Node: n2.ID}))
		c.Await("n2 has stopped", func() bool { return !n2.Running() })
		n1.Crash()
		n3.Start()
		mustAcceptCommandWithin(t, n4, 15*time.Second)
	})
}

// A cluster restarts from snapshots that predate a membership change. The new leader's state lists the old members
// until it has applied its log.
func TestRestartedLeaderDoesNotRevertMembershipChange(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*Node) fsm.Command{
		"promotion": func(n *Node) fsm.Command { return fsm.SetRole{Node: n.ID, Role: member.Voter} },
		"removal":   func(n *Node) fsm.Command { return fsm.RemoveMember{Node: n.ID} },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				logs := &logCollector{}
				c := NewWithLoggers(t, 2, raiseSnapshotThreshold, logs.logger)
				defer c.Close()
				n1, n2, n3 := c.Nodes[0], c.Nodes[1], c.Join(member.NonVoter)
				c.forceSnapshots()
				c.must(n1.Do(change(n3)))
				time.Sleep(10 * time.Second) // virtual time
				c.crashAll()
				changes := func() []string {
					return matchingLines(append(logs.nodeLines("n1"), logs.nodeLines("n2")...), "changed raft's configuration")
				}
				before := len(changes())
				c.SetRTT(n1, n2, time.Millisecond)
				for _, n := range []*Node{n1, n2} {
					n.SetDiskLatency(5 * time.Millisecond)
					n.Start()
				}
				mustAcceptCommandWithin(t, n1, 10*time.Second)
				time.Sleep(10 * time.Second)
				if all := changes(); len(all) != before {
					t.Errorf("%d changes before the restart, and now:\n%s", before, strings.Join(all, "\n"))
				}
			})
		})
	}
}
