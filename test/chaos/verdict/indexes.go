package verdict

import (
	"fmt"
	"maps"
	"slices"

	"moniker/test/chaos/record"
)

// shortLogSamples is the number of successive samples that prove a short log. One proves nothing, because raft
// raises its applied index first when it installs a snapshot.
const shortLogSamples = 3

// logCoversApplied checks that raft's last index did not stay below its applied index. Such a follower
// refuses all entries, and such a leader overwrites committed ones.
func logCoversApplied(run *record.Run) Finding {
	f := lawHeld("The log covers what is applied", "raft's last index stayed below its applied index on no node")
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
				all = append(all, fmt.Sprintf("at %s, raft on %s had applied entry %d, and its log still ended at %d", roundMS(s.At), n, at.Applied, at.Last))
			}
		}
	}
	if readings == 0 {
		return unchecked(f, "raft's indexes were not read")
	}
	f.Numbers = fmt.Sprintf("%d readings", readings)
	return withBreaches(f, all)
}
