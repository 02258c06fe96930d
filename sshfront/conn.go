package sshfront

import (
	"context"
	"net"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/crypto/ssh"
	"golang.org/x/time/rate"

	"moniker/sshfront/chat/host"
	"moniker/sshfront/chat/pubkey"
	"moniker/sshfront/limit/budget"
	"moniker/sshfront/terminal/resume"
	"moniker/sshfront/terminal/session"
	"moniker/sshfront/text/lang"
	"moniker/sshfront/text/render"
)

const (
	// clientCloseTimeout is how long the server waits for the client to close the connection first, so that the
	// client can read all output.
	clientCloseTimeout = 500 * time.Millisecond

	// maxSessions is how many sessions and commands a connection carries at a time, as with
	// OpenSSH's server.
	maxSessions = 10

	// A client may send one request per requestInterval, with bursts of up to requestBurst. Excess requests are
	// refused, and after maxRefusedRequests the connection is dropped.
	requestInterval    = 10 * time.Millisecond
	requestBurst       = 200
	maxRefusedRequests = 10_000
)

// dropReason is the reason for which the server drops a connection.
type dropReason string

const (
	dropSilent          dropReason = "no proof of life"
	dropStuckWrite      dropReason = "a write was stuck"
	dropStuckClose      dropReason = "a close was stuck"
	dropNoSession       dropReason = "no session was asked for"
	dropTooManyRekeys   dropReason = "new keys were asked for too often"
	dropTooManyRequests dropReason = "too much was asked for"
	dropOverBudget      dropReason = "it holds too much memory"
)

// conn is one authenticated connection. It carries up to maxSessions sessions and commands at a
// time, because OpenSSH and libraries share connections (ControlMaster).
type conn struct {
	credential // what authenticated

	srv              *Server
	net              net.Conn
	ssh              *ssh.ServerConn
	certificateFault *pubkey.CertificateFault // why the client's certificate did not admit it; may be nil
	chans            <-chan ssh.NewChannel
	reqs             <-chan *ssh.Request
	startTime        time.Time
	cameDuringStart  bool         // the node was still starting when the handshake began
	lastActivity     atomic.Int64 // time of the last client activity, relative to startTime
	requestLimit     *requestLimit
	resumeStateBytes atomic.Int64  // total size of the resume states whose sessions have not started
	closed           chan struct{} // receives one value for each channel that both sides have closed
	probe            chan struct{} // holds a value while a keepalive request is in flight

	hostKeys *hostKeyAnnouncer

	account *budget.Account
	refusal atomic.Pointer[lang.Phrase] // why new channels are currently refused; nil if they are accepted

	tooManyRekeys *atomic.Bool // the key exchange rate limit was exceeded, so the SSH library ends the connection
	evicted       atomic.Bool

	suspended atomic.Bool  // the client has stopped responding
	resumedAt atomic.Int64 // time at which the last suspension ended, relative to startTime

	mu                sync.Mutex
	channels          []*channel // the open channels, oldest first
	running           []*session.Session
	suspensionChanged chan struct{} // closed when a suspension begins or ends; nil unless a bot or a command is waiting for such a change
}

// newClient returns the connection's client, for use by one session, command or request.
func (c *conn) newClient() *host.Client {
	client := c.srv.NewClient(c.key, c.ssh.User(), c.net.RemoteAddr())
	client.Bare, client.CameDuringStart = c.bareKey, c.cameDuringStart
	client.SetCertificate(c.certifiedKey, c.certificateFault)
	return client
}

// serve runs the connection, and returns after all its goroutines have exited.
func (c *conn) serve(ctx context.Context) {
	alive, end := context.WithCancel(context.Background())
	unhook := context.AfterFunc(ctx, func() {
		time.AfterFunc(c.srv.Limits.Goodbye+2*clientCloseTimeout, func() { c.net.Close() })
	})
	defer unhook()
	c.srv.open.add(c)
	defer c.srv.open.remove(c)
	c.requestLimit, c.closed = newRequestLimit(), make(chan struct{}, maxSessions)
	var wg sync.WaitGroup
	defer c.startKeepalive(alive)()
	c.hostKeys.offerKeys(alive, &wg) // announce the keys before any channel opens, so that they arrive before the client's command ends
	c.loop(ctx, alive, &wg)
	if c.tooManyRekeys.Load() {
		c.drop(dropTooManyRekeys)
	}
	c.net.Close()
	end()
	c.drain()
	wg.Wait()
}

// loop handles global requests and new channels until the connection ends. It keeps reading requests even from a
// flooding client. If it paused, it could miss the end of the connection, which the SSH library reports only after
// all earlier requests have been read.
func (c *conn) loop(ctx, alive context.Context, wg *sync.WaitGroup) {
	idle := time.NewTimer(c.srv.Limits.Idle)
	defer idle.Stop()
	open, hadChannel := 0, false
	stopping := ctx.Done()
	for {
		select {
		case nc, ok := <-c.chans:
			if !ok {
				return
			}
			c.Heard()
			if c.acceptChannel(ctx, alive, wg, nc, open) {
				open, hadChannel = open+1, true
			}
		case r, ok := <-c.reqs:
			if !ok {
				return
			}
			c.handleGlobalRequest(ctx, wg, r)
		case <-c.hostKeys.changed:
			c.hostKeys.offerKeys(alive, wg)
		case callback := <-c.hostKeys.answered:
			for range len(c.reqs) { // the client sent these requests before its keepalive reply
				c.handleGlobalRequest(ctx, wg, <-c.reqs)
			}
			callback()
		case <-c.closed:
			open--
			mustReconnect := c.newClient().MustReconnect()
			if mustReconnect { // otherwise quick retries would keep the connection open
				c.refusal.Store(host.ReconnectText(c.srv.NodeName))
			}
			if open > 0 {
				continue
			}
			idle.Reset(c.srv.Limits.Idle)
			if ctx.Err() != nil || mustReconnect {
				idle.Reset(clientCloseTimeout)
			}
		case <-idle.C:
			if open > 0 {
				continue
			}
			if ctx.Err() == nil && !hadChannel {
				c.drop(dropNoSession)
			}
			return
		case <-stopping:
			stopping = nil
			if open == 0 {
				return
			}
		}
	}
}

// handleGlobalRequest replies to a request that does not belong to a channel.
func (c *conn) handleGlobalRequest(ctx context.Context, wg *sync.WaitGroup, r *ssh.Request) {
	c.Heard()
	switch allowed := c.allowRequest(); {
	case r.Type == resume.ReadyRequest:
		c.handleReadyRequest(r, allowed)
	case allowed && r.Type == resume.NodesRequest:
		c.handleNodesRequest(r)
	case allowed && r.Type == resume.AccountRequest:
		c.handleAccountRequest(r)
	case allowed && r.Type == proveHostKeys:
		c.hostKeys.handleProofRequest(ctx, wg, r)
	default:
		reply(r, false)
	}
}

// allowRequest counts a request and reports whether it is within the rate limit. It drops the connection after
// maxRefusedRequests refusals.
func (c *conn) allowRequest() bool {
	allowed := c.requestLimit.allow()
	if !allowed && c.requestLimit.exhausted() {
		c.drop(dropTooManyRequests)
	}
	return allowed
}

// requestLimit limits the requests of a client. Its methods are safe for concurrent use.
type requestLimit struct {
	limiter *rate.Limiter
	refused atomic.Int64 // number of requests refused for exceeding the limit
}

func newRequestLimit() *requestLimit {
	return &requestLimit{limiter: rate.NewLimiter(rate.Every(requestInterval), requestBurst)}
}

// allow counts a request, and reports whether it is within the limit.
func (l *requestLimit) allow() bool {
	if l.limiter.Allow() {
		return true
	}
	l.refused.Add(1)
	return false
}

func (l *requestLimit) exhausted() bool { return l.refused.Load() >= maxRefusedRequests }

// acceptChannel accepts or rejects a new channel, and reports whether the channel was accepted. Only session channels
// are accepted, up to maxSessions at a time.
func (c *conn) acceptChannel(ctx, alive context.Context, wg *sync.WaitGroup, nc ssh.NewChannel, numOpen int) bool {
	allowed, refusal := c.allowRequest(), c.refusal.Load()
	if refusal == nil && c.cert != nil { // otherwise a connection could wait for the end of a ban
		refusal = pubkey.CheckExpiry(c.cert, time.Now())
	}
	switch {
	case nc.ChannelType() != "session":
		_ = nc.Reject(ssh.UnknownChannelType, "moniker serves sessions only")
		return false
	case numOpen >= maxSessions:
		_ = nc.Reject(ssh.ResourceShortage, "a connection can have "+strconv.Itoa(maxSessions)+" sessions at a time")
		return false
	case !allowed:
		_ = nc.Reject(ssh.ResourceShortage, "too many requests")
		return false
	case refusal != nil:
		_ = nc.Reject(ssh.ResourceShortage, refusal.Error())
		return false
	}
	ch, reqs, err := nc.Accept()
	if err != nil {
		return false // the connection has closed, which conn.loop will detect
	}
	h := newChannel(c, ch, wg)
	h.serverCtx = ctx
	h.ctx, h.hangUp = context.WithCancel(alive)
	c.mu.Lock()
	c.channels = append(slices.Clip(c.channels), h)
	c.mu.Unlock()
	h.chargeMemory(channelBytes + len(nc.ExtraData()))
	wg.Go(func() { h.serve(reqs) })
	return true
}

// removeChannel unregisters a channel that both sides have closed, and releases its memory charge.
func (c *conn) removeChannel(h *channel) {
	c.mu.Lock()
	c.channels = slices.DeleteFunc(slices.Clone(c.channels), func(other *channel) bool { return other == h })
	c.mu.Unlock()
	h.releaseMemory()
	c.closed <- struct{}{}
}

// openChannels returns the open channels, oldest first. The caller must not modify the slice.
func (c *conn) openChannels() []*channel {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.channels
}

// drain discards all remaining requests, so that the SSH library's goroutine can exit.
func (c *conn) drain() {
	for chans, reqs := c.chans, c.reqs; chans != nil || reqs != nil; {
		select {
		case _, ok := <-chans:
			if !ok {
				chans = nil
			}
		case _, ok := <-reqs:
			if !ok {
				reqs = nil
			}
		}
	}
}

func (c *conn) addSession(s *session.Session) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.running = append(slices.Clip(c.running), s)
}

func (c *conn) removeSession(s *session.Session) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.running = slices.DeleteFunc(slices.Clone(c.running), func(other *session.Session) bool { return other == s })
}

// sessions returns the running sessions. The caller must not modify the slice.
func (c *conn) sessions() []*session.Session {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.running
}

// drop closes the connection immediately, and counts and logs the reason. Closing only the channel would block behind
// a stuck write.
func (c *conn) drop(reason dropReason) {
	if !c.evicted.CompareAndSwap(false, true) {
		return
	}
	n, text := &c.srv.counts, string(reason)
	n.evicted.Add(1)
	switch reason {
	case dropSilent:
		n.silent.Add(1)
		text += " for " + render.Ago(c.silenceDuration())
	case dropStuckWrite, dropStuckClose:
		n.stuck.Add(1)
		text += " for " + render.Ago(c.srv.Limits.Stall)
	case dropNoSession:
		n.idle.Add(1)
	case dropTooManyRekeys:
		n.rekeys.Add(1)
	case dropTooManyRequests:
		n.floods.Add(1)
	}
	c.srv.Logger.Info("connection given up", "why", text, "who", c.nameForLog(), "from", c.net.RemoteAddr())
	c.net.Close()
}

// Stuck drops the connection because a write is stuck, unless the client is suspended.
func (c *conn) Stuck() {
	if c.isExpectedToRead() {
		c.drop(dropStuckWrite)
	}
}

// nameForLog returns the nickname of one of the connection's sessions, or the key fingerprint if no session has a
// nickname.
func (c *conn) nameForLog() string {
	for _, sess := range c.sessions() {
		if name := sess.Nick(); name != "" {
			return name
		}
	}
	return string(c.key)
}

func reply(r *ssh.Request, ok bool) {
	if r.WantReply {
		_ = r.Reply(ok, nil) // an error means that the connection has closed
	}
}
