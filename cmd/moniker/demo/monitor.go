package demo

import (
	"context"
	"sync"
	"time"

	"moniker/cmd/moniker/admin/socket"
)

const (
	pollTimeout      = 1500 * time.Millisecond // a node needs up to 0.8 s to query its peers
	pollInterval     = 250 * time.Millisecond
	fastPollInterval = 100 * time.Millisecond // used while a command waits for the cluster to change
)

// pollResult is the result of polling all nodes with `admin status`.
type pollResult struct {
	seq    uint64 // sequence number; a poll that started later has a higher number
	status clusterStatus
}

// pollStatus queries every node that is neither paused nor removed, and stores the first status that shows a quorum
// and a leader.
func (c *controller) pollStatus(ctx context.Context) {
	c.mu.Lock()
	c.pollSeq++
	v := pollResult{seq: c.pollSeq}
	var targets []int
	for i, n := range c.nodes {
		if !n.paused && !n.removed {
			targets = append(targets, i)
		}
	}
	c.mu.Unlock()
	parentCtx := ctx
	ctx, cancel := context.WithTimeout(ctx, pollTimeout)
	answers := make(chan clusterStatus, len(targets))
	var asking sync.WaitGroup
	for _, i := range targets {
		asking.Go(func() {
			var s clusterStatus
			if c.runAdminJSON(ctx, i, &s, "status") != nil {
				s = clusterStatus{}
			}
			answers <- s
		})
	}
	for range targets {
		if s := <-answers; s.Quorum && s.Leader != "" {
			v.status = s
			break
		}
	}
	cancel()
	defer asking.Wait()
	c.mu.Lock()
	// Discard a poll that was canceled before any node reported a quorum, because it carries no information.
	if v.seq > c.lastPoll.seq && (v.status.Quorum || parentCtx.Err() == nil) {
		c.lastPoll = v
		if v.status.Quorum {
			c.voters = map[string]bool{}
			for _, n := range v.status.Nodes {
				c.voters[n.Name] = n.Voter
			}
		}
	}
	c.mu.Unlock()
	c.notifyChanged()
}

// monitor polls the cluster and reports node exits until ctx is done.
func (c *controller) monitor(ctx context.Context) {
	pause := time.NewTicker(pollInterval)
	defer pause.Stop()
	for {
		c.pollStatus(ctx)
		c.checkExitedNodes()
		select {
		case <-pause.C:
		case <-c.pollNow:
		case <-ctx.Done():
			return
		}
	}
}

// checkExitedNodes reports each unexpected node exit once. It also detects exited nodes that were restarted outside
// the demo.
func (c *controller) checkExitedNodes() {
	c.mu.Lock()
	ended, fresh := map[int]*process{}, map[int]*process{}
	for i, p := range c.nodes {
		if !p.hasExited() || p.removed || p.starting { // skip a node that is still starting, because the "start" command reports its exit
			continue
		}
		ended[i] = p
		if !p.exitReported {
			p.exitReported = true
			fresh[i] = p
		}
	}
	c.mu.Unlock()
	for i := range c.plan.Nodes {
		if p := fresh[i]; p != nil && !c.markIfRemoved(i, p) {
			c.printf("%s\n", p.exitMessage())
		}
	}
	for i, p := range ended {
		alive := c.isAlive(i)
		c.mu.Lock()
		p.startedExternally = alive
		c.mu.Unlock()
	}
}

// waitForView polls the nodes until the cluster view satisfies cond. It returns false on timeout. Polls may overlap,
// because a status request is slow while a node is unreachable.
func (c *controller) waitForView(ctx context.Context, timeout time.Duration, cond func(clusterView) bool) bool {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	c.mu.Lock()
	old := c.pollSeq
	c.mu.Unlock()
	var polls sync.WaitGroup
	defer polls.Wait()
	defer cancel()
	ticker := time.NewTicker(fastPollInterval)
	defer ticker.Stop()
	answered := make(chan struct{}, 1)
	for {
		polls.Go(func() {
			c.pollStatus(ctx)
			trySignal(answered)
		})
		for waiting := true; waiting; {
			select {
			case <-answered:
				if p, seq := c.viewWithPollNumber(); seq > old && ctx.Err() == nil && cond(p) {
					return true
				}
			case <-ticker.C:
				waiting = false
			case <-ctx.Done():
				return false
			}
		}
	}
}

// viewWithPollNumber returns the current cluster view and the sequence number of the poll that it is based on.
func (c *controller) viewWithPollNumber() (clusterView, uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	p := clusterView{leader: -1, cuts: cutLinkSet{}}
	for k := range c.cuts {
		p.cuts[k] = true
	}
	reachable := map[string]bool{}
	for _, n := range c.lastPoll.status.Nodes {
		reachable[n.Name] = n.Reachable
	}
	for i, n := range c.plan.Nodes {
		proc := c.nodes[i]
		at := nodeView{name: n.Name, voter: !proc.removed && (c.voters == nil || c.voters[n.Name]), removed: proc.removed}
		switch {
		case proc.hasExited() && !proc.startedExternally:
			at.state = down
		case proc.paused:
			at.state = paused
		case proc.starting:
			at.state = starting
		case c.lastPoll.status.Quorum && !reachable[n.Name]:
			at.state = unreachable
		}
		if n.Name == c.lastPoll.status.Leader {
			p.leader = i
		}
		p.nodes = append(p.nodes, at)
	}
	return p, c.lastPoll.seq
}

// isAlive reports whether the admin socket of node i accepts connections. The check also works for a node that was
// started outside the demo.
func (c *controller) isAlive(i int) bool {
	conn, ok := socket.Dial(c.path(c.plan.Nodes[i].Name))
	if ok {
		conn.Close()
	}
	return ok
}
