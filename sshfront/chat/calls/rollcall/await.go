package rollcall

import (
	"context"
	"math/rand/v2"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/sshfront/chat"
	"moniker/sshfront/chat/calls"
	"moniker/sshfront/wakeup"
)

// A wait computes the whole roll again and again, because a deletion can take an answer back. The pause grows with the
// time that a roll takes, so that a wait in a large room uses only a small share of a core.
const (
	minRollPause    = 500 * time.Millisecond
	maxRollPause    = 10 * time.Second
	rollPauseFactor = 20
)

// A node waits this long to apply a call that was sent through another node.
const (
	maxCallLag  = 2 * time.Second
	callLagPoll = 50 * time.Millisecond
)

// Await returns the roll of a call in the actor's room as soon as all have answered, or else after the timeout. It
// returns an error if the roll is refused or ctx ends. Any goroutine may call it.
func Await(ctx context.Context, a chat.Actor, call id.Event, timeout time.Duration) (calls.Roll, error) {
	start := time.Now()
	for fsm.Query(a.View, (*fsm.State).Applied) < call.Index && time.Since(start) < maxCallLag {
		if !wakeup.Sleep(ctx, callLagPoll) {
			return calls.Roll{}, context.Cause(ctx)
		}
	}
	for {
		began := time.Now()
		roll, err := Find(a, call)
		left := timeout - time.Since(start)
		if err != nil || len(roll.Missing) == 0 || left <= 0 {
			return roll, err
		}
		pause := max(minRollPause, rollPauseFactor*time.Since(began))
		pause += rand.N(pause / 2) // so that waits which began together do not all compute at once
		if !wakeup.Sleep(ctx, min(pause, maxRollPause, left)) {
			return calls.Roll{}, context.Cause(ctx)
		}
	}
}
