package sim

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"moniker/cluster"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/turn"
)

const (
	alice   = id.Identity("SHA256:alice")
	mallory = id.Identity("SHA256:mallory")
)

func claimNick(t *testing.T, n *Node, identity id.Identity, name string) (*cluster.Seat, fsm.Answer) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	seat := n.Open(identity, "", func() {})
	a, err := seat.Claim(ctx, Nick(name))
	if err != nil {
		t.Fatalf("%s wanted %s through %s: %v", identity, name, n.Name, err)
	}
	return seat, a
}

// mustClaimNick opens a seat on n and claims a nickname. It fails the test if the claim is refused.
func mustClaimNick(t *testing.T, n *Node, identity id.Identity, name string) (*cluster.Seat, fsm.Answer) {
	t.Helper()
	seat, a := claimNick(t, n, identity, name)
	if a.Code != fsm.OK {
		t.Fatalf("%s wanted %s through %s and got code %d", identity, name, n.Name, a.Code)
	}
	return seat, a
}

type commandResult struct {
	a   fsm.Answer
	err error
}

// postAsync posts a message in #lobby and returns a channel that receives the result.
func postAsync(seat *cluster.Seat, text string) <-chan commandResult {
	done := make(chan commandResult, 2) // The buffer holds two results, so that a duplicate completion can be detected.
	seat.Do(func(s id.Session, tok id.Token) fsm.Command {
		return fsm.Post{Session: s, Token: tok, Room: "#lobby", Text: text}
	}, func(a fsm.Answer, err error) { done <- commandResult{a, err} })
	return done
}

// mustPost posts a message in #lobby and fails the test unless it is accepted.
func mustPost(t *testing.T, seat *cluster.Seat, text string) {
	t.Helper()
	if o := <-postAsync(seat, text); o.err != nil || o.a.Code != fsm.OK {
		t.Fatalf("%q: code %d, %v", text, o.a.Code, o.err)
	}
}

// lobbyMessages returns the texts of the node's in-memory messages in #lobby, oldest first.
func (n *Node) lobbyMessages() []string {
	var texts []string
	n.View(func(s *fsm.State) {
		for _, m := range s.History().Last("#lobby", 100000) {
			texts = append(texts, m.Text)
		}
	})
	return texts
}

// nickHeldCondition returns a function that reports whether the nickname is held in the node's local state.
func (n *Node) nickHeldCondition(name string) func() bool {
	return func() bool { return n.NickStatus(name).State == lease.Held }
}

// countEvents returns how many events of a kind the node has applied since a cursor.
func (n *Node) countEvents(since uint64, kind turn.Kind) (count int) {
	events, _, skipped := n.Feed().Next(since, 1<<20)
	if skipped > 0 {
		n.c.T.Fatalf("%d events were skipped", skipped)
	}
	for _, e := range events {
		if e.Kind == kind {
			count++
		}
	}
	return count
}

// awaitSameState waits until all nodes have the same applied index and state digest.
func awaitSameState(t *testing.T, c *Cluster) {
	t.Helper()
	c.Await("all have applied the same", func() bool {
		at, want := c.Nodes[0].Digest()
		for _, n := range c.Nodes[1:] {
			if i, d := n.Digest(); i != at || d != want {
				return false
			}
		}
		return true
	})
}

// TestUndecodableCommandIsRefused checks that a command that no replica could decode is refused
// before it reaches the log.
func TestUndecodableCommandIsRefused(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 3)
		defer c.Close()
		for _, n := range c.Nodes {
			ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
			a, err := n.Propose(ctx, fsm.AddOperator{Identity: alice, Note: strings.Repeat("x", fsm.MaxNote+1)})
			cancel()
			if err != nil || a.Code != fsm.BadName {
				t.Errorf("through %s: %v, %v", n.Name, a.Code, err)
			}
			mustClaimNick(t, n, alice, "alice")
		}
		awaitSameState(t, c)
	})
}
