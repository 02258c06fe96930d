package linear

import (
	"fmt"
	"slices"
	"strings"

	"moniker/fsm/id"
)

// Effort counts what happened in a run.
type Effort struct {
	Operations int // operations of clients
	Accepted   int
	Posts      int // accepted posts
	Reads      int
	Unknown    int
	Handovers  int     // grants of a name to another identity than before
	Leaders    int     // terms that began
	Failovers  int     // elections that began before raft's time-out
	Expiries   int     // expired node leases
	Probes     int     // commands that a majority had to accept
	Closest    float64 // the largest share of its limit that one of them took
	Faults     map[string]int
}

// minEffort returns the minimum activity of a conclusive run.
func minEffort() Effort {
	return Effort{Accepted: 200, Posts: 100, Reads: 100, Handovers: 5, Leaders: 2, Expiries: 1}
}

// checkEffort reports a run with too little activity.
func checkEffort(h *History) []Finding {
	var found []Finding
	e, least := h.Effort, minEffort()
	if h.Bursts > 0 {
		least.Expiries = 0 // a burst may be shorter than a lease
		least.Leaders = max(least.Leaders, h.Bursts/2)
	}
	for _, c := range []struct {
		what      string
		got, want int
	}{
		{"operations accepted", e.Accepted, least.Accepted}, {"posts", e.Posts, least.Posts}, {"reads", e.Reads, least.Reads},
		{"names handed over", e.Handovers, least.Handovers}, {"leaders", e.Leaders, least.Leaders}, {"leases over", e.Expiries, least.Expiries},
	} {
		if c.got < c.want {
			found = append(found, Finding{By: "effort", What: fmt.Sprintf("only %d %s, want %d: the run is inconclusive", c.got, c.what, c.want)})
		}
	}
	return found
}

// clientsDidEnough reports whether the operations so far suffice for a conclusive run.
func (w *testCluster) clientsDidEnough() bool {
	var e Effort
	ops, _ := w.rec.snapshot()
	e.count(&History{Ops: ops})
	least := minEffort()
	return e.Accepted >= least.Accepted && e.Posts >= least.Posts && e.Reads >= least.Reads && e.Handovers >= least.Handovers && w.archives.didEnough()
}

// count counts the operations in the history.
func (e *Effort) count(h *History) {
	type granted struct {
		token id.Token
		who   id.Identity
	}
	for _, p := range h.Probes {
		e.Probes++
		if p.Took != never {
			e.Closest = max(e.Closest, float64(p.Took)/float64(p.Limit))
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
		if (op.Kind == Take || op.Kind == Again) && op.Outcome == OK {
			names[op.Name] = append(names[op.Name], granted{op.Token, op.Who})
		}
	}
	for _, all := range names {
		slices.SortFunc(all, func(a, b granted) int { return int(a.token) - int(b.token) })
		for i := 1; i < len(all); i++ {
			if all[i].who != all[i-1].who {
				e.Handovers++
			}
		}
	}
}

func (e Effort) String() string {
	var faults []string
	for f, n := range e.Faults {
		faults = append(faults, fmt.Sprintf("%d %s", n, f))
	}
	slices.Sort(faults)
	return fmt.Sprintf("%d operations (%d accepted, %d posts, %d reads, %d unknown), %d handovers, %d leases over, %d leaders, %d failovers, %d probes (at most %.0f%% of their limit); faults: %s",
		e.Operations, e.Accepted, e.Posts, e.Reads, e.Unknown, e.Handovers, e.Expiries, e.Leaders, e.Failovers, e.Probes, 100*e.Closest, strings.Join(faults, ", "))
}

// Add adds the counts of another run.
func (e *Effort) Add(o Effort) {
	e.Operations += o.Operations
	e.Accepted += o.Accepted
	e.Posts += o.Posts
	e.Reads += o.Reads
	e.Unknown += o.Unknown
	e.Handovers += o.Handovers
	e.Leaders += o.Leaders
	e.Failovers += o.Failovers
	e.Expiries += o.Expiries
	e.Probes += o.Probes
	e.Closest = max(e.Closest, o.Closest)
	if e.Faults == nil {
		e.Faults = map[string]int{}
	}
	for f, n := range o.Faults {
		e.Faults[f] += n
	}
}
