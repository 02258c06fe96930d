package replica

import (
	"errors"
	"time"

	"moniker/cluster/internal/base"
)

// A large snapshot takes seconds of CPU time, and its allocations force other goroutines to assist the garbage
// collector. Snapshots therefore pause between chunks while users are posting messages.
const (
	pauseFactor   = 4                      // ratio of a pause to the work that preceded it
	maxPause      = 100 * time.Millisecond // limits a single pause, so that one slow chunk does not use up maxTotalPause
	maxTotalPause = 30 * time.Second       // limits the total pause time of one snapshot, because the log keeps growing
	eraseShare    = 64                     // the pauses also take at most erase.within / eraseShare, because a scrub needs several snapshots
	quietTime     = time.Second            // a snapshot runs at full speed after this long without a message
)

// throttle slows one snapshot down.
type throttle struct {
	messages func() int64 // returns the number of messages that the node has applied
	env      *base.Env
	budget   time.Duration // remaining pause time

	seen    int64     // the message count at the last check
	active  time.Time // when the message count last changed
	resumed time.Time // when pause last returned
}

// newThrottle returns the throttle for a snapshot that begins now.
func (m *Machine) newThrottle() *throttle {
	t := &throttle{messages: m.messages.Load, env: m.env, budget: maxTotalPause, seen: m.messages.Load(), resumed: time.Now()}
	if within := m.Summary().EraseWithin; within > 0 {
		t.budget = min(t.budget, within/eraseShare)
	}
	return t
}

// pause sleeps between two chunks of a snapshot if users have posted recently. It returns an error if the node is
// stopping.
func (t *throttle) pause() error {
	if t.env.IsStopping() {
		return errNodeStopping
	}
	if n := t.messages(); n != t.seen {
		t.seen = n
		t.active = time.Now()
	}
	if time.Since(t.active) < quietTime {
		d := min(pauseFactor*time.Since(t.resumed), maxPause, t.budget)
		t.budget -= d
		base.Sleep(t.env.Stopped(), d)
	}
	t.resumed = time.Now()
	return nil
}

var errNodeStopping = errors.New("this node stops")
