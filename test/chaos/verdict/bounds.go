package verdict

import (
	"cmp"
	"slices"
	"time"

	"moniker/test/chaos/record"
)

// Limits that a run is checked against, in addition to its TTL, Grace and KeepaliveTimeout. They are generous,
// because one machine runs the nodes, the clients and other programs.
const (
	// recoveryMax is how long the cluster may take to accept posts again after a fault. If the fault leaves a working
	// majority, the time is measured from the start of the fault. Otherwise it is measured from the repair.
	recoveryMax = 5 * time.Second
	// postMax is the maximum latency of a post while only client faults are active.
	postMax = 3 * time.Second
	// reclaimMax is the maximum time for a reconnecting owner to get the nickname back while no node fault is active.
	reclaimMax = 3 * time.Second
	// visibleMax is the maximum delay until an event, such as a commit or a new message, becomes visible to clients.
	visibleMax = 3 * time.Second
	// nodeLeaseExtra is the extra time that the invariant "Never late" allows beyond the lease of a dead node.
	nodeLeaseExtra = time.Second
	// stopMax is how long a node may take to stop gracefully before it is killed. The checks use stopMax to estimate
	// when a stop was requested if that time was not recorded.
	stopMax = 20 * time.Second
	// commitMax is how long an entry may stay unapplied before cluster time stops.
	commitMax = time.Second
	// clockTolerance is the tolerance when two times of a run are compared.
	clockTolerance = 100 * time.Millisecond
	// faultAftermath is how long a repaired fault may still have effects.
	faultAftermath = 5 * time.Second

	filesGrowthMax      = 24 // allowed growth of a node's open file count during a run
	goroutinesGrowthMax = 40 // allowed growth of a node's goroutine count during a run
)

// clusterClock estimates when cluster time advanced during a run. Cluster time stops while there is no leader.
type clusterClock struct {
	run     *record.Run
	stopped []interval // sorted, disjoint intervals in which cluster time may have stopped
}

type interval struct{ from, to time.Duration }

func newClusterClock(run *record.Run) clusterClock {
	c := clusterClock{run: run}
	var last time.Duration
	for _, s := range run.Samples {
		// Cluster time may have stopped since the last sample if no leader is known, or if no post
		// was accepted during a fault.
		if (s.Leader == "" && hasLeaderSamples(run)) || (s.Accepted == 0 && c.overlapsNodeFault(last, s.At)) {
			c.stopped = append(c.stopped, interval{last, s.At})
		}
		last = s.At
	}
	// Cluster time also stops while an entry waits too long to be applied.
	for _, op := range run.Ops {
		if needsLogEntry(op) && op.Return-op.Call > commitMax && c.overlapsNodeFault(op.Call, op.Return) {
			c.stopped = append(c.stopped, interval{op.Call, op.Return})
		}
	}
	c.mergeIntervals()
	return c
}

// mergeIntervals sorts the intervals in c.stopped and joins those that overlap.
func (c *clusterClock) mergeIntervals() {
	slices.SortFunc(c.stopped, func(a, b interval) int { return cmp.Compare(a.from, b.from) })
	var merged []interval
	for _, s := range c.stopped {
		if n := len(merged); n > 0 && merged[n-1].to >= s.from {
			merged[n-1].to = max(merged[n-1].to, s.to)
			continue
		}
		merged = append(merged, s)
	}
	c.stopped = merged
}

// hasLeaderSamples reports whether the samples contain leaders at all.
func hasLeaderSamples(run *record.Run) bool {
	return slices.ContainsFunc(run.Samples, func(s record.Sample) bool { return s.Leader != "" })
}

// overlapsNodeFault reports whether a node fault or its aftermath overlaps the given time.
func (c clusterClock) overlapsNodeFault(from, to time.Duration) bool {
	return slices.ContainsFunc(c.run.Faults, func(f record.Fault) bool {
		return !isClientFault(f) && f.From <= to && faultEndTime(c.run, f)+faultAftermath >= from
	})
}

// latestExpiry returns the latest time in the run at which a timer with the given start and duration can expire. The
// timer runs on cluster time, which pauses while there is no leader.
func (c clusterClock) latestExpiry(from, duration time.Duration) time.Duration {
	end := from + duration
	for _, f := range c.stopped {
		if f.to > from && f.from < end {
			end += f.to - max(f.from, from)
		}
	}
	return end
}

func isClientFault(f record.Fault) bool { return len(f.Node) == 0 }

// faultEndTime returns when a fault ended. A fault without an end lasts until the end of the run.
func faultEndTime(run *record.Run, f record.Fault) time.Duration {
	if f.To == 0 {
		return run.Took
	}
	return f.To
}
