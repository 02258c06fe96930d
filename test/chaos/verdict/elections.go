package verdict

import (
	"fmt"
	"time"

	"moniker/test/chaos/record"
)

// electionsMax is how much the raft term may increase while a majority is healthy. It allows for one election caused
// by an overloaded test machine, and a second election after a split vote.
const electionsMax = 2

// checkElectionCount checks that the term increased by at most electionsMax while a majority was healthy.
func checkElectionCount(run *record.Run) Finding {
	f := passingFinding("Elections are bounded", "this run had no fault that counts elections")
	var all []string
	var elections int
	var watched time.Duration
	for _, fault := range run.Faults {
		s := fault.Steady
		elections += s.Elections
		watched += s.To - s.From
		if s.Elections > electionsMax {
			all = append(all, fmt.Sprintf("the term rose by %d in %s, from %s on, although a majority was healthy (%s)",
				s.Elections, formatDuration(s.To-s.From), formatDuration(s.From), fault.What))
		}
	}
	if watched > 0 {
		f.What = fmt.Sprintf("no fault that left a healthy majority raised the term by more than %d", electionsMax)
		f.Numbers = fmt.Sprintf("%d new terms in %s", elections, formatDuration(watched))
	}
	return withViolations(f, all)
}
