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
	"moniker/sshfront/limit/gate"
	"moniker/sshfront/limit/scheduler"
	"moniker/sshfront/terminal/session"
	"moniker/sshfront/text/fsmtime"
)

const (
	minTicksPerInterval = 10 // minimum number of shared ticks between two keepalives of a connection
	maxTick             = 50 * time.Millisecond

	// maxConfirmInterval keeps a long lease.ttl from delaying read positions, because a message that was read would
	// then be pushed.
	maxConfirmInterval = 2250 * time.Millisecond
)

// setTCPTimeouts makes TCP close the connection to a dead machine within limit. TCP keepalive covers an idle
// connection, and TCP_USER_TIMEOUT covers unacknowledged data. Non-TCP connections rely on SSH keepalives alone.
func setTCPTimeouts(nc net.Conn, limit time.Duration) {
	if tcp, ok := gate.Socket(nc).(*net.TCPConn); ok {
		_ = tcp.SetKeepAliveConfig(net.KeepAliveConfig{Enable: true, Idle: limit / 2, Interval: limit / 6, Count: 3})
		_ = setUserTimeout(tcp, limit)
	}
}

// tcpTimeout returns how long a peer may be silent before TCP closes the connection. It is longer than the SSH
// keepalive timeout, because TCP must not be stricter than the cluster settings.
func (s *Server) tcpTimeout() time.Duration {
	_, timeout, _ := s.keepaliveTimes()
	return max(s.Limits.Stall, 2*timeout)
}

// Heard records client activity, such as a reply, a request or typed text.
func (c *conn) Heard() {
	c.lastActivity.Store(int64(time.Since(c.startTime)))
	if c.suspended.Load() {
		c.resume()
	}
}

// silenceDuration returns the time since the last client activity.
func (c *conn) silenceDuration() time.Duration {
	return time.Since(c.startTime) - time.Duration(c.lastActivity.Load())
}

// keepaliveTimes derives three durations from the cluster settings. interval is how long a client may be silent
// before it gets a keepalive. timeout is how long it may be silent before it is considered gone. confirmInterval is
// how often a client is asked to confirm the output written to it. It is at most 2/9 of the lease TTL: lease
// renewals are a third of the TTL apart, and the node sends read positions two thirds of the way to the next renewal.
func (s *Server) keepaliveTimes() (interval, timeout, confirmInterval time.Duration) {
	s.View(func(st *fsm.State) {
		interval = fsmtime.ToDuration(st.Settings().Span(setting.KeepaliveInterval))
		timeout = interval * time.Duration(st.Settings().Get(setting.KeepaliveMisses))
		confirmInterval = fsmtime.ToDuration(st.Settings().Span(setting.LeaseTTL)) * 2 / (3 * fsm.RenewalsPerTTL)
	})
	return min(interval, timeout/2), timeout, min(confirmInterval, maxConfirmInterval)
}

// startKeepalive sends keepalives whenever the client is silent or has unconfirmed messages. No goroutine runs
// between keepalive checks. To stop the keepalives, the caller cancels ctx, closes the connection and then calls the
// returned function.
func (c *conn) startKeepalive(ctx context.Context) (wait func()) {
	var checkMu sync.Mutex // held during a keepalive check
	var timer *time.Timer
	checkMu.Lock()
	defer checkMu.Unlock()
	check := func() {
		checkMu.Lock()
		defer checkMu.Unlock()
		if pause, open := c.sendKeepaliveIfDue(ctx); open {
			timer.Reset(pause)
		}
	}
	start := func() { go check() }
	timer = time.AfterFunc(0, func() { c.srv.Scheduler.Wake(scheduler.Keepalive, scheduler.SharedQueue, start) })
	return func() {
		checkMu.Lock()
		defer checkMu.Unlock()
		timer.Stop()
	}
}

// sendKeepaliveIfDue sends a keepalive if the client has been silent or has unconfirmed messages. It returns the
// delay until the next check, or false if the connection has ended. The client's own keepalives do not confirm a
// message, because they may have been sent before the message arrived.
//
// The checks of all connections are rounded down to shared ticks, because waking the process costs more than sending
// a keepalive.
func (c *conn) sendKeepaliveIfDue(ctx context.Context) (pause time.Duration, open bool) {
	if ctx.Err() != nil {
		return 0, false
	}
	interval, timeout, confirmInterval := c.srv.keepaliveTimes()
	tick := min(interval/minTicksPerInterval, confirmInterval/minTicksPerInterval, maxTick)
	due := c.silenceDuration() >= interval-tick || slices.ContainsFunc(c.sessions(), (*session.Session).Unconfirmed)
	if due && !c.sendKeepalive(ctx, timeout) {
		return 0, false
	}
	return time.Until(time.Now().Add(min(interval-c.silenceDuration(), confirmInterval)).Truncate(tick)), true
}

// sendKeepalive sends a keepalive request and waits for the reply, which proves that the client has read all earlier
// output. The request itself has no deadline. A client that stays silent for timeout is considered gone (see
// suspension.go). sendKeepalive returns false if the connection has ended.
func (c *conn) sendKeepalive(ctx context.Context, timeout time.Duration) bool {
	ctx, answered := context.WithCancel(ctx)
	w := startWatchdog(timeout, c.silenceDuration, func() { c.waitForSilentClient(ctx, timeout) })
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

// sendProbe sends a keepalive request and reports whether the reply arrived before the connection ended. The caller
// must have acquired the c.probe semaphore. sendProbe runs the onReply callbacks and then releases the semaphore. In
// the opposite order, an ending session could complete its own probe and leave its seat before the callbacks had run.
func (c *conn) sendProbe(onReply ...func()) bool {
	defer func() { <-c.probe }()
	if _, _, err := c.ssh.SendRequest("keepalive@openssh.com", true, nil); err != nil {
		return false
	}
	for _, f := range onReply {
		f()
	}
	return true
}

// channelConn pairs a connection with one of its channels.
type channelConn struct {
	*conn
	channel ssh.Channel
	pinging chan struct{} // holds a value while a ping on the channel is unanswered; nil for a command
}

// Receipt pings the client and reports whether it replies within the time limit. A connection can have only one ping
// in flight. If it has one, Receipt also pings the channel, because a receipt that is a round trip late would hold a
// line that was typed in full view.
func (c channelConn) Receipt(limit time.Duration) bool {
	if len(c.probe) == 0 {
		return c.Answers(limit)
	}
	answered := make(chan bool, 2)
	go func() { answered <- c.Answers(limit) }() // A client may ignore the requests of its channels.
	select {
	case c.pinging <- struct{}{}:
		go func() { // exits when the channel closes, at the latest
			_, err := c.channel.SendRequest("keepalive@openssh.com", true, nil)
			<-c.pinging
			if err == nil {
				answered <- true
			}
		}()
	default:
	}
	return <-answered
}

// Answers pings the client and reports whether it replies within the time limit and still has the channel open. It
// sends no ping while an earlier one is unanswered, so that repeated calls for a silent client do not leak
// goroutines.
func (c channelConn) Answers(limit time.Duration) bool {
	timer := time.NewTimer(limit)
	defer timer.Stop()
	select {
	case c.probe <- struct{}{}:
	case <-timer.C:
		return false
	}
	answered := make(chan bool, 1)
	go func() { answered <- c.sendProbe() && c.isChannelOpen() }() // exits when the connection ends, at the latest
	select {
	case ok := <-answered:
		return ok
	case <-timer.C:
		return false
	}
}

// isChannelOpen reports whether a request can still be sent on the channel. There is no other timely way to tell,
// because a closed channel's input ends with an ordinary EOF and its context is cancelled slightly later.
func (c channelConn) isChannelOpen() bool {
	_, err := c.channel.SendRequest("keepalive@openssh.com", false, nil)
	return err == nil
}

// startCloseWatchdog starts a watchdog that drops the connection if closing a channel gets stuck. The connection of a
// suspended client is not dropped, because its terminal sessions are waiting for the client to respond again.
func (c *conn) startCloseWatchdog() *watchdog {
	began := time.Now()
	return startWatchdog(c.srv.Limits.Stall, func() time.Duration { return time.Since(began) }, func() {
		if c.isExpectedToRead() {
			c.drop(dropStuckClose)
		}
	})
}

// watchdog calls a function once a period of silence exceeds a limit, and repeatedly for as long as the silence
// lasts.
type watchdog struct {
	mu    sync.Mutex
	timer *time.Timer
	done  bool
}

// startWatchdog starts a watchdog that runs the expired callback whenever the silence function returns a duration of
// at least limit. The watchdog runs until it is stopped.
func startWatchdog(limit time.Duration, silence func() time.Duration, expired func()) *watchdog {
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
		if !w.done {
			w.timer.Reset(left)
		}
	})
	return w
}

func (w *watchdog) stopped() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.done
}

func (w *watchdog) stop() {
	w.mu.Lock()
	w.done = true
	w.timer.Stop()
	w.mu.Unlock()
}
