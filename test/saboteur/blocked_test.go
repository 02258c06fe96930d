package saboteur

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"moniker/cluster"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/turn"
	"moniker/test/sim"
)

const alice = id.Identity("SHA256:alice")

func attachAlice(t *testing.T, n *sim.Node) *cluster.Seat {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	seat := n.Open(alice, "", func() {})
	if a, err := seat.Claim(ctx, sim.Nick("alice")); err != nil || a.Code != fsm.OK {
		t.Fatalf("Claim = %v, %v, want OK", a.Code, err)
	}
	return seat
}

// post sends a message and calls done with its outcome.
func post(seat *cluster.Seat, text string, done func(ok bool)) {
	seat.Do(func(s id.Session, tok id.Token) fsm.Command {
		return fsm.Post{Session: s, Token: tok, Room: "#lobby", Text: text}
	}, func(a fsm.Answer, err error) { done(err == nil && a.Code == fsm.OK) })
}

// feedListener simulates a session that reads a node's feed and writes the messages to its connection.
type feedListener struct {
	node    *sim.Node
	cursor  uint64
	got     atomic.Int64
	blocked chan struct{} // the connection blocks until this is closed; nil if it does not block
}

func (l *feedListener) drain() {
	events, next, _ := l.node.Feed().Next(l.cursor, 1<<20)
	l.cursor = next
	for _, e := range events {
		if e.Kind != turn.Said { // other events do not matter here
			continue
		}
		if l.blocked != nil {
			<-l.blocked
		}
		l.got.Add(1)
	}
}

// start makes the listener read the node's feed in its own goroutine. Setting inline injects a bug: the node then
// writes to the listener synchronously, so a blocked listener delays the others.
func (l *feedListener) start(inline bool) (stop func()) {
	if inline {
		return l.node.Feed().Watch(l.drain)
	}
	wake, end := make(chan struct{}, 1), make(chan struct{})
	unwatch := l.node.Feed().Watch(func() {
		select {
		case wake <- struct{}{}:
		default:
		}
	})
	go func() {
		for {
			select {
			case <-wake:
				l.drain()
			case <-end:
				return
			}
		}
	}()
	return func() { unwatch(); close(end) }
}

// countDelayedListeners blocks every fifth connection of a node and returns how many of the other listeners did not
// receive all messages.
func countDelayedListeners(t *testing.T, inline bool) (waiting int) {
	const lines, users, blockEvery = 20, 50, 5 // block several listeners, because a single one might happen to be served last
	synctest.Test(t, func(t *testing.T) {
		c := sim.New(t, 3)
		defer c.Close()
		seat := attachAlice(t, c.Leader())
		node := c.Others(c.Leader())[0]
		unblock := make(chan struct{})
		var all []*feedListener
		for i := range users {
			r := &feedListener{node: node, cursor: node.Feed().Head()}
			if i%blockEvery == 0 {
				r.blocked = unblock
			}
			all = append(all, r)
			defer r.start(inline)()
		}
		for i := range lines {
			post(seat, fmt.Sprint(i), func(bool) {})
		}
		time.Sleep(time.Minute) // virtual time; a blocked session ends after 30 s
		for _, r := range all {
			if r.blocked == nil && r.got.Load() < lines {
				waiting++
			}
		}
		close(unblock)
	})
	return waiting
}

func TestBlockedListenerDelaysNoOthers(t *testing.T) {
	if n := countDelayedListeners(t, false); n > 0 {
		t.Errorf("%d listeners are delayed by blocked ones", n)
	}
}

func TestBlockingFanOutBugIsDetected(t *testing.T) {
	n := countDelayedListeners(t, true)
	t.Logf("%d listeners are delayed by blocked ones", n)
	if n == 0 {
		t.Error("no listener is delayed, although the node writes to them one after the other")
	}
}
