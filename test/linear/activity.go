package linear

import (
	"fmt"
	"slices"
	"strings"

	"moniker/fsm/id"
)

// Activity counts the operations, elections and faults of a run.
type Activity struct {
	Operations    int // all client operations
	Accepted      int
	Posts         int // accepted posts
	Reads         int
	Unknown       int
	OwnerChanges  int     // grants of a nickname to an identity other than its previous owner
	Leaders       int     // terms in which a leader was elected
	Failovers     int     // elections that started before Raft's own timeout
	Expiries      int     // expired node leases
	Probes        int     // number of commands proposed to check that a majority makes progress
	MaxProbeRatio float64 // highest ratio of a probe's latency to its time limit
	Faults        map[string]int
}

// minActivity returns the minimum activity of a conclusive run.
func minActivity() Activity {
	return Activity{Accepted: 200, Posts: 100, Reads: 100, OwnerChanges: 5, Leaders: 2, Expiries: 1}
}

// checkActivity reports a run with too little activity.
func checkActivity(h *History) []Finding {
	var found []Finding
	e, required := h.Activity, minActivity()
	if h.Bursts > 0 {
		required.Expiries = 0 // A plan of bursts need not cause any lease to expire, because a burst may be shorter than a lease.
		required.Leaders = max(required.Leaders, h.Bursts/2)
	}
	for _, c := range []struct {
		what      string
		got, want int
	}{
		{"operations accepted", e.Accepted, required.Accepted}, {"posts", e.Posts, required.Posts}, {"reads", e.Reads, required.Reads},
		{"names handed over", e.OwnerChanges, required.OwnerChanges}, {"leaders", e.Leaders, required.Leaders}, {"leases over", e.Expiries, required.Expiries},
	} {
		if c.got < c.want {
			found = append(found, Finding{Checker: "effort", Class: Inconclusive, Message: fmt.Sprintf("only %d %s, want %d: the run is inconclusive", c.got, c.what, c.want)})
		}
	}
	return found
}

// hasEnoughActivity reports whether the operations so far suffice for a conclusive run.
func (w *testCluster) hasEnoughActivity() bool {
	var e Activity
	ops, _ := w.rec.snapshot()
	e.countOps(&History{Ops: ops})
	required := minActivity()
	return e.Accepted >= required.Accepted && e.Posts >= required.Posts && e.Reads >= required.Reads &&
		e.OwnerChanges >= required.OwnerChanges && w.archives.hasEnoughActivity()
}

// countOps counts the operations in the history.
func (e *Activity) countOps(h *History) {
	type granted struct {
		token id.Token
		who   id.Identity
	}
	for _, p := range h.Probes {
		e.Probes++
		if p.Took != never {
			e.MaxProbeRatio = max(e.MaxProbeRatio, float64(p.Took)/float64(p.Limit))
		}
	}
	names := map[string][]granted{}
	for _, op := range h.Ops {
		e.Operations++
		switch {
		case op.Outcome == Unknown:
			e.Unknown++
		case op.Outcome != OK:
		case op.Kind == Post:
			e.Posts++
			e.Accepted++
		case op.Kind == Read:
			e.Reads++
		default:
			e.Accepted++
		}
		if (op.Kind == Claim || op.Kind == Reattach) && op.Outcome == OK {
			names[op.Name] = append(names[op.Name], granted{op.Token, op.Identity})
		}
	}
	for _, all := range names {
		slices.SortFunc(all, func(a, b granted) int { return int(a.token) - int(b.token) })
		for i := 1; i < len(all); i++ {
			if all[i].who != all[i-1].who {
				e.OwnerChanges++
			}
		}
	}
}

func (e Activity) String() string {
	var faults []string
	for f, n := range e.Faults {
		faults = append(faults, fmt.Sprintf("%d %s", n, f))
	}
	slices.Sort(faults)
	return fmt.Sprintf("%d operations (%d accepted, %d posts, %d reads, %d unknown), %d handovers, %d leases over, %d leaders, %d failovers, %d probes (at most %.0f%% of their limit); faults: %s",
		e.Operations, e.Accepted, e.Posts, e.Reads, e.Unknown, e.OwnerChanges, e.Expiries, e.Leaders,
		e.Failovers, e.Probes, 100*e.MaxProbeRatio, strings.Join(faults, ", "))
}

// Add adds the counts of another run.
func (e *Activity) Add(o Activity) {
	e.Operations += o.Operations
	e.Accepted += o.Accepted
	e.Posts += o.Posts
	e.Reads += o.Reads
	e.Unknown += o.Unknown
	e.OwnerChanges += o.OwnerChanges
	e.Leaders += o.Leaders
	e.Failovers += o.Failovers
	e.Expiries += o.Expiries
	e.Probes += o.Probes
	e.MaxProbeRatio = max(e.MaxProbeRatio, o.MaxProbeRatio)
	if e.Faults == nil {
		e.Faults = map[string]int{}
	}
	for f, n := range o.Faults {
		e.Faults[f] += n
	}
}
