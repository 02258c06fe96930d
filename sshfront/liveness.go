package sshfront

import (
	"context"
	"net"
	"slices"
	"sync"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/fsm"
	"moniker/fsm/setting"
	"moniker/sshfront/fsmtime"
	"moniker/sshfront/internal/proxy"
	"moniker/sshfront/internal/scheduler"
	"moniker/sshfront/session"
)

const (
	beats       = 10 // in the pause between two keepalives of a connection, at least
	longestBeat = 50 * time.Millisecond
)

// setTCPTimeouts makes TCP close the connection to a dead machine within limit. Keepalive does
// so while the connection is idle, and TCP_USER_TIMEOUT while sent bytes are not acknowledged. A
// connection that is not TCP has only the method keepalive.
func setTCPTimeouts(nc net.Conn, limit time.Duration) {
	if tcp, ok := proxy.Socket(nc).(*net.TCPConn); ok {
		_ = tcp.SetKeepAliveConfig(net.KeepAliveConfig{Enable: true, Idle: limit / 2, Interval: limit / 6, Count: 3})
		_ = setUserTimeout(tcp, limit)
	}
}

// tcpTimeout returns after what silence TCP closes a connection. That is later than the method
// keepalive does, because TCP must not be stricter than the settings of the cluster.
func (s *Server) tcpTimeout() time.Duration {
	_, end, _ := s.keepaliveTimes()
	return max(s.Limits.Stall, 2*end)
}

// Heard records a sign of life: an answer, a request or typed text.
func (c *conn) Heard() {
	c.proof.Store(int64(time.Since(c.began)))
	if c.suspended.Load() {
		c.resume()
	}
}

// silence returns the time since the last sign of life.
func (c *conn) silence() time.Duration { return time.Since(c.began) - time.Duration(c.proof.Load()) }

// keepaliveTimes returns after what silence a client is asked for a sign of life, after what silence its
// connection is closed, and how often it is asked to confirm what was written to it. The node sends read
// positions in the last third of the time between two renewals, which is a third of the ttl.
func (s *Server) keepaliveTimes() (ask, end, confirm time.Duration) {
	s.View(func(st *fsm.State) {
		ask = fsmtime.ToDuration(st.Settings().Span(setting.KeepaliveInterval))
		end = ask * time.Duration(st.Settings().Get(setting.KeepaliveMisses))
		confirm = fsmtime.ToDuration(st.Settings().Span(setting.LeaseTTL)) * 2 / (3 * fsm.RenewalsPerTTL)
	})
	return min(ask, end/2), end, confirm
}

// keepalive asks a client for a sign of life while it is silent, and while messages were written that it
// has not confirmed, until ctx ends. It has a goroutine only while it looks. The caller ends ctx and the
// connection, and then calls wait.
func (c *conn) keepalive(ctx context.Context) (wait func()) {
	var looking sync.Mutex // is held while the client is asked
	var timer *time.Timer
	looking.Lock()
	defer looking.Unlock()
	look := func() {
		looking.Lock()
		defer looking.Unlock()
		if pause, open := c.askIfDue(ctx); open {
			timer.Reset(pause)
		}
	}
	start := func() { go look() }
	timer = time.AfterFunc(0, func() { c.srv.Scheduler.Wake(scheduler.Keepalive, scheduler.Shared, start) })
	return func() {
		looking.Lock()
		defer looking.Unlock()
		timer.Stop()
	}
}

// askIfDue returns the time until its next call, or false if the connection is over. The client's own
// keepalives confirm no message, because it may have sent them before.
//
// The calls of all connections fall on common beats, a little early, because waking the process costs more
// than asking.
func (c *conn) askIfDue(ctx context.Context) (pause time.Duration, open bool) {
	if ctx.Err() != nil {
		return 0, false
	}
	ask, end, confirm := c.srv.keepaliveTimes()
	beat := min(ask/beats, confirm/beats, longestBeat)
	due := c.silence() >= ask-beat || slices.ContainsFunc(c.sessions(), (*session.Session).Unconfirmed)
	if due && !c.ask(ctx, end) {
		return 0, false
	}
	return time.Until(time.Now().Add(min(ask-c.silence(), confirm)).Truncate(beat)), true
}

// ask sends a request and waits for its answer. The answer proves that the client has read what
// was written before the request. The request itself has no time limit. After a silence of end
// the client counts as gone: see suspension.go. ask reports false if the connection is over.
func (c *conn) ask(ctx context.Context, end time.Duration) bool {
	ctx, answered := context.WithCancel(ctx)
	w := watch(end, c.silence, func() { c.awaitClient(ctx, end) })
	c.probe <- struct{}{}
	var seen []func()
	for _, sess := range c.sessions() {
		seen = append(seen, sess.Written())
	}
	ok := c.sendProbe(seen...)
	answered()
	w.stop()
	if ok {
		c.Heard()
	}
	return ok
}

// sendProbe asks for a sign of life, and reports whether it came before the connection ended. The
// caller has filled c.probe, and sendProbe empties it. After an answer it first calls then, because a
// session that ends leaves its seat as soon as it has had its own turn in Answers.
func (c *conn) sendProbe(then ...func()) bool {
	defer func() { <-c.probe }()
	if _, _, err := c.ssh.SendRequest("keepalive@openssh.com", true, nil); err != nil {
		return false
	}
	for _, f := range then {
		f()
	}
	return true
}

// link is the connection as one of its channels uses it.
type link struct {
	*conn
	channel ssh.Channel
}

// Answers reports whether the client answers within limit, and has not closed the channel. It sends no
// request while an earlier one is unanswered, so that repeated calls for a silent client leave no goroutines.
func (l link) Answers(limit time.Duration) bool {
	timer := time.NewTimer(limit)
	defer timer.Stop()
	select {
	case l.probe <- struct{}{}:
	case <-timer.C:
		return false
	}
	answered := make(chan bool, 1)
	go func() { answered <- l.sendProbe() && l.open() }() // it ends with the connection at the latest
	select {
	case ok := <-answered:
		return ok
	case <-timer.C:
		return false
	}
}

// open reports whether the channel still takes a request. The input of a closed channel ends like any
// other, and its context ends only a moment later.
func (l link) open() bool {
	_, err := l.channel.SendRequest("keepalive@openssh.com", false, nil)
	return err == nil
}

// guardClose returns a watchdog that drops the connection if closing a channel is stuck. A client that
// is suspended is excused, because its terminals wait for it.
func (c *conn) guardClose() *watchdog {
	began := time.Now()
	return watch(c.srv.Limits.Stall, func() time.Duration { return time.Since(began) }, func() {
		if c.mayBeStuck() {
			c.drop(stuckClose)
		}
	})
}

// watchdog calls a function when there has been silence for a time, and again for as long as the
// silence lasts.
type watchdog struct {
	mu    sync.Mutex
	timer *time.Timer
	over  bool
}

// watch returns a watchdog that calls expired until it is stopped.
func watch(limit time.Duration, silence func() time.Duration, expired func()) *watchdog {
	w := &watchdog{}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.timer = time.AfterFunc(max(limit-silence(), limit/2), func() {
		left := limit - silence()
		if left <= 0 && !w.stopped() {
			expired()
			left = limit / 2
		}
		w.mu.Lock()
		defer w.mu.Unlock()
		if !w.over {
			w.timer.Reset(left)
		}
	})
	return w
}

func (w *watchdog) stopped() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.over
}

func (w *watchdog) stop() {
	w.mu.Lock()
	w.over = true
	w.timer.Stop()
	w.mu.Unlock()
}
