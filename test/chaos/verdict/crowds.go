package verdict

import (
	"fmt"
	"strings"

	"moniker/test/chaos/record"
)

// checkCrowdImpact checks that a large crowd of clients caused no election and made no node read-only.
func checkCrowdImpact(run *record.Run) Finding {
	f := passingFinding("No crowd hurts the cluster", "this run had no crowd")
	var all []string
	for _, c := range run.Faults {
		if !strings.HasPrefix(c.Kind, "crowd-") {
			continue
		}
		f.What = "no crowd made a node read-only, and none caused an election, except by chance"
		if c.Impact.Elections > 0 && blamesElections(run, c.Kind) {
			all = append(all, fmt.Sprintf("the term rose by %d beside a crowd, from %s on (%s)", c.Impact.Elections, formatDuration(c.From), c.What))
		}
		for _, n := range c.Impact.ReadOnly {
			all = append(all, fmt.Sprintf("%s became read-only beside a crowd, from %s on (%s)", n, formatDuration(c.From), c.What))
		}
	}
	return withViolations(f, all)
}
