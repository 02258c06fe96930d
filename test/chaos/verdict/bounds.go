package verdict

import (
	"cmp"
	"slices"
	"time"

	"moniker/test/chaos/record"
)

// Limits that a run is judged by, besides its TTL, Grace and Silence. They allow for a machine
// that also runs the nodes, the clients and other programs.
const (
	// recoveryMax is the time until posts are accepted again after a fault that leaves a majority,
	// or after the repair of one that does not.
	recoveryMax = 5 * time.Second
	// postMax is the longest time for a post while only clients misbehave.
	postMax = 3 * time.Second
	// returnMax is the time from reconnecting to owning the name again, without node faults.
	returnMax = 3 * time.Second
	// visibleMax is the time until something that is due becomes visible, such as a commit or a
	// message on a screen.
	visibleMax = 3 * time.Second
	// nodeLeaseExtra is what the law "Never late" allows beyond the lease of a dead node.
	nodeLeaseExtra = time.Second
	// stopMax is the longest time a graceful stop takes, if the record lacks its beginning. Slower
	// nodes are killed.
	stopMax = 20 * time.Second
	// commitMax is how long an entry may stay unapplied before cluster time stops.
	commitMax = time.Second
	// clockError is the tolerance when two times of a run are compared.
	clockError = 100 * time.Millisecond
	// aftermath is how long a repaired fault may still have effects.
	aftermath = 5 * time.Second

	filesGrowthMax      = 24 // additional open files of a node at the end
	goroutinesGrowthMax = 40 // additional goroutines of a node at the end
)

// clock estimates when cluster time advanced during a run. It stops while there is no leader.
type clock struct {
	run     *record.Run
	stopped []span // when it may have stopped: in order, without overlaps
}

type span struct{ from, to time.Duration }

func newClock(run *record.Run) clock {
	c := clock{run: run}
	var last time.Duration
	for _, s := range run.Samples {
		// Cluster time may have stopped since the last sample if no leader is known, or if no post
		// was accepted during a fault.
		if (s.Leader == "" && leadersKnown(run)) || (s.Accepted == 0 && c.nodeFault(last, s.At)) {
			c.stopped = append(c.stopped, span{last, s.At})
		}
		last = s.At
	}
	// It also stops while an entry waits too long to be applied.
	for _, op := range run.Ops {
		if commits(op) && op.Return-op.Call > commitMax && c.nodeFault(op.Call, op.Return) {
			c.stopped = append(c.stopped, span{op.Call, op.Return})
		}
	}
	c.merge()
	return c
}

// merge sorts the stopped spans and joins those that overlap.
func (c *clock) merge() {
	slices.SortFunc(c.stopped, func(a, b span) int { return cmp.Compare(a.from, b.from) })
	var apart []span
	for _, s := range c.stopped {
		if n := len(apart); n > 0 && apart[n-1].to >= s.from {
			apart[n-1].to = max(apart[n-1].to, s.to)
			continue
		}
		apart = append(apart, s)
	}
	c.stopped = apart
}

// leadersKnown reports whether the samples contain leaders at all.
func leadersKnown(run *record.Run) bool {
	return slices.ContainsFunc(run.Samples, func(s record.Sample) bool { return s.Leader != "" })
}

// nodeFault reports whether a node fault or its aftermath overlaps the given time.
func (c clock) nodeFault(from, to time.Duration) bool {
	return slices.ContainsFunc(c.run.Faults, func(f record.Fault) bool {
		return !byClients(f) && f.From <= to && repairedAt(c.run, f)+aftermath >= from
	})
}

// passedAt returns by when the given amount of cluster time has passed for certain since from.
func (c clock) passedAt(from, need time.Duration) time.Duration {
	end := from + need
	for _, f := range c.stopped {
		if f.to > from && f.from < end {
			end += f.to - max(f.from, from)
		}
	}
	return end
}

func byClients(f record.Fault) bool { return len(f.Node) == 0 }

// repairedAt returns when a fault ended. A fault without an end lasts until the end of the run.
func repairedAt(run *record.Run, f record.Fault) time.Duration {
	if f.To == 0 {
		return run.Took
	}
	return f.To
}
