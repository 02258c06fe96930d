package verdict

import (
	"fmt"
	"time"

	"moniker/test/chaos/record"
)

// checkElectionCount checks that the term increased by at most record.ElectionsMax while a majority was healthy.
func checkElectionCount(run *record.Run) Finding {
	f := passingFinding("Elections are bounded", "this run had no fault that counts elections")
	var all []string
	var elections int
	var watched time.Duration
	for _, fault := range run.Faults {
		s := fault.Steady
		elections += s.Elections
		watched += s.To - s.From
		if s.Elections > record.ElectionsMax && blamesElections(run, fault.Kind) {
			all = append(all, fmt.Sprintf("the term rose by %d in %s, from %s on, although a majority was healthy (%s)",
				s.Elections, formatDuration(s.To-s.From), formatDuration(s.From), fault.What))
		}
	}
	if watched > 0 {
		f.What = fmt.Sprintf("no fault that left a healthy majority raised the term by more than %d, except by chance", record.ElectionsMax)
		f.Numbers = fmt.Sprintf("%d new terms in %s", elections, formatDuration(watched))
	}
	return withViolations(f, all)
}

// blamesElections reports whether the extra elections during faults of this kind violate an invariant. They must
// occur twice, and in at least half of these faults.
func blamesElections(run *record.Run, kind string) bool {
	var all, extra int
	for _, f := range run.Faults {
		if f.Kind != kind {
			continue
		}
		all++
		if f.HasExtraElections() {
			extra++
		}
	}
	return extra >= 2 && 2*extra >= all
}
