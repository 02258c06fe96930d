package client

import (
	"context"
	"fmt"
	"slices"
	"time"

	"moniker/sshfront/reconnect"
	"moniker/sshfront/wakeup"
)

const (
	reconnectInterval = time.Second            // minimum time between rounds of connection attempts
	busyPingInterval  = 250 * time.Millisecond // minimum time between pings

	// commandGrace is how much longer the client stays with a silent node while a slash command is in flight, because a
	// move leaves the command's outcome unknown. After a pause in the network, TCP may take as long again to resend.
	commandGrace = 2 * time.Second
)

// round is one pass over the nodes.
type round struct {
	nodes   []string // the nodes that have not failed yet
	failed  []error
	refusal error // a permanent refusal, which ends the round
}

// loginTimeout returns how long a node that has answered the dial may take for the login. A node without quorum does
// not answer the hello, so a node's first attempt is short if there are others.
func (l *reconnectLoop) loginTimeout(node string) time.Duration {
	if slices.Contains(l.slowNodes, node) || len(l.config.Nodes()) == 1 {
		return helloTimeout
	}
	return noQuorumTimeout
}

// withSlowNodesLast returns the nodes in the order in which they are dialled.
func (l *reconnectLoop) withSlowNodesLast(nodes []string) []string {
	var quick, slow []string
	for _, node := range nodes {
		if slices.Contains(l.slowNodes, node) {
			slow = append(slow, node)
		} else {
			quick = append(quick, node)
		}
	}
	return append(quick, slow...)
}

// beginRound waits until the next round is due, and returns it. The round has no nodes if ctx ends first.
func (l *reconnectLoop) beginRound(ctx context.Context) *round {
	if !wakeup.Sleep(ctx, time.Until(l.nextRound)) {
		return &round{}
	}
	l.nextRound = time.Now().Add(reconnectInterval)
	if l.admitted {
		return &round{nodes: reconnect.ShuffleNodes(l.config.Nodes(), l.lastNode)}
	}
	return &round{nodes: slices.Clone(l.config.Nodes())}
}

// recordFailure reports a node's error, and removes the node from the round.
func (l *reconnectLoop) recordFailure(r *round, node string, err error) {
	l.reportNodeStatus(node, err)
	r.failed = append(r.failed, fmt.Errorf("%s: %w", node, err))
	r.nodes = slices.DeleteFunc(r.nodes, func(other string) bool { return other == node })
}

// dialFirst returns a link to the node of the round that answers first. It returns nil when each node has failed, or
// ctx ends. Until then, a client that reconnects dials a failed node again, because the others may be silent.
func (l *reconnectLoop) dialFirst(ctx context.Context, r *round) *link {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	hello := l.hello()
	dial := func(ctx context.Context, node string) (*link, error) {
		k := l.openLink(node)
		if err := k.awaitAnswer(ctx, hello); err != nil {
			k.Close()
			return nil, err
		}
		return k, nil
	}
	waiting := func(silent []string) { l.reportNodeStatus(silent[0], ErrWaiting) }
	failed := func(node string, err error) (again bool) {
		if l.isPermanentError(err) {
			*r = round{refusal: err}
		} else {
			l.recordFailure(r, node, err)
		}
		if len(r.nodes) == 0 {
			cancel()
		}
		return l.reconnects()
	}
	k, _ := reconnect.Persist(ctx, l.withSlowNodesLast(r.nodes), dial, waiting, failed) // the round has the errors
	return k
}

// pinger is a connection that can test its node apart from the requests. A slow request or unread events do not delay
// the answer.
type pinger interface {
	// ping asks the node for a sign of life, and returns a channel that is closed at the next one.
	ping() <-chan struct{}
}

// watch pings a node until ctx ends: often while requests are waiting, and otherwise at the keepalive interval. If a
// ping has no answer after reconnect.Patience, watch sends the ping's channel on silent.
func (c *Client) watch(ctx context.Context, p pinger, silent chan<- (<-chan struct{})) {
	for {
		answered := p.ping()
		overdue := time.After(reconnect.Patience)
		var report chan<- (<-chan struct{})
		for waiting := true; waiting; {
			select {
			case <-overdue:
				report = silent
			case report <- answered:
				report = nil
			case <-answered:
				waiting = false
			case <-ctx.Done():
				return
			}
		}
		if !c.awaitNextPing(ctx) {
			return
		}
	}
}

// awaitNextPing waits until a ping is due. It returns false if ctx ends first.
func (c *Client) awaitNextPing(ctx context.Context) bool {
	if !wakeup.Sleep(ctx, busyPingInterval) {
		return false
	}
	select {
	case <-c.wrote: // the request may have been answered already
	default:
	}
	if !c.hasCall(func(*pendingCall) bool { return true }) {
		select {
		case <-c.wrote:
		case <-time.After(keepAliveInterval - busyPingInterval):
		case <-ctx.Done():
		}
	}
	return ctx.Err() == nil
}

// handleSilence searches for a node beside the silent connection. It returns nil if the connection answers first, which
// closes answered. The connection's session is then untouched, because the search does not log in. Otherwise it sets
// successor, if it has found a node, and returns the reason to leave.
func (c *connection) handleSilence(answered <-chan struct{}) error {
	c.reportNodeStatus(c.link.node, ErrWaiting)
	ctx, cancel := context.WithCancel(c.link.ctx)
	defer cancel()
	c.running.Go(func() {
		select {
		case <-answered:
			cancel()
		case <-ctx.Done():
		}
	})
	var found *link
	for found == nil && ctx.Err() == nil {
		found = c.dialFirst(ctx, c.beginRound(ctx))
	}
	if c.hasCall(func(pc *pendingCall) bool { return pc.written && pc.Do == "command" }) {
		wakeup.Sleep(ctx, commandGrace)
	}
	select {
	case <-answered:
		if found != nil {
			found.Close()
		}
		if c.served {
			c.reportNodeStatus(c.link.node, c.cutOff)
		}
		return nil
	default:
		c.successor = found
		return errNoAnswer
	}
}
