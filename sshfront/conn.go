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

	"moniker/fsm/id"
	"moniker/sshfront/internal/budget"
	"moniker/sshfront/lang"
	"moniker/sshfront/render"
	"moniker/sshfront/resume"
	"moniker/sshfront/session"
)

const (
	// closeTime is how long the client has to close first, so that it has read everything.
	closeTime = 500 * time.Millisecond

	// maxSessions is how many sessions and commands a connection carries at a time, as with
	// OpenSSH's server.
	maxSessions = 10

	// A client may send one request each requestPause, and requestBurst without a pause. More
	// are refused, and after maxRefusedRequests the connection is dropped.
	requestPause       = 10 * time.Millisecond
	requestBurst       = 200
	maxRefusedRequests = 10_000
)

// eviction is the reason for which the server drops a connection.
type eviction string

const (
	noProof     eviction = "no proof of life"
	stuckWrite  eviction = "a write was stuck"
	stuckClose  eviction = "a close was stuck"
	noSession   eviction = "no session was asked for"
	manyNewKeys eviction = "new keys were asked for too often"
	manyAsks    eviction = "too much was asked for"
	muchMemory  eviction = "it holds too much memory"
)

// conn is one authenticated connection. It carries up to maxSessions sessions and commands at a
// time, because OpenSSH and libraries share connections (ControlMaster).
type conn struct {
	srv    *Server
	net    net.Conn
	ssh    *ssh.ServerConn
	key    id.Fingerprint // that authenticated
	bare   id.Fingerprint // the key in the certificate that key stands for; "" if it stands for none
	chans  <-chan ssh.NewChannel
	reqs   <-chan *ssh.Request
	began  time.Time
	proof  atomic.Int64 // when the last sign of life came, counted from began
	asks   *requestLimit
	states atomic.Int64  // bytes of states whose sessions have not begun
	closed chan struct{} // receives one value for each channel that both sides have closed
	probe  chan struct{} // holds a value while a request for a sign of life is in flight

	hostKeys *keyOffers

	account *budget.Account
	refusal atomic.Pointer[lang.Phrase] // why it takes no channel for now; nil if it does

	rekeys  *atomic.Bool // there were too many key exchanges, so that the library ends it
	evicted atomic.Bool

	suspended atomic.Bool  // the client has stopped responding
	resumed   atomic.Int64 // when it responded again, counted from began

	mu       sync.Mutex
	channels []*channel // that are open, the oldest first
	running  []*session.Session
	changed  chan struct{} // closed when suspended changes; nil unless a bot or a command waits for it
}

// serve runs the connection, and returns after all its goroutines.
func (c *conn) serve(ctx context.Context) {
	alive, end := context.WithCancel(context.Background())
	unhook := context.AfterFunc(ctx, func() {
		time.AfterFunc(c.srv.Limits.Goodbye+2*closeTime, func() { c.net.Close() })
	})
	defer unhook()
	c.srv.open.add(c)
	defer c.srv.open.remove(c)
	c.asks, c.closed = newRequestLimit(), make(chan struct{}, maxSessions)
	var wg sync.WaitGroup
	defer c.keepalive(alive)()
	c.hostKeys.offer(alive, &wg) // before a channel opens, so that the client has heard of it when its command ends
	c.loop(ctx, alive, &wg)
	if c.rekeys.Load() {
		c.drop(manyNewKeys)
	}
	c.net.Close()
	end()
	c.drain()
	wg.Wait()
}

// loop takes requests and channels until the connection is over. It never makes the client wait,
// not even one that floods, because the library notices the end of a connection only when all
// requests before it have been taken.
func (c *conn) loop(ctx, alive context.Context, wg *sync.WaitGroup) {
	idle := time.NewTimer(c.srv.Limits.Idle)
	defer idle.Stop()
	open, talked := 0, false
	stopping := ctx.Done()
	for {
		select {
		case nc, ok := <-c.chans:
			if !ok {
				return
			}
			c.Heard()
			if c.open(ctx, alive, wg, nc, open) {
				open, talked = open+1, true
			}
		case r, ok := <-c.reqs:
			if !ok {
				return
			}
			c.answer(ctx, wg, r)
		case <-c.hostKeys.changed:
			c.hostKeys.offer(alive, wg)
		case then := <-c.hostKeys.answered:
			for range len(c.reqs) { // the client has sent these before its answer
				c.answer(ctx, wg, <-c.reqs)
			}
			then()
		case <-c.closed:
			open--
			if open > 0 {
				continue
			}
			idle.Reset(c.srv.Limits.Idle)
			if ctx.Err() != nil {
				idle.Reset(closeTime)
			}
		case <-idle.C:
			if open > 0 {
				continue
			}
			if ctx.Err() == nil && !talked {
				c.drop(noSession)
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

// answer answers a request that belongs to no channel.
func (c *conn) answer(ctx context.Context, wg *sync.WaitGroup, r *ssh.Request) {
	c.Heard()
	switch within := c.spend(); {
	case r.Type == resume.ReadyRequest:
		c.tellReady(r)
	case within && r.Type == resume.NodesRequest:
		c.listNodes(r)
	case within && r.Type == proveHostKeys:
		c.hostKeys.prove(ctx, wg, r)
	default:
		reply(r, false)
	}
}

// spend counts a request, and reports whether it is within the limit. A client that continues far
// beyond it loses its connection.
func (c *conn) spend() bool {
	within := c.asks.spend()
	if !within && c.asks.exhausted() {
		c.drop(manyAsks)
	}
	return within
}

// requestLimit limits the requests of a client. Its methods are safe for concurrent use.
type requestLimit struct {
	limiter *rate.Limiter
	over    atomic.Int64 // requests beyond the limit
}

func newRequestLimit() *requestLimit {
	return &requestLimit{limiter: rate.NewLimiter(rate.Every(requestPause), requestBurst)}
}

// spend counts a request, and reports whether it is within the limit.
func (b *requestLimit) spend() bool {
	if b.limiter.Allow() {
		return true
	}
	b.over.Add(1)
	return false
}

func (b *requestLimit) exhausted() bool { return b.over.Load() >= maxRefusedRequests }

// open accepts a session channel, if there are fewer than maxSessions.
func (c *conn) open(ctx, alive context.Context, wg *sync.WaitGroup, nc ssh.NewChannel, others int) bool {
	within, refusal := c.spend(), c.refusal.Load()
	switch {
	case nc.ChannelType() != "session":
		_ = nc.Reject(ssh.UnknownChannelType, "moniker serves sessions only")
		return false
	case others >= maxSessions:
		_ = nc.Reject(ssh.ResourceShortage, "a connection can have "+strconv.Itoa(maxSessions)+" sessions at a time")
		return false
	case !within:
		_ = nc.Reject(ssh.ResourceShortage, "too many requests")
		return false
	case refusal != nil:
		_ = nc.Reject(ssh.ResourceShortage, refusal.Error())
		return false
	}
	ch, reqs, err := nc.Accept()
	if err != nil {
		return false // the connection is over, which loop will notice
	}
	h := newChannel(c, ch, wg)
	h.server = ctx
	h.ctx, h.hangUp = context.WithCancel(alive)
	c.mu.Lock()
	c.channels = append(slices.Clip(c.channels), h)
	c.mu.Unlock()
	h.keep(channelBytes + len(nc.ExtraData()))
	wg.Go(func() { h.serve(reqs) })
	return true
}

// remove forgets a channel that both sides have closed.
func (c *conn) remove(h *channel) {
	c.mu.Lock()
	c.channels = slices.DeleteFunc(slices.Clone(c.channels), func(other *channel) bool { return other == h })
	c.mu.Unlock()
	h.release()
	c.closed <- struct{}{}
}

// openChannels returns the channels that are open, the oldest first. The caller does not write to
// the slice.
func (c *conn) openChannels() []*channel {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.channels
}

// drain takes all requests that are left, so that the library's goroutine can end.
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

// runSession runs a session, and returns its exit status.
func (c *conn) runSession(s *session.Session) int {
	c.mu.Lock()
	c.running = append(slices.Clip(c.running), s)
	c.mu.Unlock()
	defer func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.running = slices.DeleteFunc(slices.Clone(c.running), func(other *session.Session) bool { return other == s })
	}()
	return s.Run()
}

// sessions returns the sessions that run. The caller does not write to the slice.
func (c *conn) sessions() []*session.Session {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.running
}

// drop closes the connection at once, and counts and logs why. Closing the channel instead would
// wait for a write that is stuck.
func (c *conn) drop(why eviction) {
	if !c.evicted.CompareAndSwap(false, true) {
		return
	}
	n, text := &c.srv.counts, string(why)
	n.evicted.Add(1)
	switch why {
	case noProof:
		n.silent.Add(1)
		text += " for " + render.Ago(c.silence())
	case stuckWrite, stuckClose:
		n.stuck.Add(1)
		text += " for " + render.Ago(c.srv.Limits.Stall)
	case noSession:
		n.idle.Add(1)
	case manyNewKeys:
		n.rekeys.Add(1)
	case manyAsks:
		n.floods.Add(1)
	}
	c.srv.Logger.Info("connection given up", "why", text, "who", c.name(), "from", c.net.RemoteAddr())
	c.net.Close()
}

// Stuck drops the connection because a write does not end, unless the client is suspended.
func (c *conn) Stuck() {
	if c.mayBeStuck() {
		c.drop(stuckWrite)
	}
}

// name returns the name of a session, or the key if there is none, for the log.
func (c *conn) name() string {
	for _, sess := range c.sessions() {
		if name := sess.Name(); name != "" {
			return name
		}
	}
	return string(c.key)
}

func reply(r *ssh.Request, ok bool) {
	if r.WantReply {
		_ = r.Reply(ok, nil) // an error means that the connection is over
	}
}
