package sim

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"moniker/cluster"
	"moniker/fsm"
	"moniker/fsm/member"
)

// readRecoveryData returns what `moniker recover` reads from a stopped node.
func (n *Node) readRecoveryData() cluster.Remains {
	n.c.T.Helper()
	s := n.openStoppedStore()
	left, err := cluster.ReadStore(n.c.T.Context(), s, n.ID, func(uint64, uint64) {})
	n.c.must(err)
	n.c.must(s.Close())
	return left
}

// A deposed leader has a longer log than a follower in a later term, but lacks an accepted message. Recovering from
// the follower must preserve the message.
func TestRecoveryFromNodeWithHighestTermKeepsAcceptedMessages(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := NewOnDisk(t, 3, nil)
		defer c.Close()
		deposed := c.Leader()
		follower := c.Others(deposed)[0]
		cutOff, _ := mustClaimNick(t, deposed, mallory, "mallory")
		connected, _ := mustClaimNick(t, follower, alice, "alice")
		c.Isolate(deposed)
		for range 40 {
			postAsync(cutOff, "never accepted")
			time.Sleep(time.Millisecond)
		}
		mustPost(t, connected, "accepted")
		c.crashAll()
		old, newer := deposed.readRecoveryData(), follower.readRecoveryData()
		if newer.Term <= old.Term || newer.Index >= old.Index {
			t.Errorf("the deposed leader ends at entry %d of term %d, and the other at entry %d of term %d", old.Index, old.Term, newer.Index, newer.Term)
		}
		c.Recover(follower)
		if !slices.Equal(follower.lobbyMessages(), []string{"accepted"}) {
			t.Errorf("the lobby has %q", follower.lobbyMessages())
		}
	})
}

func TestStoreRecordsWhetherAnyNodeEverJoined(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := NewOnDisk(t, 1, enableFrequentSnapshots)
		defer c.Close()
		n := c.Leader()
		check := func(after string, want bool) {
			t.Helper()
			n.Stop()
			if n.readRecoveryData().NeverJoined != want {
				t.Errorf("after %s NeverJoined is %v", after, !want)
			}
			n.Start()
			c.Await("it serves", n.IsServing)
		}
		postMessages(t, n, 50)
		check("snapshots", true)
		n.Port++
		check("a start", true)
		check("a move", true)
		second := c.Join(member.NonVoter)
		c.must(n.Do(fsm.RemoveMember{Node: second.ID}))
		check("a removal", false)
		c.Recover(n)
		check("a new epoch", false)
	})
}
