package saboteur

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"moniker/cluster"
	"moniker/fsm"
	"moniker/test/sim"
)

// postingClient records which of its posts were accepted.
type postingClient struct {
	seat            *cluster.Seat
	ackBeforeCommit bool // injected bug that counts a post as accepted as soon as it is sent
	mu              sync.Mutex
	accepted        []string
}

func (c *postingClient) post(text string) {
	accept := func(ok bool) {
		c.mu.Lock()
		defer c.mu.Unlock()
		if ok && !slices.Contains(c.accepted, text) {
			c.accepted = append(c.accepted, text)
		}
	}
	if c.ackBeforeCommit {
		accept(true)
	}
	post(c.seat, text, accept)
}

func (c *postingClient) acceptedPosts() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.accepted)
}

// postsLostInLeaderCrash posts messages through the leader, isolates the leader partway through, and then crashes it.
// It returns the acknowledged posts that are missing on any node.
func postsLostInLeaderCrash(t *testing.T, ackBeforeCommit bool) (lost []string) {
	synctest.Test(t, func(t *testing.T) {
		c := sim.New(t, 3)
		defer c.Close()
		old := c.Leader()
		others := c.Others(old)
		a := &postingClient{seat: attachAlice(t, old), ackBeforeCommit: ackBeforeCommit}
		for i := range 10 {
			a.post(fmt.Sprint("line ", i))
			if i == 4 {
				c.Await("what was said so far is accepted", func() bool { return len(a.acceptedPosts()) == 5 })
				c.Isolate(old)
			}
			time.Sleep(20 * time.Millisecond)
		}
		old.Crash()
		c.Await("others go on", func() bool {
			st := others[0].Status(t.Context())
			return st.Quorum && st.Leader != old.Name && others[0].IsServing() && others[1].IsServing()
		})
		c.Net.HealAll() // the old leader's pending packets are outdated by now
		old.Start()
		c.Await("it is back", old.IsServing)
		for _, n := range c.Nodes {
			var has []string
			n.View(func(s *fsm.State) {
				for _, m := range s.History().Last("#lobby", 100) {
					has = append(has, m.Text)
				}
			})
			for _, text := range a.acceptedPosts() {
				if !slices.Contains(has, text) && !slices.Contains(lost, text) {
					lost = append(lost, text)
				}
			}
		}
		if len(a.acceptedPosts()) < 5 {
			t.Fatalf("only %d lines were accepted", len(a.acceptedPosts()))
		}
	})
	return lost
}

func TestAcceptedPostsSurviveLeaderCrash(t *testing.T) {
	if lost := postsLostInLeaderCrash(t, false); len(lost) > 0 {
		t.Errorf("accepted and lost: %q", lost)
	}
}

func TestAcknowledgingBeforeCommitIsDetected(t *testing.T) {
	lost := postsLostInLeaderCrash(t, true)
	t.Logf("accepted and lost: %q", lost)
	if len(lost) == 0 {
		t.Error("no post was lost, although posts counted as accepted before they were committed")
	}
}
