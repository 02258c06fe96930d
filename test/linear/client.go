package linear

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"moniker/cluster"
	"moniker/fsm"
	"moniker/fsm/id"
)

const room = "#lobby"

// quietFactor is how much longer clients pause during rounds.
const quietFactor = 12

// client is one simulated user who claims names, posts, reads and leaves, through any node.
type client struct {
	w     *testCluster
	lane  int
	who   id.Identity
	rand  *rand.Rand
	lines int
}

// run uses one seat after the other until the cluster stops.
func (c *client) run() {
	for c.w.running() {
		c.sleep(20, 300)
		at, ok := c.w.pick(c.rand)
		if !ok {
			continue
		}
		s := c.w.open(c.lane, c.who, at)
		if s.take(c.name(), c.timeout()) {
			c.read()
			c.useSeat(s)
		}
		c.leaveSeat(s)
	}
}

// useSeat performs random actions until the client leaves or its session or node has ended.
func (c *client) useSeat(s *seatClient) {
	for c.w.running() && c.rand.IntN(9) > 0 {
		c.sleep(20, 260)
		select {
		case <-s.at.ended:
			return
		default:
		}
		s.mu.Lock()
		dead := s.dead
		s.mu.Unlock()
		if dead {
			return
		}
		switch n := c.rand.IntN(100); {
		case n < 10:
			had := s.seat.Holds()
			if s.take(c.name(), c.timeout()) {
				if now := s.seat.Holds(); had.Attached && now.Session == had.Session && now.Token != had.Token {
					c.postStale(s.at, had)
				}
				c.read()
			}
		case n < 25:
			c.read()
		default:
			c.post(s)
		}
	}
}

// leaveSeat leaves the seat and then tries to post with its old session.
func (c *client) leaveSeat(s *seatClient) {
	had, over := s.leave(c.rand.IntN(3) > 0, c.timeout())
	if !over {
		return
	}
	c.read()
	if at, ok := c.w.pick(c.rand); ok && had.Attached && c.rand.IntN(2) == 0 {
		c.postStale(at, had)
	}
}

// post posts one to three lines at once and waits for the last answer for a while.
func (c *client) post(s *seatClient) {
	var last chan struct{}
	for range 1 + c.rand.IntN(3) {
		last, _ = s.post(c.line())
	}
	limit := time.NewTimer(c.timeout())
	defer limit.Stop()
	select {
	case <-last:
	case <-limit.C:
	case <-s.at.ended:
	}
}

// postStale posts with an ended session or an old token, which must be refused.
func (c *client) postStale(at process, had cluster.Holding) {
	op := c.w.rec.begin(&Op{
		Kind: Stale, Lane: c.lane, Who: c.who, Node: at.name, Process: at.number,
		Text: c.line(), Session: had.Session, Token: had.Token, Name: had.Nick.Key,
	})
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
	a, err := at.node.Propose(ctx, fsm.Post{Session: had.Session, Token: had.Token, Room: room, Text: op.Text})
	cancel()
	c.w.rec.end(op, func(op *Op) { setOutcome(op, a, err) })
}

// read reads all names and the room through a random node.
func (c *client) read() {
	if at, ok := c.w.pick(c.rand); ok {
		c.w.read(c.lane, at, c.w.linearizable)
	}
}

func (c *client) line() string {
	c.lines++
	return fmt.Sprintf("%d/%d", c.lane, c.lines)
}

func (c *client) name() string { return c.w.names[c.rand.IntN(len(c.w.names))] }

func (c *client) timeout() time.Duration {
	return []time.Duration{300 * time.Millisecond, 2 * time.Second, 8 * time.Second}[c.rand.IntN(3)]
}

func (c *client) sleep(from, to int) {
	d := time.Duration(from+c.rand.IntN(to-from)) * time.Millisecond
	if c.w.quiet.Load() {
		d *= quietFactor
	}
	pause(d)
}

// readLoop only reads.
func (c *client) readLoop() {
	for c.w.running() {
		c.sleep(20, 200)
		c.read()
	}
}

// readStaleLoop reads without checking that the data is current. It is a planted error.
func (c *client) readStaleLoop() {
	for c.w.running() {
		c.sleep(10, 120)
		if at, ok := c.w.pick(c.rand); ok {
			c.w.read(c.lane, at, func(process) error { return nil })
		}
	}
}

// linearizable waits until the node's state is at least as new as this call.
func (w *testCluster) linearizable(at process) error {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
	defer cancel()
	return at.node.Read(ctx)
}

// read records what a node shows after prepare.
func (w *testCluster) read(lane int, at process, prepare func(process) error) {
	op := w.rec.begin(&Op{Kind: Read, Lane: lane, Node: at.name, Process: at.number})
	err := prepare(at)
	var seen []Seen
	var lines []Line
	var clock id.Time
	at.node.View(func(st *fsm.State) {
		clock = st.Time()
		for _, name := range w.names {
			seen = append(seen, seenOf(name, st.Lease().Name(name), true))
		}
		lines = linesOf(st)
	})
	w.rec.end(op, func(op *Op) {
		if err != nil {
			op.Outcome, op.Err = Unsent, err.Error()
			return
		}
		op.Outcome, op.Seen, op.Lines, op.Clock = OK, seen, lines, clock
	})
}
