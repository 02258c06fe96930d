package verdict

import (
	"fmt"

	"moniker/test/chaos/record"
)

// checkExactlyOnce checks that no message was posted twice, and that no refused or unsent message was posted.
func checkExactlyOnce(w *messageIndex) Finding {
	f := passingFinding("Exactly once", "no message was posted twice, and no refused message was posted")
	var all []string
	kept := map[string]bool{}
	for _, l := range w.run.End.History {
		if kept[l.Text] {
			all = append(all, fmt.Sprintf("the final history of %s contains %s twice", l.Place, l.Text))
		}
		kept[l.Text] = true
	}
	shown := map[string]bool{}
	for _, l := range w.run.Lines {
		shown[l.Text] = true
	}
	for i := range w.run.Ops {
		op := &w.run.Ops[i]
		if op.Text == "" || (op.Outcome != record.Refused && op.Outcome != record.Unsent) {
			continue
		}
		if kept[op.Text] || shown[op.Text] {
			all = append(all, fmt.Sprintf("the author of %s was told %q, but the message was posted: %s", op.Text, op.Outcome, op.Reason))
		}
	}
	if len(w.run.End.History) == 0 && len(all) == 0 {
		return markUnchecked(f, noHistory)
	}
	return withViolations(f, all)
}
