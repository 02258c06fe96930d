package verdict

import "fmt"

// checkTotalOrder checks that all screens show the messages in the same order.
func checkTotalOrder(w *messageIndex) Finding {
	f := passingFinding("One order", "all screens and the final history show the messages in the same order")
	f.Numbers = fmt.Sprintf("%d messages on %d screens", len(w.rank), len(w.visits))
	var all []string
	for _, s := range w.visits {
		shown := map[string]bool{}
		for _, lines := range s.splitIntoOrderedSequences() {
			for i := 1; i < len(lines); i++ {
				a, b := lines[i-1].Text, lines[i].Text
				shown[a] = true
				if !shown[b] && w.rank[a] > w.rank[b] {
					all = append(all, fmt.Sprintf("%s was shown %s before %s, but other screens show the opposite order", s.session, a, b))
				}
			}
		}
	}
	last := map[string]string{}
	for _, l := range w.run.End.History {
		if a := last[l.Place]; a != "" && w.rank[a] > w.rank[l.Text] {
			all = append(all, fmt.Sprintf("the final history of %s has %s before %s, but screens show the opposite order", l.Place, a, l.Text))
		}
		last[l.Place] = l.Text
	}
	if w.hasCycle && len(all) == 0 {
		all = append(all, "the orders on the screens contradict each other: they form a cycle")
	}
	return withViolations(f, all)
}

func (s sessionID) String() string {
	return fmt.Sprintf("session %d of client %d", s.session, s.client)
}
