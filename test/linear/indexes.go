package linear

import "fmt"

// checkIndexes reports the first process whose raft believes that its log ends before an entry that it has
// applied. A sample is not atomic, so two in a row must show that.
func checkIndexes(h *History) []Finding {
	previous := map[string]Sample{}
	for _, s := range h.Samples {
		p := previous[s.Node]
		previous[s.Node] = s
		if p.Process == s.Process && p.RaftLast < p.RaftApplied && s.RaftLast < s.RaftApplied {
			return []Finding{{By: "indexes", What: fmt.Sprintf("at %.3fs raft on %s/%d has applied entry %d, but its last index is %d",
				s.At.Seconds(), s.Node, s.Process, s.RaftApplied, s.RaftLast)}}
		}
	}
	return nil
}
