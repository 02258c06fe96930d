package sshfront

import (
	"context"
	"net"
	"time"

	"moniker/fsm"
	"moniker/fsm/setting"
	"moniker/sshfront/fsmtime"
	"moniker/sshfront/internal/proxy"
	"moniker/sshfront/render"
)

// A client is suspended when its laptop is closed, when ssh is stopped, or in a tunnel. To the
// others its user is gone after the usual silence: see keepaliveTimes. The connection waits for
// longer, so that the user finds the terminal as it was. Nothing is written to it meanwhile.
const (
	// TCP sends lost bytes again at growing intervals, and gives up at its user timeout. A
	// terminal that comes back would wait for minutes. But no interval reaches beyond the user
	// timeout, so this is kept tcpAhead beyond the silence so far, and moved every tcpStep.
	tcpAhead = 15 * time.Second
	tcpStep  = 5 * time.Second
)

// holdTime returns after what silence the connection of a suspended client is closed.
func (s *Server) holdTime() (hold time.Duration) {
	s.View(func(st *fsm.State) {
		hold = fsmtime.ToDuration(st.Settings().Span(setting.KeepaliveHold))
	})
	return hold
}

// awaitClient waits for a client that has been silent for end, and drops the connection when it
// has waited for too long. It returns when ctx ends, which means that the client has answered.
//
// TCP counts its user timeout from the oldest lost byte. Typing does not acknowledge that byte, so
// the timeout grows until the answer, even if the client is heard before.
func (c *conn) awaitClient(ctx context.Context, end time.Duration) {
	since := time.Now().Add(-c.silence())
	defer func() { c.setTCPTimeout(c.srv.tcpTimeout()) }()
	for ctx.Err() == nil {
		silent, hold := c.silence(), c.srv.holdTime()
		c.setTCPTimeout(min(time.Since(since), hold) + tcpAhead)
		switch {
		case silent < end: // it typed something, and has not answered yet
			c.resume()
			wait(ctx, min(tcpStep, end-silent))
		case silent >= hold:
			c.drop(noProof)
			return
		default:
			c.suspend()
			wait(ctx, min(tcpStep, hold-silent))
		}
	}
}

// suspend notifies the sessions, once, that the client has stopped responding.
func (c *conn) suspend() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.suspended.Load() {
		return
	}
	c.suspended.Store(true)
	c.srv.Logger.Info("client stands still", "for", render.Ago(c.silence()), "who", c.key, "from", c.net.RemoteAddr())
	for _, sess := range c.running {
		sess.StandStillSince(time.Now().Add(-c.silence()))
	}
	c.changedLocked()
}

// resume notifies the sessions, once, that the client responds again.
func (c *conn) resume() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.suspended.Load() {
		return
	}
	c.suspended.Store(false)
	c.resumed.Store(int64(time.Since(c.began)))
	for _, sess := range c.running {
		sess.GoOn()
	}
	c.changedLocked()
}

// suspension reports whether the client is suspended. The channel is closed when that changes.
func (c *conn) suspension() (suspended bool, changed <-chan struct{}) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.changed == nil {
		c.changed = make(chan struct{})
	}
	return c.suspended.Load(), c.changed
}

func (c *conn) changedLocked() {
	if c.changed != nil {
		close(c.changed)
		c.changed = nil
	}
}

// mayBeStuck reports whether a write that does not end is the client's fault. It is not while the client
// is suspended, nor for Limits.Stall afterwards, so that the client can read what has waited.
func (c *conn) mayBeStuck() bool {
	return !c.suspended.Load() && time.Since(c.began)-time.Duration(c.resumed.Load()) >= c.srv.Limits.Stall
}

func (c *conn) setTCPTimeout(limit time.Duration) {
	if tcp, ok := proxy.Socket(c.net).(*net.TCPConn); ok {
		_ = setUserTimeout(tcp, limit)
	}
}
