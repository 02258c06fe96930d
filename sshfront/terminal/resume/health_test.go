package resume_test

import (
	"context"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/sshfront/terminal/resume"
	"moniker/test/support/fronttest"
	"moniker/test/support/testkey"
)

const roundTrip = 150 * time.Millisecond

// distantClient is alice's moniker chat, one roundTrip away from the nodes n1 and n2.
type distantClient struct {
	fronttest.User // only for its screen
	keys           chan []byte
	servers        map[string]*fronttest.Server
	links          map[string]*fronttest.Link

	mu     sync.Mutex
	logins []string // the node of each completed handshake
	waited []string
}

func newDistantClient(f fronttest.TwoNodeFixture) *distantClient {
	return &distantClient{
		User: fronttest.User{T: f.T}, keys: make(chan []byte, 10),
		servers: map[string]*fronttest.Server{"n1": f.H1, "n2": f.H2},
		links:   map[string]*fronttest.Link{"n1": {}, "n2": {}},
	}
}

func (c *distantClient) dial(ctx context.Context, node string) (*ssh.Client, error) {
	<-time.After(roundTrip) // TCP's handshake
	nc, err := c.servers[node].Connect()
	if err != nil {
		return nil, err
	}
	distance := &fronttest.Link{Transit: roundTrip} // outside the faults, so that a stall blocks no writer
	nc = distance.Wrap(c.links[node].Wrap(nc))
	defer context.AfterFunc(ctx, func() { nc.Close() })()
	conn, err := testkey.Handshake(nc, testkey.Login("alice", "alice"))
	if err == nil {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.logins = append(c.logins, node)
	}
	return conn, err
}

// start runs the client with the given and the learned nodes, and returns the time until its prompt.
func (c *distantClient) start(nodes []string, learned ...string) time.Duration {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	c.T.Cleanup(func() {
		cancel()
		running.Wait()
	})
	began := time.Now()
	running.Go(func() {
		_, _ = resume.Run(ctx, resume.Config{
			Nodes: nodes, Learned: func() []string { return learned }, Dial: c.dial,
			Waiting: func(nodes []string) { c.waited = nodes },
			Open: func(string) (resume.Terminal, error) {
				return resume.Terminal{Keys: c.keys, Screen: &c.Out, Term: "xterm", Size: func() (int, int) { return 80, 24 }}, nil
			},
		})
	})
	c.WaitForText("alice")
	took := time.Since(began)
	pause(2 * time.Second)
	return took
}

func (c *distantClient) assertLogins(want string) {
	c.T.Helper()
	c.mu.Lock()
	defer c.mu.Unlock()
	if got := strings.Join(c.logins, " "); got != want {
		c.T.Errorf("logged in at %q, want %q", got, want)
	}
}

func pause(d time.Duration) {
	synctest.Sleep(d)
}

func TestStartDoesNotWaitForFrozenNode(t *testing.T) {
	fronttest.WithTwoNodes(t, func(f fronttest.TwoNodeFixture) {
		healthy := newDistantClient(f).start([]string{"n1", "n2"})
		c := newDistantClient(f)
		c.links["n1"].Stall()
		if took := c.start([]string{"n1", "n2"}); took >= healthy+time.Second || c.waited[0] != "n1" {
			f.T.Errorf("the prompt took %s instead of %s, and the user was told of %q", took, healthy, c.waited)
		}
	})
}

func TestLineArrivesWithinThreeSecondsAfterNodeFallsSilent(t *testing.T) {
	for _, nodes := range [][]string{{"n1", "n2"}, {"n1"}} {
		fronttest.WithTwoNodes(t, func(f fronttest.TwoNodeFixture) {
			c := newDistantClient(f)
			f.Press(f.Bob, "/join #lobby\r")
			c.start(nodes, []string{"n1", "n2"}[len(nodes):]...)
			c.links["n1"].Stall()
			began := time.Now()
			c.keys <- []byte("still here\r")
			f.Bob.WaitForText("still here")
			if took := time.Since(began); took > 1250*time.Millisecond+9*roundTrip {
				f.T.Errorf("with %q, the line took %s", nodes, took)
			}
			c.links["n1"].Resume()
			pause(time.Minute)
			f.AssertAlicePosted("#lobby", "still here")
		})
	}
}

func TestPauseOfOwnNetworkIsShownAndMovesNobody(t *testing.T) {
	screens := map[bool]string{}
	for _, pauses := range []bool{false, true} {
		fronttest.WithTwoNodes(t, func(f fronttest.TwoNodeFixture) {
			c := newDistantClient(f)
			c.start([]string{"n1", "n2"})
			c.keys <- []byte("be")
			pause(time.Second)
			if pauses {
				c.links["n1"].Stall()
				c.links["n2"].Stall()
			}
			c.keys <- []byte("fore\r")
			pause(1300 * time.Millisecond)
			c.keys <- []byte("a draft")
			pause(700 * time.Millisecond)
			if s := c.Screen(); strings.Contains(s, "reconnecting: n1 does not answer") != pauses || !strings.Contains(s, "> a draft") {
				f.T.Errorf("after two seconds, with a pause (%t):\n%s", pauses, s)
			}
			c.links["n1"].Resume()
			c.links["n2"].Resume()
			pause(10 * time.Second)
			c.assertLogins("n1")
			f.AssertAlicePosted("#lobby", "before")
			screens[pauses] = c.Screen()
		})
	}
	if screens[true] != screens[false] {
		t.Errorf("after the pause, the screen is\n%s\nwant\n%s", screens[true], screens[false])
	}
}
