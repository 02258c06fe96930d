package verdict

import (
	"fmt"
	"time"

	"moniker/test/chaos/record"
)

// electionsMax allows for one stall of a busy machine, with a split vote.
const electionsMax = 2

// electionsAreBounded checks that the term hardly rose while a majority was healthy.
func electionsAreBounded(run *record.Run) Finding {
	f := lawHeld("Elections are bounded", "this run had no fault that counts elections")
	var all []string
	var elections int
	var watched time.Duration
	for _, fault := range run.Faults {
		s := fault.Steady
		elections += s.Elections
		watched += s.To - s.From
		if s.Elections > electionsMax {
			all = append(all, fmt.Sprintf("the term rose by %d in %s, from %s on, although a majority was healthy (%s)",
				s.Elections, roundMS(s.To-s.From), roundMS(s.From), fault.What))
		}
	}
	if watched > 0 {
		f.What = fmt.Sprintf("no fault that left a healthy majority raised the term by more than %d", electionsMax)
		f.Numbers = fmt.Sprintf("%d new terms in %s", elections, roundMS(watched))
	}
	return withBreaches(f, all)
}
