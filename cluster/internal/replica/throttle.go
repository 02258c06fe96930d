package replica

import (
	"errors"
	"time"

	"moniker/cluster/internal/base"
)

// A large snapshot takes seconds of processor time, and its garbage makes every other goroutine help the collector.
// So it pauses between its pieces while users write.
const (
	pauseFactor = 4                      // a pause is so many times as long as the work before it
	maxPause    = 100 * time.Millisecond // so that one slow piece does not use up maxPauses
	maxPauses   = 30 * time.Second       // of one snapshot together, because the log grows meanwhile
	eraseShare  = 64                     // the pauses also take at most erase.within / eraseShare, because a scrub needs several snapshots
	quietTime   = time.Second            // without a message, after which a snapshot runs at full speed
)

// throttle slows one snapshot down.
type throttle struct {
	messages func() int64 // how many the node has applied
	env      *base.Env
	budget   time.Duration // that is left for pauses

	seen    int64     // the last result of messages
	active  time.Time // when that changed
	resumed time.Time // the end of the last call of pause
}

// newThrottle returns the throttle for a snapshot that begins now.
func (m *Machine) newThrottle() *throttle {
	t := &throttle{messages: m.messages.Load, env: m.env, budget: maxPauses, seen: m.messages.Load(), resumed: time.Now()}
	if within := m.Summary().EraseWithin; within > 0 {
		t.budget = min(t.budget, within/eraseShare)
	}
	return t
}

// pause is called between two pieces. It returns an error if the node stops.
func (t *throttle) pause() error {
	if t.env.IsEnding() {
		return errStops
	}
	if n := t.messages(); n != t.seen {
		t.seen = n
		t.active = time.Now()
	}
	if time.Since(t.active) < quietTime {
		d := min(pauseFactor*time.Since(t.resumed), maxPause, t.budget)
		t.budget -= d
		base.Pause(t.env.Stopped(), d)
	}
	t.resumed = time.Now()
	return nil
}

var errStops = errors.New("this node stops")
