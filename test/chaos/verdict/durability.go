package verdict

import (
	"fmt"
	"strings"

	"moniker/test/chaos/record"
)

const noHistory = "the final history was not read"

// checkDurability checks that every accepted message is in the final history. A message may be missing only if all
// older messages in its room are missing too. That happens when old messages are evicted, or when a room other than
// the lobby is deleted because its last user left.
func checkDurability(w *messageIndex) Finding {
	f := passingFinding("Acknowledged is kept", "every accepted post is in the final history")
	if len(w.run.End.History) == 0 {
		return markUnchecked(f, noHistory)
	}
	final := map[string]bool{}
	oldest := map[string]int{}
	for _, l := range w.run.End.History {
		if _, ok := oldest[l.Place]; !ok {
			oldest[l.Place] = w.rank[l.Text]
		}
		final[l.Text] = true
	}
	var all []string
	accepted := 0
	for i := range w.run.Ops {
		op := &w.run.Ops[i]
		if op.Kind != record.Post || op.Outcome != record.OK || !strings.HasPrefix(op.Place, "#") {
			continue
		}
		accepted++
		from, ok := oldest[op.Place]
		rank, seen := w.rank[op.Text]
		switch {
		case final[op.Text]:
		case !ok && op.Place != "#lobby":
		case ok && seen && rank < from:
			// The message was evicted, or was deleted with an earlier room of the same name.
		default:
			all = append(all, fmt.Sprintf("the post %s was accepted at %s in %s, but is missing from the final history", op.Text, formatDuration(op.Return), op.Place))
		}
	}
	f.Numbers = fmt.Sprintf("%d accepted posts", accepted)
	return withViolations(f, all)
}
