package sim

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"moniker/cluster"
	"moniker/fsm/member"
)

func TestDivergedNonVotersDoNotStopAVoter(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		book := &logbook{}
		c := NewLogged(t, 1, nil, book.of)
		defer c.Close()
		voter := c.Nodes[0]
		for range 2 {
			forge(t, c.Join(member.NonVoter), "the truth", "a big lie")
		}
		seat, _ := must(t, voter, alice, "alice")
		said(t, seat, "the truth")
		time.Sleep(10 * time.Second) // virtual time for several comparisons
		if !voter.Running() {
			t.Fatalf("the voter stopped: %v", voter.Err)
		}
		for _, n := range c.Others(voter) {
			book.has(c, n, "the state of this node differs from that of others")
		}
	})
}

func TestDivergedVoterStopsWhileNonVotersAreDown(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 3)
		defer c.Close()
		for range 2 {
			c.Join(member.NonVoter).Crash()
		}
		bad := c.Others(c.Leader())[0]
		seat, _ := must(t, c.Leader(), alice, "alice")
		forge(t, bad, "the truth", "a big lie")
		said(t, seat, "the truth")
		c.Await("the voter that differs stops", func() bool { return !bad.Running() })
		if !errors.As(bad.Err, new(cluster.Diverged)) {
			t.Errorf("it stopped because: %v", bad.Err)
		}
	})
}
