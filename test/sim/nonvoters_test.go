package sim

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"moniker/cluster"
	"moniker/fsm/member"
)

func TestDivergedNonVotersDoNotStopVoter(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		logs := &logCollector{}
		c := NewWithLoggers(t, 1, nil, logs.logger)
		defer c.Close()
		voter := c.Nodes[0]
		for range 2 {
			tamperWithPost(t, c.Join(member.NonVoter), "the truth", "a big lie")
		}
		seat, _ := mustClaimNick(t, voter, alice, "alice")
		mustPost(t, seat, "the truth")
		time.Sleep(10 * time.Second) // Wait for several comparisons of the state hashes.
		if !voter.Running() {
			t.Fatalf("the voter stopped: %v", voter.Err)
		}
		for _, n := range c.Others(voter) {
			logs.awaitLine(c, n, "the state of this node differs from that of others")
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
		seat, _ := mustClaimNick(t, c.Leader(), alice, "alice")
		tamperWithPost(t, bad, "the truth", "a big lie")
		mustPost(t, seat, "the truth")
		c.Await("the voter that differs stops", func() bool { return !bad.Running() })
		if !errors.As(bad.Err, new(cluster.Diverged)) {
			t.Errorf("it stopped because: %v", bad.Err)
		}
	})
}
