package verdict

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"moniker/test/chaos/record"
)

// recoveryLimit returns the maximum time for which the cluster may be unavailable after a fault of the given kind.
func recoveryLimit(kind string) time.Duration {
	switch {
	case kind == "disk-hang":
		return recoveryMax
	case strings.HasPrefix(kind, "disk"), strings.HasPrefix(kind, "lasting-slow"):
		return 12 * time.Second // allows for an election on slow disks
	case strings.HasPrefix(kind, "slow"):
		return 2 * recoveryMax
	}
	return recoveryMax
}

// checkAvailability checks that the cluster accepts commands again soon after each start or end of a fault, provided
// that a majority of the nodes is unaffected. It skips the check if the next fault starts or ends too soon. For
// example, if the leader is killed every two seconds, the cluster need not accept anything between the kills.
func checkAvailability(run *record.Run) Finding {
	f := passingFinding("Available", "commands were accepted again soon after every fault")
	var done []record.Op
	for _, op := range run.Ops {
		if needsLogEntry(op) && op.Outcome == record.OK {
			done = append(done, op)
		}
	}
	slices.SortFunc(done, func(a, b record.Op) int { return cmp.Compare(a.Return, b.Return) })
	var all []string
	out := map[string][]time.Duration{}
	checked, nodes := 0, cmp.Or(run.Nodes, len(allNodes(run)))
	for _, s := range quietPeriods(run) {
		if 2*len(s.nodes) >= nodes {
			continue
		}
		gap, seen := s.to-s.from, false
		if i := slices.IndexFunc(done, func(op record.Op) bool { return op.Call >= s.from }); i >= 0 && done[i].Return <= s.to {
			gap, seen = done[i].Return-s.from, true
		}
		if seen {
			out[s.kind] = append(out[s.kind], gap)
		}
		if s.to-s.from > s.limit {
			checked++
		}
		if gap > s.limit {
			all = append(all, fmt.Sprintf("no command was accepted for %s, from %s on (%s); the limit is %s", formatDuration(gap), formatDuration(s.from), s.what, s.limit))
		}
	}
	summary := []string{fmt.Sprintf("%d periods were long enough to judge", checked)}
	for _, kind := range slices.Sorted(maps.Keys(out)) {
		summary = append(summary, formatPercentiles(kind, out[kind]))
	}
	f.Numbers = strings.Join(summary, "; ")
	return withViolations(f, all)
}

// quietPeriod is an interval in which no node fault begins or ends.
type quietPeriod struct {
	from, to   time.Duration
	nodes      map[string]bool // nodes affected by a fault
	kind, what string          // kind and description of the fault that began or ended at the start of the period
	limit      time.Duration   // maximum allowed unavailability at the start of the period
}

// quietPeriods splits a run at every start and end of a node fault. It returns the periods from the first fault on,
// in order.
func quietPeriods(run *record.Run) []quietPeriod {
	var edges []time.Duration
	for _, f := range run.Faults {
		if !isClientFault(f) {
			edges = append(edges, f.From, faultEndTime(run, f))
		}
	}
	slices.Sort(edges)
	edges = append(slices.Compact(edges), lastCommandTime(run)) // The last period ends with the last command, because the clients leave before the run ends.
	var all []quietPeriod
	for i, from := range edges[:len(edges)-1] {
		s := quietPeriod{from: from, to: edges[i+1], nodes: map[string]bool{}}
		for _, f := range run.Faults {
			began, over := f.From == from, faultEndTime(run, f) == from
			if isClientFault(f) || f.From > from || faultEndTime(run, f) < from {
				continue
			}
			s.limit = max(s.limit, recoveryLimit(f.Kind))
			if began || over {
				s.kind, s.what = f.Kind, f.What
			}
			for _, n := range f.Node {
				s.nodes[n] = s.nodes[n] || !over
			}
		}
		maps.DeleteFunc(s.nodes, func(_ string, hit bool) bool { return !hit })
		all = append(all, s)
	}
	return all
}

// needsLogEntry reports whether an operation needs an entry in the log.
func needsLogEntry(op record.Op) bool {
	switch op.Kind {
	case record.Post, record.Direct, record.Claim:
		return true
	}
	return false
}

// lastCommandTime returns when a client last requested something that needs an entry in the log.
func lastCommandTime(run *record.Run) (at time.Duration) {
	for _, op := range run.Ops {
		if needsLogEntry(op) {
			at = max(at, op.Call)
		}
	}
	return at
}

// allNodes returns the names of the nodes in the record.
func allNodes(run *record.Run) map[string]bool {
	nodes := map[string]bool{}
	for _, op := range run.Ops {
		if op.Node != "" {
			nodes[op.Node] = true
		}
	}
	for _, s := range run.Samples {
		for n := range s.Files {
			nodes[n] = true
		}
	}
	for n := range run.End.Applied {
		nodes[n] = true
	}
	return nodes
}

// checkClientIsolation checks that misbehaving clients do not delay the posts of other clients. It considers only
// periods without node faults.
func checkClientIsolation(run *record.Run) Finding {
	f := passingFinding("Nobody waits for anybody", "no post took longer than "+postMax.String()+" while only clients misbehaved")
	c := newClusterClock(run)
	isFaultyClient := func(op record.Op) bool { // reports whether the operation's own session ended abnormally, so that its client may have misbehaved
		return slices.ContainsFunc(run.Ops, func(o record.Op) bool {
			return o.Kind == record.Drop && o.Client == op.Client && o.Session == op.Session && o.Reason != record.Closed
		})
	}
	var all []string
	var withoutFaults, duringFaults []time.Duration
	for _, op := range run.Ops {
		if op.Kind != record.Post || op.Outcome != record.OK {
			continue
		}
		took := op.Return - op.Call
		switch {
		case c.overlapsNodeFault(op.Call, op.Return):
			duringFaults = append(duringFaults, took)
		case c.overlapsClientStall(op):
		default:
			withoutFaults = append(withoutFaults, took)
			if took > postMax && !isFaultyClient(op) {
				all = append(all, fmt.Sprintf("the post %s took %s, at %s", op.Text, formatDuration(took), formatDuration(op.Call)))
			}
		}
	}
	f.Numbers = formatPercentiles("post", withoutFaults) + "; " + formatPercentiles("during node faults", duringFaults)
	return withViolations(f, all)
}

// overlapsClientStall reports whether a fault suspended or slowed down some clients during the operation. The
// operation's own client may have been affected.
func (c clusterClock) overlapsClientStall(op record.Op) bool {
	return slices.ContainsFunc(c.run.Faults, func(f record.Fault) bool {
		stalls := f.Kind == "client-pause" || f.Kind == "client-slow" || f.Kind == "lasting-sleepers"
		return stalls && f.From <= op.Return && faultEndTime(c.run, f)+clockTolerance >= op.Call
	})
}
