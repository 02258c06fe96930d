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

// author records which of its posts were accepted.
type author struct {
	seat         *cluster.Seat
	beforeCommit bool // the planted error: a post counts as accepted when it is sent
	mu           sync.Mutex
	accepted     []string
}

func (a *author) post(text string) {
	accept := func(ok bool) {
		a.mu.Lock()
		defer a.mu.Unlock()
		if ok && !slices.Contains(a.accepted, text) {
			a.accepted = append(a.accepted, text)
		}
	}
	if a.beforeCommit {
		accept(true)
	}
	post(a.seat, text, accept)
}

func (a *author) acceptedPosts() []string {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Clone(a.accepted)
}

// lostPosts posts through a leader that is isolated after some posts and then crashes. It returns
// the accepted posts that no node has.
func lostPosts(t *testing.T, eager bool) (lost []string) {
	synctest.Test(t, func(t *testing.T) {
		c := sim.New(t, 3)
		defer c.Close()
		old := c.Leader()
		others := c.Others(old)
		a := &author{seat: attachAlice(t, old), beforeCommit: eager}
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
			return st.Quorum && st.Leader != old.Name && others[0].Serves() && others[1].Serves()
		})
		c.Net.HealAll() // the old leader's pending packets are outdated by now
		old.Start()
		c.Await("it is back", old.Serves)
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
	if lost := lostPosts(t, false); len(lost) > 0 {
		t.Errorf("accepted and lost: %q", lost)
	}
}

func TestAcknowledgingBeforeCommitIsDetected(t *testing.T) {
	lost := lostPosts(t, true)
	t.Logf("accepted and lost: %q", lost)
	if len(lost) == 0 {
		t.Error("no post was lost, although posts counted as accepted before they were committed")
	}
}
