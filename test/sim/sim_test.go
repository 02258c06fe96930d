package sim

import (
	"flag"
	"testing"
	"testing/synctest"
	"time"

	"moniker/cluster"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/test/support/long"
)

// shortTestPattern selects the tests that run with -short, which are those about nicknames, leases and posts.
const shortTestPattern = "Name|Lease|Post"

func TestMain(m *testing.M) {
	flag.Parse()
	if run := flag.Lookup("test.run").Value; testing.Short() && run.String() == "" {
		if err := run.Set(shortTestPattern); err != nil {
			panic(err)
		}
	}
	Main(m)
}

// numTrials returns how often a test repeats a scenario with different timing. The result is n in a long run and
// smaller otherwise.
func numTrials(n int) int {
	return long.Size(1, (n+3)/4, n)
}

// skipUnlessLong skips the test unless long tests are enabled.
func skipUnlessLong(t *testing.T) {
	t.Helper()
	long.Only(t, "it simulates minutes or many restarts")
}

// A nickname is claimed through the leader, which is then isolated. The nickname must enter its grace period only
// after the lease has expired. During the grace period another user is refused, and the owner can claim it again with
// the same token.
func TestNicknameEntersGraceAfterIsolatedNodeLeaseExpires(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 3)
		defer c.Close()
		leader := c.Leader()
		seat, a := claimNick(t, leader, alice, "alice")
		if a.Code != fsm.OK {
			t.Fatalf("alice got %d", a.Code)
		}
		renewed := time.Now()
		c.Isolate(leader)
		var other *Node
		for _, n := range c.Nodes {
			if n != leader {
				other = n
			}
		}
		c.Await("the others see alice in grace", func() bool { return other.NickStatus("alice").State == lease.Grace })
		if gone := time.Since(renewed); gone < 10*time.Second || gone > 21*time.Second {
			t.Errorf("alice left held after %v, want 10 s to 21 s", gone)
		}
		if h := leader.Health().State; h < cluster.ReadOnly {
			t.Errorf("the isolated node still reports health %d", h)
		}
		if _, a := claimNick(t, other, mallory, "alice"); a.Code != fsm.Taken {
			t.Errorf("mallory in grace got %d", a.Code)
		}
		if _, back := claimNick(t, other, alice, "alice"); back.Code != fsm.OK || back.Token != a.Token {
			t.Errorf("alice came back with %+v, had token %d", back, a.Token)
		}
		c.Net.HealAll()
		c.Await("the node is with the others again", leader.IsServing)
		c.Await("the old seat is attached again", func() bool { return seat.Holds().Attached })
		awaitSameState(t, c)
	})
}

func TestAcceptedPostsSurviveKilledLeader(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 3)
		defer c.Close()
		leader := c.Leader()
		var other *Node
		for _, n := range c.Nodes {
			if n != leader {
				other = n
			}
		}
		seat, _ := claimNick(t, other, alice, "alice")
		post := func(text string) fsm.Answer {
			done := make(chan fsm.Answer, 1)
			seat.Do(func(s id.Session, tok id.Token) fsm.Command {
				return fsm.Post{Session: s, Token: tok, Room: "#lobby", Text: text}
			}, func(a fsm.Answer, err error) {
				if err != nil {
					t.Errorf("%q: %v", text, err)
				}
				done <- a
			})
			return <-done
		}
		if a := post("before"); a.Code != fsm.OK {
			t.Fatalf("before: %d", a.Code)
		}
		leader.Crash()
		at := time.Now()
		if a := post("after"); a.Code != fsm.OK {
			t.Fatalf("after: %d", a.Code)
		}
		if gap := time.Since(at); gap > 2*time.Second {
			t.Errorf("the next post was accepted after %v", gap)
		}
		leader.Start()
		c.Await("the node is back", leader.IsServing)
		for _, n := range c.Nodes {
			c.Await(n.Name+" has both", func() bool {
				var got int
				n.View(func(s *fsm.State) { got = len(s.History().Last("#lobby", 10)) })
				return got == 2
			})
		}
		awaitSameState(t, c)
	})
}

func TestClusterRestartsFromDisk(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 3)
		defer c.Close()
		_, a := claimNick(t, c.Nodes[1], alice, "alice")
		for _, n := range c.Nodes {
			n.Crash()
		}
		time.Sleep(time.Hour) // This hour does not count as cluster time, because there is no leader.
		for _, n := range c.Nodes {
			n.Start()
		}
		c.Leader()
		for _, n := range c.Nodes {
			c.Await(n.Name+" serves", n.IsServing)
		}
		if st := c.Nodes[0].NickStatus("alice"); st.State == lease.Free || st.Token != a.Token {
			t.Errorf("alice is %+v", st)
		}
		if _, b := claimNick(t, c.Nodes[2], mallory, "alice"); b.Code != fsm.Taken {
			t.Errorf("mallory got %d", b.Code)
		}
		awaitSameState(t, c)
	})
}
