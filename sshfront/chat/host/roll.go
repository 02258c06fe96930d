package host

import (
	"context"
	"math/rand/v2"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/sshfront/chat"
	"moniker/sshfront/chat/pushstate"
	"moniker/sshfront/wakeup"
)

// A wait computes the whole roll again and again, because a deletion can take an answer back. The pause grows with the
// time that a roll takes, so that a wait in a large room uses only a small share of a core.
const (
	minRollPause    = 500 * time.Millisecond
	maxRollPause    = 10 * time.Second
	rollPauseFactor = 20
)

// maxCallLag is how long a node waits to apply a call that was sent through another node.
const maxCallLag = 2 * time.Second

// pushPoll is how often WatchPushes asks for the state of pushes. The question is cheap, unlike a roll.
const pushPoll = 500 * time.Millisecond

// AwaitRoll returns the roll of a call in the actor's room as soon as all have answered, or else after the timeout. It
// returns an error if the roll is refused or ctx ends. Any goroutine may call it.
func AwaitRoll(ctx context.Context, a chat.Actor, call id.Event, timeout time.Duration) (chat.Roll, error) {
	start := time.Now()
	for fsm.Query(a.View, (*fsm.State).Applied) < call.Index && time.Since(start) < maxCallLag {
		if !wakeup.Sleep(ctx, catchUpPoll) {
			return chat.Roll{}, context.Cause(ctx)
		}
	}
	for {
		began := time.Now()
		roll, err := a.Roll(call)
		left := timeout - time.Since(start)
		if err != nil || len(roll.Missing) == 0 || left <= 0 {
			return roll, err
		}
		pause := max(minRollPause, rollPauseFactor*time.Since(began))
		pause += rand.N(pause / 2) // so that waits which began together do not all compute at once
		if !wakeup.Sleep(ctx, min(pause, maxRollPause, left)) {
			return chat.Roll{}, context.Cause(ctx)
		}
	}
}

// WatchPushes calls warn each time that pushes become worse than the actor has been told, until the timeout passes or ctx
// ends. That happens at most twice: when they become limited, and when they begin to fail. Any goroutine may call it.
func WatchPushes(ctx context.Context, a chat.Actor, told pushstate.State, timeout time.Duration, warn func(pushstate.State)) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for told != pushstate.Failing && wakeup.Sleep(ctx, pushPoll) {
		if now := a.PushState(); now.IsTrouble() && now != told {
			told = now
			warn(now)
		}
	}
}
