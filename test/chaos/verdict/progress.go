package verdict

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"moniker/test/chaos/record"
)

// checkMajorityProgress checks that while a minority of the nodes was faulty, each healthy node accepted a command in
// time.
func checkMajorityProgress(run *record.Run) Finding {
	f := passingFinding("A majority makes progress", "while faults lasted, every node of the majority accepted a command within "+record.ProgressMax.String())
	if len(run.ProgressChecks) == 0 {
		f.What = "this run had no fault that demands progress"
	}
	var all []string
	var waits []time.Duration
	for _, d := range run.ProgressChecks {
		var stuck []string
		limit := cmp.Or(d.Limit, record.ProgressMax)
		for _, n := range d.Nodes {
			if took, ok := d.Took[n]; ok && took <= limit {
				waits = append(waits, took)
			} else {
				stuck = append(stuck, n)
			}
		}
		if len(stuck) > 0 {
			all = append(all, fmt.Sprintf("%s accepted no command for %s, from %s on, although %s ran and could talk (%s)",
				strings.Join(stuck, ", "), limit, formatDuration(d.From), strings.Join(d.Nodes, ", "), d.What))
		}
	}
	f.Numbers = formatPercentiles("until a node accepted a command", waits)
	return withViolations(f, all)
}

// checkRecovery checks that the cluster recovered after the last repair.
func checkRecovery(run *record.Run) Finding {
	f := passingFinding("It comes back", "after the last repair, every node served clients, voted, and had applied the same entries")
	if run.End.NotRecovered == "" {
		return f
	}
	return withViolations(f, []string{"the cluster did not recover after the last repair: " + run.End.NotRecovered})
}
