package verdict

import (
	"fmt"

	"moniker/test/chaos/record"
)

// exactlyOnce checks that accepted messages were posted once, and refused or unsent messages
// never.
func exactlyOnce(w *runView) Finding {
	f := lawHeld("Exactly once", "no message was posted twice, and no refused message was posted")
	var all []string
	kept := map[string]bool{}
	for _, l := range w.run.End.Final {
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
			all = append(all, fmt.Sprintf("the author of %s was told %q, but the message was posted: %s", op.Text, op.Outcome, op.Why))
		}
	}
	if len(w.run.End.Final) == 0 && len(all) == 0 {
		return unchecked(f, noHistory)
	}
	return withBreaches(f, all)
}
