package verdict

import (
	"fmt"
	"strings"

	"moniker/test/chaos/record"
)

// crowdsDoNoHarm checks that the leader stayed and all nodes served while only a crowd acted.
func crowdsDoNoHarm(run *record.Run) Finding {
	f := lawHeld("No crowd hurts the cluster", "this run had no crowd")
	var all []string
	for _, c := range run.Faults {
		if !strings.HasPrefix(c.Kind, "crowd-") {
			continue
		}
		f.What = "no crowd caused an election or made a node read-only"
		if c.Harm.Elections > 0 {
			all = append(all, fmt.Sprintf("the term rose by %d beside a crowd, from %s on (%s)", c.Harm.Elections, roundMS(c.From), c.What))
		}
		for _, n := range c.Harm.ReadOnly {
			all = append(all, fmt.Sprintf("%s became read-only beside a crowd, from %s on (%s)", n, roundMS(c.From), c.What))
		}
	}
	return withBreaches(f, all)
}
