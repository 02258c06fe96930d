package demo

import (
	"context"
	"sync"
	"time"

	"moniker/cmd/moniker/socket"
)

const (
	lookWithin = 1500 * time.Millisecond // a node needs up to 0.8 s to ask the others
	lookPause  = 250 * time.Millisecond
	lookAhead  = 100 * time.Millisecond // while a command waits for a change
)

// view is the best answer of the nodes to `admin status`.
type view struct {
	ticket uint64 // a newer view has a higher one
	status status
}

// update asks every node that may answer, and stores the best answer: the first one from a
// node that reaches a majority.
func (c *control) update(ctx context.Context) {
	c.mu.Lock()
	c.asked++
	v := view{ticket: c.asked}
	var which []int
	for i, n := range c.nodes {
		if !n.paused && !n.out {
			which = append(which, i)
		}
	}
	c.mu.Unlock()
	wanted := ctx
	ctx, cancel := context.WithTimeout(ctx, lookWithin)
	answers := make(chan status, len(which))
	var asking sync.WaitGroup
	for _, i := range which {
		asking.Go(func() {
			var s status
			if c.callJSON(ctx, i, &s, "status") != nil {
				s = status{}
			}
			answers <- s
		})
	}
	for range which {
		if s := <-answers; s.Quorum && s.Leader != "" {
			v.status = s
			break
		}
	}
	cancel()
	defer asking.Wait()
	c.mu.Lock()
	// A view that was cancelled without a majority has no information.
	if v.ticket > c.seen.ticket && (v.status.Quorum || wanted.Err() == nil) {
		c.seen = v
		if v.status.Quorum {
			c.voters = map[string]bool{}
			for _, n := range v.status.Nodes {
				c.voters[n.Name] = n.Voter
			}
		}
	}
	c.mu.Unlock()
	c.notify()
}

// monitor keeps the picture up to date and prints which node ended, until ctx ends.
func (c *control) monitor(ctx context.Context) {
	pause := time.NewTicker(lookPause)
	defer pause.Stop()
	for {
		c.update(ctx)
		c.checkEnded()
		select {
		case <-pause.C:
		case <-c.look:
		case <-ctx.Done():
			return
		}
	}
}

// checkEnded prints once for each node that it ended by itself, and finds out whether another
// process has started it again.
func (c *control) checkEnded() {
	c.mu.Lock()
	ended, fresh := map[int]*process{}, map[int]*process{}
	for i, p := range c.nodes {
		if !p.ended() || p.out || p.starting { // the command that starts a node reports its end
			continue
		}
		ended[i] = p
		if !p.reported {
			p.reported = true
			fresh[i] = p
		}
	}
	c.mu.Unlock()
	for i := range c.plan.Nodes {
		if p := fresh[i]; p != nil && !c.leaveOutRemoved(i, p) {
			c.printf("%s\n", p.endText())
		}
	}
	for i, p := range ended {
		alive := c.alive(i)
		c.mu.Lock()
		p.outside = alive
		c.mu.Unlock()
	}
}

// until updates the picture until fine accepts it. It returns false if that takes longer than
// within. An answer is slow while a node cannot be reached, so updates do not wait for each
// other.
func (c *control) until(ctx context.Context, within time.Duration, fine func(picture) bool) bool {
	ctx, cancel := context.WithTimeout(ctx, within)
	c.mu.Lock()
	old := c.asked
	c.mu.Unlock()
	var looking sync.WaitGroup
	defer looking.Wait()
	defer cancel()
	again := time.NewTicker(lookAhead)
	defer again.Stop()
	answered := make(chan struct{}, 1)
	for {
		looking.Go(func() {
			c.update(ctx)
			signalTo(answered)
		})
		for waiting := true; waiting; {
			select {
			case <-answered:
				if p, ticket := c.picture(); ticket > old && ctx.Err() == nil && fine(p) {
					return true
				}
			case <-again.C:
				waiting = false
			case <-ctx.Done():
				return false
			}
		}
	}
}

// picture returns what is known now, and the ticket of the view in it.
func (c *control) picture() (picture, uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	p := picture{leader: -1, cuts: cuts{}}
	for k := range c.cuts {
		p.cuts[k] = true
	}
	reachable := map[string]bool{}
	for _, n := range c.seen.status.Nodes {
		reachable[n.Name] = n.Reachable
	}
	for i, n := range c.plan.Nodes {
		own := c.nodes[i]
		at := nodePicture{name: n.Name, voter: !own.out && (c.voters == nil || c.voters[n.Name]), out: own.out}
		switch {
		case own.ended() && !own.outside:
			at.condition = down
		case own.paused:
			at.condition = paused
		case own.starting:
			at.condition = starting
		case c.seen.status.Quorum && !reachable[n.Name]:
			at.condition = silent
		}
		if n.Name == c.seen.status.Leader {
			p.leader = i
		}
		p.nodes = append(p.nodes, at)
	}
	return p, c.seen.ticket
}

// alive reports whether node i answers, whichever process started it.
func (c *control) alive(i int) bool {
	conn, ok := socket.Dial(c.path(c.plan.Nodes[i].Name))
	if ok {
		conn.Close()
	}
	return ok
}
