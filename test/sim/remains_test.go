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

// remains returns what `moniker recover` reads from a stopped node.
func (n *Node) remains() cluster.Remains {
	n.c.T.Helper()
	s := n.offline()
	left, err := cluster.ReadStore(n.c.T.Context(), s, n.ID, func(uint64, uint64) {})
	n.c.must(err)
	n.c.must(s.Close())
	return left
}

// The deposed leader has the longer log, and lacks an accepted message.
func TestSurvivorWithTheHighestTermHasWhatWasAccepted(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := NewOnDisk(t, 3, nil)
		defer c.Close()
		deposed := c.Leader()
		follower := c.Others(deposed)[0]
		cutOff, _ := must(t, deposed, mallory, "mallory")
		connected, _ := must(t, follower, alice, "alice")
		c.Isolate(deposed)
		for range 40 {
			say(cutOff, "never accepted")
			time.Sleep(time.Millisecond)
		}
		said(t, connected, "accepted")
		c.crashAll()
		old, newer := deposed.remains(), follower.remains()
		if newer.Term <= old.Term || newer.Index >= old.Index {
			t.Errorf("the deposed leader ends at entry %d of term %d, and the other at entry %d of term %d", old.Index, old.Term, newer.Index, newer.Term)
		}
		c.Recover(follower)
		if !slices.Equal(follower.lobby(), []string{"accepted"}) {
			t.Errorf("the lobby has %q", follower.lobby())
		}
	})
}

func TestStoreKnowsWhetherANodeHasEverJoined(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := NewOnDisk(t, 1, often)
		defer c.Close()
		n := c.Leader()
		check := func(after string, want bool) {
			t.Helper()
			n.Stop()
			if n.remains().NeverJoined != want {
				t.Errorf("after %s NeverJoined is %v", after, !want)
			}
			n.Start()
			c.Await("it serves", n.Serves)
		}
		post(t, n, 50)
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
