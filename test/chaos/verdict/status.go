package verdict

import (
	"fmt"
	"slices"
	"strings"

	"moniker/test/chaos/record"
)

// checkStatusAccuracy checks that `admin status --strict` did not succeed while a voter was unable to accept
// messages. Each probe has up to two rounds. A violation is reported only if, in both rounds, the command succeeded
// on the same node and the same voter accepted no message.
func checkStatusAccuracy(run *record.Run) Finding {
	f := passingFinding("Status is true", "status --strict exited with 0 only while every voter accepted a line")
	if len(run.Probes) == 0 {
		return markUnchecked(f, "the status was not probed")
	}
	var all []string
	passes := 0
	for _, p := range run.Probes {
		passes += len(p.First.Passed)
		passed := intersect(p.First.Passed, p.Second.Passed)
		refused := intersect(p.First.Refused, p.Second.Refused)
		if len(passed) > 0 && len(refused) > 0 {
			all = append(all, fmt.Sprintf("status --strict exited with 0 on %s while %s accepted no line, from %s on (%s)",
				strings.Join(passed, ", "), strings.Join(refused, ", "), formatDuration(p.From), p.What))
		}
	}
	f.Numbers = fmt.Sprintf("%d probes, in which a status passed %d times", len(run.Probes), passes)
	return withViolations(f, all)
}

func intersect(a, b []string) []string {
	return slices.DeleteFunc(slices.Clone(a), func(name string) bool { return !slices.Contains(b, name) })
}
