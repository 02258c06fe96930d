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
	if a, err := seat.Take(ctx, sim.Name("alice")); err != nil || a.Code != fsm.OK {
		t.Fatalf("%v, %v", a.Code, err)
	}
	return seat
}

// post posts a line and calls done with its outcome.
func post(seat *cluster.Seat, text string, done func(ok bool)) {
	seat.Do(func(s id.Session, tok id.Token) fsm.Command {
		return fsm.Post{Session: s, Token: tok, Room: "#lobby", Text: text}
	}, func(a fsm.Answer, err error) { done(err == nil && a.Code == fsm.OK) })
}

// listener reads a node's feed as a session does and writes it to its connection.
type listener struct {
	node    *sim.Node
	at      uint64
	got     atomic.Int64
	blocked chan struct{} // the connection blocks until this is closed; nil if it does not block
}

func (r *listener) drain() {
	events, next, _ := r.node.Feed().Next(r.at, 1<<20)
	r.at = next
	for _, e := range events {
		if e.Kind != turn.Said { // other events do not matter here
			continue
		}
		if r.blocked != nil {
			<-r.blocked
		}
		r.got.Add(1)
	}
}

// start lets the listener read in a goroutine of its own. With inline, the node itself writes to
// each listener before it continues with the next. That is the planted error.
func (r *listener) start(inline bool) (stop func()) {
	if inline {
		return r.node.Feed().Watch(r.drain)
	}
	wake, end := make(chan struct{}, 1), make(chan struct{})
	unwatch := r.node.Feed().Watch(func() {
		select {
		case wake <- struct{}{}:
		default:
		}
	})
	go func() {
		for {
			select {
			case <-wake:
				r.drain()
			case <-end:
				return
			}
		}
	}()
	return func() { unwatch(); close(end) }
}

// countDelayed returns how many listeners did not get all lines while every fifth connection of
// their node is blocked.
func countDelayed(t *testing.T, inline bool) (waiting int) {
	const lines, people, darkOf = 20, 50, 5 // more than one is blocked, because a single one might be the last in order
	synctest.Test(t, func(t *testing.T) {
		c := sim.New(t, 3)
		defer c.Close()
		seat := attachAlice(t, c.Leader())
		node := c.Others(c.Leader())[0]
		dark := make(chan struct{})
		var all []*listener
		for i := range people {
			r := &listener{node: node, at: node.Feed().Head()}
			if i%darkOf == 0 {
				r.blocked = dark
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
		close(dark)
	})
	return waiting
}

func TestBlockedListenerDelaysNoOthers(t *testing.T) {
	if n := countDelayed(t, false); n > 0 {
		t.Errorf("%d listeners are delayed by blocked ones", n)
	}
}

func TestSequentialWritesAreDetected(t *testing.T) {
	n := countDelayed(t, true)
	t.Logf("%d listeners are delayed by blocked ones", n)
	if n == 0 {
		t.Error("no listener is delayed, although the node writes to them one after the other")
	}
}
