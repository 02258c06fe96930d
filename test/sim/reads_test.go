package sim

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"moniker/cluster"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/member"
)

func readBarrier(n *Node, limit time.Duration) error {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	return n.Read(ctx)
}

func TestReadShowsPostsAcknowledgedByOtherNodes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 3)
		defer c.Close()
		for _, a := range c.Nodes {
			for _, b := range c.Nodes {
				c.Net.SetLatency(a.Name, b.Name, 3*time.Millisecond)
			}
		}
		seats := make([]*cluster.Seat, 3)
		for i, n := range c.Nodes {
			seats[i], _ = mustClaimNick(t, n, alice, "alice")
		}
		for i := range 60 {
			text := fmt.Sprint("line ", i)
			mustPost(t, seats[i%3], text)
			if i%20 == 10 { // force a leader change
				leader := c.Leader()
				c.Isolate(leader)
				time.Sleep(800 * time.Millisecond)
				c.Net.HealAll()
			}
			n := c.Nodes[(i+1+i/3%2)%3]
			if err := readBarrier(n, 5*time.Second); err != nil {
				t.Fatalf("reading through %s: %v", n.Name, err)
			}
			if !slices.Contains(n.lobbyMessages(), text) {
				t.Fatalf("%q was acknowledged by %s and %s does not show it", text, c.Nodes[i%3].Name, n.Name)
			}
		}
	})
}

func TestIsolatedLeaderRefusesReads(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 3)
		defer c.Close()
		leader := c.Leader()
		c.Isolate(leader)
		if err := readBarrier(leader, 100*time.Millisecond); !errors.Is(err, cluster.ErrNoLeader) {
			t.Errorf("while it believes it leads: %v", err)
		}
		time.Sleep(2 * time.Second)
		other := c.Others(leader)[0]
		seat, _ := mustClaimNick(t, other, alice, "alice")
		mustPost(t, seat, "meanwhile")
		if err := readBarrier(leader, 5*time.Second); !errors.Is(err, cluster.ErrNoLeader) {
			t.Errorf("after others led: %v", err)
		}
		c.Net.HealAll()
		if err := readBarrier(leader, 5*time.Second); err != nil {
			t.Errorf("after the heal: %v", err)
		}
		if !slices.Contains(leader.lobbyMessages(), "meanwhile") {
			t.Error("it reads an old state")
		}
	})
}

// The leader's disk is blocked, so that the leader does not notice that it is isolated. When the disk resumes,
// responses to old heartbeats have just arrived, but the other nodes have elected a new leader. The old leader must
// not serve a stale read.
func TestStaleHeartbeatResponsesDoNotConfirmLeadership(t *testing.T) {
	t.Parallel()
	for i := range numTrials(12) {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := New(t, 3)
				defer c.Close()
				old := c.Leader()
				others := c.Others(old)
				seat, _ := mustClaimNick(t, others[0], alice, "alice")
				token, cmd, err := cluster.NewToken(member.NonVoter, time.Hour, "")
				c.must(err)
				c.must(old.Do(cmd))
				release := old.disk.hang(func(l *raft.Log) bool { return l.Type == raft.LogConfiguration })
				c.must(old.Do(fsm.AddMember{Token: token.ID, Node: "nobody", Name: "nobody", Peer: "nobody:1"}))
				synctest.Wait()
				for _, o := range others {
					c.Net.Cut(o.Name, old.Name) // stall the heartbeat responses
				}
				time.Sleep(100 * time.Millisecond)
				for _, o := range others {
					c.Net.Cut(old.Name, o.Name)
				}
				mustPost(t, seat, "meanwhile")
				got := make(chan error, 1)
				go func() { got <- readBarrier(old, time.Second) }()
				synctest.Wait()
				for _, o := range others {
					c.Net.Heal(o.Name, old.Name)
				}
				release()
				if err := <-got; err == nil && !slices.Contains(old.lobbyMessages(), "meanwhile") {
					t.Error("it read a state that others had left behind")
				}
				c.Net.HealAll()
			})
		})
	}
}

// A pending read without a deadline must return an error when its node stops.
func TestStoppingNodeEndsPendingReads(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 3)
		defer c.Close()
		away := c.Others(c.Leader())[0]
		for _, o := range c.Others(away) {
			c.Net.Cut(o.Name, away.Name)
		}
		got := make(chan error, 1)
		go func() { got <- away.Read(context.Background()) }()
		time.Sleep(time.Second)
		away.Crash()
		if err := <-got; !errors.Is(err, cluster.ErrNoLeader) {
			t.Error(err)
		}
	})
}

// A follower acknowledges a committed post to its client before the leader has applied the entry. A read through the
// leader must wait for that entry.
func TestReadWaitsForUnappliedEntries(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 3)
		defer c.Close()
		leader := c.Leader()
		onLeader, _ := mustClaimNick(t, leader, alice, "alice")
		elsewhere, _ := mustClaimNick(t, c.Others(leader)[0], mallory, "mallory")

		applying, resume := make(chan struct{}), make(chan struct{})
		onLeader.Do(func(s id.Session, tok id.Token) fsm.Command {
			return fsm.Post{Session: s, Token: tok, Room: "#lobby", Text: "first"}
		}, func(fsm.Answer, error) { // called by the goroutine that applies entries on the leader
			close(applying)
			<-resume
		})
		<-applying
		mustPost(t, elsewhere, "second")
		time.AfterFunc(200*time.Millisecond, func() { close(resume) })
		if err := readBarrier(leader, 5*time.Second); err != nil {
			t.Fatal(err)
		}
		if !slices.Contains(leader.lobbyMessages(), "second") {
			t.Error("the read does not show a line that was acknowledged before it began")
		}
	})
}
