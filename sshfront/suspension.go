package sshfront

import (
	"context"
	"net"
	"time"

	"moniker/fsm"
	"moniker/fsm/setting"
	"moniker/sshfront/limit/gate"
	"moniker/sshfront/text/fsmtime"
	"moniker/sshfront/text/render"
	"moniker/sshfront/wakeup"
)

// A client is suspended when it stops responding, for example because the laptop is asleep, ssh is stopped or the
// network is unavailable. Other users see the user leave after the normal keepalive timeout (see keepaliveTimes). The
// connection is held open for longer, so that the returning user finds the terminal unchanged. Nothing is written to
// the terminal in the meantime.
const (
	// TCP retransmits with exponential backoff, so a client that comes back could wait minutes for output. However,
	// the backoff never extends past TCP_USER_TIMEOUT. To keep the backoff short, the server sets that timeout to the
	// duration of the client's silence plus tcpTimeoutMargin, and updates it every tcpTimeoutStep.
	tcpTimeoutMargin = 15 * time.Second
	tcpTimeoutStep   = 5 * time.Second
)

// suspendedClientTimeout returns how long a suspended client may be silent before its connection is closed.
func (s *Server) suspendedClientTimeout() (hold time.Duration) {
	s.View(func(st *fsm.State) {
		hold = fsmtime.ToDuration(st.Settings().Span(setting.KeepaliveHold))
	})
	return hold
}

// waitForSilentClient suspends a client that has been silent for timeout, and drops the connection once the hold time
// has passed. It also returns when ctx ends, which means that the client has replied.
//
// TCP measures its user timeout from the oldest unacknowledged byte. Typing does not acknowledge that byte, so the
// TCP timeout is extended until the keepalive reply arrives, even if there is other client activity.
func (c *conn) waitForSilentClient(ctx context.Context, timeout time.Duration) {
	since := time.Now().Add(-c.silenceDuration())
	defer func() { c.setTCPTimeout(c.srv.tcpTimeout()) }()
	for ctx.Err() == nil {
		silent, hold := c.silenceDuration(), c.srv.suspendedClientTimeout()
		c.setTCPTimeout(min(time.Since(since), hold) + tcpTimeoutMargin)
		switch {
		case silent < timeout: // the client sent input but has not replied to the keepalive yet
			c.resume()
			wakeup.Sleep(ctx, min(tcpTimeoutStep, timeout-silent))
		case silent >= hold:
			c.drop(dropSilent)
			return
		default:
			c.suspend()
			wakeup.Sleep(ctx, min(tcpTimeoutStep, hold-silent))
		}
	}
}

// suspend notifies the connection's sessions that the client has stopped responding. It does nothing if the client is
// already suspended.
func (c *conn) suspend() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.suspended.Load() {
		return
	}
	c.suspended.Store(true)
	c.srv.Logger.Info("client stands still", "for", render.Ago(c.silenceDuration()), "who", c.key, "from", c.net.RemoteAddr())
	for _, sess := range c.running {
		sess.StandStillSince(time.Now().Add(-c.silenceDuration()))
	}
	c.notifyChangedLocked()
}

// resume notifies the connection's sessions that the client is responding again. It does nothing unless the client is
// suspended.
func (c *conn) resume() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.suspended.Load() {
		return
	}
	c.suspended.Store(false)
	c.resumedAt.Store(int64(time.Since(c.startTime)))
	for _, sess := range c.running {
		sess.GoOn()
	}
	c.notifyChangedLocked()
}

// watchSuspension reports whether the client is suspended. It also returns a channel that is closed when a suspension
// next begins or ends.
func (c *conn) watchSuspension() (suspended bool, changed <-chan struct{}) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.suspensionChanged == nil {
		c.suspensionChanged = make(chan struct{})
	}
	return c.suspended.Load(), c.suspensionChanged
}

func (c *conn) notifyChangedLocked() {
	if c.suspensionChanged != nil {
		close(c.suspensionChanged)
		c.suspensionChanged = nil
	}
}

// isExpectedToRead reports whether a blocked write should be blamed on the client. It returns false while the client
// is suspended and for Limits.Stall afterwards, so that the client has time to read its backlog.
func (c *conn) isExpectedToRead() bool {
	return !c.suspended.Load() && time.Since(c.startTime)-time.Duration(c.resumedAt.Load()) >= c.srv.Limits.Stall
}

func (c *conn) setTCPTimeout(limit time.Duration) {
	if tcp, ok := gate.Socket(c.net).(*net.TCPConn); ok {
		_ = setUserTimeout(tcp, limit)
	}
}
