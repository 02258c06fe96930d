package main

import (
	"io"
	"sync"
	"time"
)

// lossTimeout is the silence after which missing deliveries count as lost. It exceeds the 5 s for which ssh-chat
// blocks a message on a slow reader.
const lossTimeout = 6 * time.Second

// conversation lets the listeners of a pool take turns to post, and counts lost deliveries.
type conversation struct {
	pool *clientPool
	turn int // the listener that posts next

	mu           sync.Mutex
	seen         map[time.Duration][]bool // which listeners have seen each message of this run, by its timestamp
	delays       []time.Duration
	lastActivity time.Time // time of the last post or delivery
}

func newConversation() *conversation {
	c := &conversation{pool: newClientPool(), seen: map[time.Duration][]bool{}}
	c.pool.onTimestamp = c.record
	return c
}

// run posts perSecond messages per second for the given duration, and waits for their deliveries. It returns the
// latency of each delivery and the number of lost deliveries.
func (c *conversation) run(perSecond int, duration time.Duration) (delays []time.Duration, lost int) {
	// the number of messages is fixed, so that it is the same for a server that slows the clients down
	messages := max(1, int(duration.Seconds()*float64(perSecond)))
	wanted := messages * (len(c.pool.keyboards) - 1)
	for range atRate(perSecond, nil) {
		if messages == 0 {
			break
		}
		c.post()
		messages--
	}
	for c.expectsMore(wanted) {
		<-time.After(10 * time.Millisecond)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	clear(c.seen)
	delays, c.delays = c.delays, nil
	return delays, wanted - len(delays)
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

// record counts a delivery if the message belongs to this run and is new to the listener.
func (c *conversation) record(listener int, sent time.Duration) {
	now := time.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	if seen := c.seen[sent]; seen != nil && !seen[listener] {
		seen[listener], c.lastActivity = true, now
		c.delays = append(c.delays, now.Sub(c.pool.startedAt)-sent)
	}
}

// expectsMore reports whether deliveries are missing that do not count as lost yet.
func (c *conversation) expectsMore(wanted int) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.delays) < wanted && time.Since(c.lastActivity) < lossTimeout
}
