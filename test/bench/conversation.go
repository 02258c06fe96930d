package main

import (
	"fmt"
	"io"
	"net"
	"sync"
	"time"

	"golang.org/x/crypto/ssh"
)

const (
	// lossTimeout is the silence after which missing deliveries count as lost. It exceeds the 5 s for which ssh-chat
	// blocks a message on a slow reader.
	lossTimeout = 6 * time.Second

	probeSpacing         = 16 // one listener in so many is a probe
	fastLoginConcurrency = 24 // fills the cores, and is below the default of limit.handshakes
)

// conversation lets the listeners of a pool take turns to post, and counts lost deliveries. A few listeners are probes,
// which read at once and measure the delay. The others have a lightConn, and so leave the cores to the server.
type conversation struct {
	pool    *clientPool
	isProbe func(listener int) bool
	turn    int // the listener that posts next

	mu           sync.Mutex
	seen         map[time.Duration][]bool // which listeners have seen each message of this round, by its timestamp
	round        round
	lastActivity time.Time // time of the last post or delivery
}

// round holds the deliveries of the messages that were posted at one rate.
type round struct {
	delays          []time.Duration // of the deliveries to probes
	late            int             // number of those delays that reach maxDelay
	delivered, lost int             // numbers of deliveries to all listeners
}

func newConversation() *conversation {
	c := &conversation{pool: newClientPool(), seen: map[time.Duration][]bool{}}
	c.isProbe = func(listener int) bool { return listener%probeSpacing == probeSpacing/2 }
	c.pool.onTimestamp = c.record
	return c
}

// terminalStarter starts a client's shell on a terminal, and returns when the user can post.
type terminalStarter func(*ssh.Client) (in io.Writer, out io.Reader, err error)

// login logs in the listeners, spread over addrs. The caller must disconnect the pool, also after an error.
func (c *conversation) login(addrs []string, users int, start terminalStarter) error {
	c.pool.keyboards = make([]io.Writer, users)
	return runConcurrently(users, fastLoginConcurrency, func(i int) error {
		if err := c.addListener(addrs[i%len(addrs)], i, start); err != nil {
			return fmt.Errorf("%s: %w", userName(i), err)
		}
		return nil
	})
}

func (c *conversation) addListener(addr string, i int, start terminalStarter) error {
	conn, err := net.DialTimeout("tcp", addr, defaultTimeout)
	if err != nil {
		return err
	}
	if !c.isProbe(i) {
		light, err := newLightConn(conn.(*net.TCPConn))
		if err != nil {
			return err
		}
		defer light.loggedIn.Store(true)
		conn = light
	}
	client, err := handshake(conn, userName(i))
	if err != nil {
		return err
	}
	defer time.AfterFunc(defaultTimeout, func() { client.Close() }).Stop()
	in, out, err := start(client)
	if err != nil {
		client.Close()
		return err
	}
	c.pool.mu.Lock()
	defer c.pool.mu.Unlock()
	c.pool.clients = append(c.pool.clients, client)
	c.pool.keyboards[i] = in
	c.pool.readers.Go(func() { c.pool.recordDeliveries(i, out) })
	return nil
}

// messageCount returns how many messages a round has. The number is fixed, so that it is the same for a server that
// slows the clients down.
func messageCount(perSecond int, duration time.Duration) int {
	return max(1, int(duration.Seconds()*float64(perSecond)))
}

// talk posts perSecond messages per second for the given duration. It stops early if giveUp, which may be nil, returns
// true for the deliveries so far.
func (c *conversation) talk(perSecond int, duration time.Duration, giveUp func(round) bool) {
	messages := messageCount(perSecond, duration)
	for range atRate(perSecond, nil) {
		if messages == 0 || (giveUp != nil && giveUp(c.soFar())) {
			return
		}
		c.post()
		messages--
	}
}

func (c *conversation) soFar() round {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.round
}

// endRound waits for the deliveries of the messages that were posted since its last call, and returns them.
func (c *conversation) endRound() round {
	for c.expectsMore() {
		<-time.After(10 * time.Millisecond)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	r := c.round
	r.lost = c.missingLocked()
	c.round = round{}
	clear(c.seen)
	return r
}

// post types one message on the next listener's keyboard.
func (c *conversation) post() {
	seen := make([]bool, len(c.pool.keyboards))
	seen[c.turn] = true // the author's echo is not a delivery
	c.mu.Lock()
	sent := time.Since(c.pool.startedAt)
	c.seen[sent], c.lastActivity = seen, time.Now()
	c.mu.Unlock()
	_, _ = io.WriteString(c.pool.keyboards[c.turn], messageSentAt(sent)+"\r") // after an error, the deliveries count as lost
	c.turn = (c.turn + 1) % len(seen)
}

// record counts a delivery if the message belongs to this round and is new to the listener.
func (c *conversation) record(listener int, sent time.Duration) {
	now := time.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	seen := c.seen[sent]
	if seen == nil || seen[listener] {
		return
	}
	seen[listener], c.lastActivity = true, now
	c.round.delivered++
	if c.isProbe(listener) {
		delay := now.Sub(c.pool.startedAt) - sent
		c.round.delays = append(c.round.delays, delay)
		if delay >= maxDelay {
			c.round.late++
		}
	}
}

// expectsMore reports whether deliveries are missing that do not count as lost yet.
func (c *conversation) expectsMore() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.missingLocked() > 0 && time.Since(c.lastActivity) < lossTimeout
}

func (c *conversation) missingLocked() int {
	return len(c.seen)*(len(c.pool.keyboards)-1) - c.round.delivered
}
