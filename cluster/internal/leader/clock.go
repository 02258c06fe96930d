package leader

import (
	"time"

	"moniker/cluster/internal/base"
	"moniker/fsm/id"
)

// maxStep is the most that one clock reading can advance cluster time. A stall of the leader or its disk, however
// long, therefore uses up at most 1 s of each lease.
const maxStep = time.Second

// clusterClock derives cluster time from the leader's monotonic clock. It starts at the time that the state had when
// the leadership began. It never goes backwards and never runs faster than the monotonic clock.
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
	return c.anchor.Add(base.ClusterDuration(c.added))
}
