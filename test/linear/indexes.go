package linear

import "fmt"

// checkIndexes reports the first process on which Raft's last index is below its applied index. Samples are not
// atomic, so a violation is reported only if two consecutive samples show it.
func checkIndexes(h *History) []Finding {
	previous := map[string]RaftSample{}
	for _, s := range h.Samples {
		p := previous[s.Node]
		previous[s.Node] = s
		if p.Process == s.Process && p.RaftLast < p.RaftApplied && s.RaftLast < s.RaftApplied {
			return []Finding{{Checker: "indexes", Message: fmt.Sprintf("at %.3fs raft on %s/%d has applied entry %d, but its last index is %d",
				s.At.Seconds(), s.Node, s.Process, s.RaftApplied, s.RaftLast)}}
		}
	}
	return nil
}
