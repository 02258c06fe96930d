package resume

import (
	"time"

	"moniker/sshfront/reconnect"
)

// Silence is counted in ticks, so that it does not grow while the client process is suspended.
const (
	tickInterval        = 250 * time.Millisecond
	keepaliveTicks      = 12                                     // ticks between keepalives while no input is pending
	patienceTicks       = int(reconnect.Patience / tickInterval) // ticks without a reply before the client looks for another node
	defaultTimeoutTicks = 12                                     // ticks without a reply before the client closes the connection
)

func (l *nodeSession) isSilent() bool { return l.silentTicks >= patienceTicks }

// tick sends keepalives, and acts on a node that does not reply. The client first looks for another node beside the
// open connection, so that it stays where it is if only its own network has paused.
func (c *client) tick() {
	switch l := c.link; {
	case l == nil:
	case !l.keepalivePending:
		c.sendKeepaliveIfDue(l)
	default:
		l.silentTicks++
		if l.silentTicks == patienceTicks {
			c.startOfflineEditor(l.address, time.Now().Add(-reconnect.Patience))
			c.beginNodeSearch(l.address, true)
		}
		if l.silentTicks == c.timeoutTicks {
			c.timeoutTicks = min(2*c.timeoutTicks, 8*defaultTimeoutTicks) // back off, because the network may just be slow
			l.Close()
		}
	}
	if c.local != nil {
		c.local.tick(time.Now())
	}
}

// sendKeepaliveIfDue sends a keepalive at once if input is unacknowledged. Otherwise keepalives are rare, to limit the
// load that idle users put on a node.
func (c *client) sendKeepaliveIfDue(l *nodeSession) {
	l.idleTicks++
	if l.idleTicks < keepaliveTicks && len(c.unacked) == 0 {
		return
	}
	l.keepalivePending = true
	l.idleTicks = 0
	c.running.Go(func() {
		if _, _, err := l.conn.SendRequest("keepalive@openssh.com", true, nil); err == nil {
			c.post(c.ctx, func() { c.handleKeepaliveReply(l) })
		}
	})
}

func (c *client) handleKeepaliveReply(l *nodeSession) {
	if l != c.link {
		return
	}
	l.keepalivePending = false
	c.timeoutTicks = defaultTimeoutTicks
	c.handleSignOfLife()
}

// handleSignOfLife gives the screen back to a node that was silent, and ends the search for another.
func (c *client) handleSignOfLife() {
	wasSilent := c.link.isSilent()
	c.link.silentTicks = 0
	if wasSilent {
		c.local.restore()
		c.local = nil
		c.searchIfNodeUnhealthy()
	}
}

// searchIfNodeUnhealthy starts a search for another node if the current node reports a problem, and stops the search
// when it recovers.
func (c *client) searchIfNodeUnhealthy() {
	trouble := ""
	_ = c.state.decodeField("trouble", &trouble)
	switch {
	case trouble == "":
		c.endNodeSearch()
	case len(c.Nodes)+len(c.learnedNodes()) > 1:
		c.beginNodeSearch(c.link.address, false)
	}
}
