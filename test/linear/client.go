package linear

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"moniker/cluster"
	"moniker/fsm"
	"moniker/fsm/id"
)

const room = "#lobby"

// throttleFactor is the factor by which clients lengthen their pauses while a plan's fault rounds and bursts run.
const throttleFactor = 12

// client is a simulated user who claims nicknames, posts, reads and leaves through random nodes.
type client struct {
	w        *testCluster
	clientID int
	identity id.Identity
	rand     *rand.Rand
	lines    int
}

// run repeatedly opens a seat, uses it and leaves it, until the run ends.
func (c *client) run() {
	for c.w.isRunning() {
		c.sleep(20, 300)
		proc, ok := c.w.randomProcess(c.rand)
		if !ok {
			continue
		}
		s := c.w.openSeat(c.clientID, c.identity, proc)
		if s.claim(c.randomNick(), c.randomTimeout()) {
			c.read()
			c.runRandomActions(s)
		}
		c.leaveSeat(s)
	}
}

// runRandomActions performs random actions until the client leaves or its session or node has ended.
func (c *client) runRandomActions(s *recordingSeat) {
	for c.w.isRunning() && c.rand.IntN(9) > 0 {
		c.sleep(20, 260)
		select {
		case <-s.proc.ended:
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
			held := s.seat.Holds()
			if s.claim(c.randomNick(), c.randomTimeout()) {
				if now := s.seat.Holds(); held.Attached && now.Session == held.Session && now.Token != held.Token {
					c.postWithStaleSessionOrToken(s.proc, held)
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
func (c *client) leaveSeat(s *recordingSeat) {
	held, ended := s.leave(c.rand.IntN(3) > 0, c.randomTimeout())
	if !ended {
		return
	}
	c.read()
	if proc, ok := c.w.randomProcess(c.rand); ok && held.Attached && c.rand.IntN(2) == 0 {
		c.postWithStaleSessionOrToken(proc, held)
	}
}

// post sends one to three messages at once and waits, with a timeout, for the response to the last message.
func (c *client) post(s *recordingSeat) {
	var last chan struct{}
	for range 1 + c.rand.IntN(3) {
		last, _ = s.post(c.nextMessage())
	}
	limit := time.NewTimer(c.randomTimeout())
	defer limit.Stop()
	select {
	case <-last:
	case <-limit.C:
	case <-s.proc.ended:
	}
}

// postWithStaleSessionOrToken posts with an ended session or an old token, which must be refused.
func (c *client) postWithStaleSessionOrToken(proc process, held cluster.Holding) {
	op := c.w.rec.begin(&Op{
		Kind: StalePost, ClientID: c.clientID, Identity: c.identity, Node: proc.name, Process: proc.number,
		Text: c.nextMessage(), Session: held.Session, Token: held.Token, Name: held.Nick.Key,
	})
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
	a, err := proc.node.Propose(ctx, fsm.Post{Session: held.Session, Token: held.Token, Room: room, Text: op.Text})
	cancel()
	c.w.rec.end(op, func(op *Op) { setOutcome(op, a, err) })
}

// read reads all nicknames and the room through a random node.
func (c *client) read() {
	if proc, ok := c.w.randomProcess(c.rand); ok {
		c.w.recordRead(c.clientID, proc, c.w.readBarrier)
	}
}

func (c *client) nextMessage() string {
	c.lines++
	return fmt.Sprintf("%d/%d", c.clientID, c.lines)
}

func (c *client) randomNick() string { return c.w.names[c.rand.IntN(len(c.w.names))] }

func (c *client) randomTimeout() time.Duration {
	return []time.Duration{300 * time.Millisecond, 2 * time.Second, 8 * time.Second}[c.rand.IntN(3)]
}

func (c *client) sleep(from, to int) {
	d := time.Duration(from+c.rand.IntN(to-from)) * time.Millisecond
	if c.w.throttled.Load() {
		d *= throttleFactor
	}
	pause(d)
}

// readLoop performs linearizable reads until the run ends.
func (c *client) readLoop() {
	for c.w.isRunning() {
		c.sleep(20, 200)
		c.read()
	}
}

// readBarrier waits until the node has applied every entry that was committed before the call.
func (w *testCluster) readBarrier(proc process) error {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
	defer cancel()
	return proc.node.Read(ctx)
}

// recordRead calls prepare, reads the room, the random clients' nicknames and extraNicks from the node's state, and
// records the result as a Read operation.
func (w *testCluster) recordRead(clientID int, proc process, prepare func(process) error, extraNicks ...string) {
	op := w.rec.begin(&Op{Kind: Read, ClientID: clientID, Node: proc.name, Process: proc.number})
	err := prepare(proc)
	var seen []ObservedNick
	var lines []Message
	var clock id.Time
	proc.node.View(func(st *fsm.State) {
		clock = st.Time()
		for _, name := range slices.Concat(w.names, extraNicks) {
			seen = append(seen, newObservedNick(name, st.Lease().Nick(name), true))
		}
		lines = roomMessages(st)
	})
	w.rec.end(op, func(op *Op) {
		if err != nil {
			op.Outcome, op.Err = Unsent, err.Error()
			return
		}
		op.Outcome, op.ObservedNicks, op.Messages, op.ClusterTime = OK, seen, lines, clock
	})
}
