package verdict

import (
	"fmt"
	"slices"
	"strings"

	"moniker/test/chaos/record"
)

// statusIsTrue checks that no node passed `admin status --strict` in both rounds of a probe while the same voter
// accepted no line in either.
func statusIsTrue(run *record.Run) Finding {
	f := lawHeld("Status is true", "status --strict exited with 0 only while every voter accepted a line")
	if len(run.Probes) == 0 {
		return unchecked(f, "the status was not probed")
	}
	var all []string
	passes := 0
	for _, p := range run.Probes {
		passes += len(p.First.Passed)
		passed := inBoth(p.First.Passed, p.Second.Passed)
		refused := inBoth(p.First.Refused, p.Second.Refused)
		if len(passed) > 0 && len(refused) > 0 {
			all = append(all, fmt.Sprintf("status --strict exited with 0 on %s while %s accepted no line, from %s on (%s)",
				strings.Join(passed, ", "), strings.Join(refused, ", "), roundMS(p.From), p.What))
		}
	}
	f.Numbers = fmt.Sprintf("%d probes, in which a status passed %d times", len(run.Probes), passes)
	return withBreaches(f, all)
}

func inBoth(a, b []string) []string {
	return slices.DeleteFunc(slices.Clone(a), func(name string) bool { return !slices.Contains(b, name) })
}
