package verdict

import (
	"fmt"
	"maps"
	"slices"

	"moniker/test/chaos/record"
)

// shortLogSamples is how many consecutive samples must show raft's last index below its applied index before a
// violation is reported. One sample is not enough, because raft updates the applied index before the last index when
// it installs a snapshot.
const shortLogSamples = 3

// checkLogCoversAppliedIndex checks that raft's last index did not stay below its applied index. In that state, a
// follower rejects all entries and a leader overwrites committed entries.
func checkLogCoversAppliedIndex(run *record.Run) Finding {
	f := passingFinding("The log covers what is applied", "raft's last index stayed below its applied index on no node")
	var all []string
	readings := 0
	short := map[string]int{}
	for _, s := range run.Samples {
		for _, n := range slices.Sorted(maps.Keys(s.Indexes)) {
			readings++
			at := s.Indexes[n]
			if at.Last >= at.Applied {
				short[n] = 0
				continue
			}
			short[n]++
			if short[n] == shortLogSamples {
				all = append(all, fmt.Sprintf("at %s, raft on %s had applied entry %d, and its log still ended at %d", formatDuration(s.At), n, at.Applied, at.Last))
			}
		}
	}
	if readings == 0 {
		return markUnchecked(f, "raft's indexes were not read")
	}
	f.Numbers = fmt.Sprintf("%d readings", readings)
	return withViolations(f, all)
}
