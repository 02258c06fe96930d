package leader

import (
	"time"

	"moniker/cluster/internal/base"
	"moniker/fsm/id"
)

// maxStep is the most that one reading of the clock adds to cluster time. If the leader or
// its disk stood still for longer, leases lose 1 s at most.
const maxStep = time.Second

// clusterClock makes cluster time from a leader's monotonic clock. It starts at the
// state's time when the leadership began. It never goes back, and never runs faster than
// the monotonic clock.
type clusterClock struct {
	anchor id.Time
	last   time.Duration // the monotonic clock at the last reading
	added  time.Duration
}

// advance returns the cluster time for a reading of the monotonic clock. stalled means
// that an entry has waited for too long to be applied. Time that passes while stalled is
// not added to cluster time.
func (c *clusterClock) advance(mono time.Duration, stalled bool) id.Time {
	elapsed := mono - c.last
	c.last = mono
	if elapsed > 0 && !stalled {
		c.added += min(elapsed, maxStep)
	}
	return c.anchor.Add(base.Span(c.added))
}
