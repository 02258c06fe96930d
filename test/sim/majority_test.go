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

// TestSlowFollowerAndFastOneElect kills the leader at several moments. Without the slow follower
// there is no majority.
func TestSlowFollowerAndFastOneElect(t *testing.T) {
	t.Parallel()
	for i := range tries(12) {
		write := []time.Duration{200 * time.Millisecond, 500 * time.Millisecond, time.Second}[i%3]
		t.Run(fmt.Sprint(i, " ", write), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := New(t, 3)
				defer c.Close()
				leader := c.Leader()
				slow, fast := c.Others(leader)[0], c.Others(leader)[1]
				slow.SlowDisk(write)
				time.Sleep(15*time.Second + time.Duration(i)*377*time.Millisecond) // virtual time
				leader.Crash()
				acceptsWithin(t, fast, time.Minute)
			})
		})
	}
}

func TestLeaderWithASlowDiskHandsOver(t *testing.T) {
	takesLong(t)
	t.Parallel()
	for _, write := range []time.Duration{200 * time.Millisecond, time.Second, 4 * time.Second} {
		t.Run(write.String(), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				book := &logbook{}
				c := NewLogged(t, 3, nil, book.of)
				defer c.Close()
				slow := c.Leader()
				slow.SlowDisk(write)
				time.Sleep(45 * time.Second) // virtual time
				book.has(c, slow, "this node hands leadership over, because its disk is slow")
				term := c.Leader().Counts().Term
				for range 30 {
					time.Sleep(time.Second)
					for _, n := range c.Others(slow) {
						acceptsWithin(t, n, 150*time.Millisecond)
					}
				}
				if now := c.Leader().Counts().Term; now != term {
					t.Errorf("the term went from %d to %d after the handover", term, now)
				}
			})
		})
	}
}

// TestSlowLeaderStaysIfNoMajorityIsFaster checks that there is no election which gains nothing.
func TestSlowLeaderStaysIfNoMajorityIsFaster(t *testing.T) {
	takesLong(t)
	t.Parallel()
	for name, happen := range map[string]func(other *Node){
		"another node is slow": func(other *Node) { other.SlowDisk(150 * time.Millisecond) },
		"another node is dead": (*Node).Crash,
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := New(t, 3)
				defer c.Close()
				leader := c.Leader()
				term := leader.Counts().Term
				leader.SlowDisk(150 * time.Millisecond)
				happen(c.Others(leader)[0])
				time.Sleep(time.Minute) // virtual time
				if now := leader.Counts().Term; now != term {
					t.Errorf("the term went from %d to %d", term, now)
				}
			})
		})
	}
}

// TestVoterThatMissedAReplacementVotes has n3 down while n4 replaces n2. Then n1 dies, and n3 knows
// no member that runs. Both nodes must name the way out, and it must work.
func TestVoterThatMissedAReplacementVotes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		book := &logbook{}
		c := NewLogged(t, 3, nil, book.of)
		defer c.Close()
		n1, n2, n3 := c.Nodes[0], c.Nodes[1], c.Nodes[2]
		n3.Crash()
		n4 := c.Join(member.Voter)
		c.AwaitVoters(3)
		c.must(n1.Do(fsm.RemoveMember{Node: n2.ID}))
		c.Await("n2 has stopped", func() bool { return !n2.Running() })
		n1.Crash()
		n3.Start()
		const wayOut = "Start n3 again with n4:7201 in its --peers or --join"
		book.has(c, n4, "n3 runs, and does not know this node as a member.*"+wayOut)
		book.has(c, n3, "If they have moved or were replaced, add .* to --peers or --join")
		if why := n4.Status(t.Context()).Waits; !strings.Contains(why, wayOut) {
			t.Errorf("the status of n4 says %q", why)
		}
		n3.Stop()
		n3.Hints = []string{n4.addr()}
		n3.Start()
		acceptsWithin(t, n4, 15*time.Second)
		c.Await("n3 serves", n3.Serves)
		if why := n4.Status(t.Context()).Waits; why != "" {
			t.Errorf("with a leader, the status of n4 says %q", why)
		}
	})
}

// TestVoterThatMissedAPromotionVotes has a candidate that is a non-voter for the only other voter
// that runs.
func TestVoterThatMissedAPromotionVotes(t *testing.T) {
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
		acceptsWithin(t, n4, 15*time.Second)
	})
}

// TestRestartedLeaderUndoesNoChangeOfMembers restarts a cluster whose snapshots are older than a
// change of members. A new leader has the snapshot's members until it has applied its log.
func TestRestartedLeaderUndoesNoChangeOfMembers(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*Node) fsm.Command{
		"promotion": func(n *Node) fsm.Command { return fsm.SetRole{Node: n.ID, Role: member.Voter} },
		"removal":   func(n *Node) fsm.Command { return fsm.RemoveMember{Node: n.ID} },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				book := &logbook{}
				c := NewLogged(t, 2, snapshotByHand, book.of)
				defer c.Close()
				n1, n2, n3 := c.Nodes[0], c.Nodes[1], c.Join(member.NonVoter)
				c.giveAPast()
				c.must(n1.Do(change(n3)))
				time.Sleep(10 * time.Second) // virtual time
				c.crashAll()
				changes := func() []string {
					return matching(append(book.get("n1"), book.get("n2")...), "changed raft's members")
				}
				before := len(changes())
				c.Distance(n1, n2, time.Millisecond)
				for _, n := range []*Node{n1, n2} {
					n.SlowDisk(5 * time.Millisecond)
					n.Start()
				}
				acceptsWithin(t, n1, 10*time.Second)
				time.Sleep(10 * time.Second)
				if all := changes(); len(all) != before {
					t.Errorf("%d changes before the restart, and now:\n%s", before, strings.Join(all, "\n"))
				}
			})
		})
	}
}
