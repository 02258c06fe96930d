package verdict

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"moniker/test/chaos/record"
)

// checkReplicasAgree checks that all replicas applied the same entries and have the same state at the end.
func checkReplicasAgree(run *record.Run) Finding {
	f := passingFinding("One log, one state", "all replicas ended with the same digest")
	var all []string
	if len(run.End.Digest) < 2 {
		return markUnchecked(f, "the digests were not read")
	}
	names := slices.Sorted(maps.Keys(run.End.Digest))
	for _, n := range names[1:] {
		if run.End.Digest[n] != run.End.Digest[names[0]] {
			all = append(all, fmt.Sprintf("%s ended with digest %s, %s with %s", names[0], run.End.Digest[names[0]], n, run.End.Digest[n]))
		}
		if run.End.Applied[n] != run.End.Applied[names[0]] {
			all = append(all, fmt.Sprintf("%s ended at entry %d, %s at %d", names[0], run.End.Applied[names[0]], n, run.End.Applied[n]))
		}
	}
	f.Numbers = fmt.Sprintf("%d replicas at entry %d", len(names), run.End.Applied[names[0]])
	return withViolations(f, all)
}

// checkNoLeaks checks that nodes release their resources after all clients are gone.
func checkNoLeaks(run *record.Run) Finding {
	f := passingFinding("Everything is bounded", "after all clients had left, no session or lease remained, and open files and goroutines had not grown")
	if run.End.NotRecovered != "" {
		return markUnchecked(f, "sessions cannot end on a node that has not recovered")
	}
	var all []string
	for _, n := range slices.Sorted(maps.Keys(run.End.Sessions)) {
		if count := run.End.Sessions[n]; count > 0 {
			all = append(all, fmt.Sprintf("%s still has %d sessions", n, count))
		}
	}
	if n := len(run.End.Held); n > 0 {
		all = append(all, fmt.Sprintf("%d names are still held, the first is %s", n, run.End.Held[0]))
	}
	measured := run.End.Sessions != nil
	checkGrowth := func(what string, maxGrowth int, of func(record.Sample) map[string]int) {
		first, last := map[string]int{}, map[string]int{}
		for _, s := range run.Samples {
			for n, v := range of(s) {
				if _, ok := first[n]; !ok {
					first[n] = v
				}
				if s.At > idleStartTime(run) {
					last[n] = v
				}
			}
		}
		for _, n := range slices.Sorted(maps.Keys(last)) {
			measured = true
			if last[n] > first[n]+maxGrowth {
				all = append(all, fmt.Sprintf("%s had %d %s at the start and has %d at the end", n, first[n], what, last[n]))
			}
		}
	}
	checkGrowth("open files", filesGrowthMax, func(s record.Sample) map[string]int { return s.Files })
	checkGrowth("goroutines", goroutinesGrowthMax, func(s record.Sample) map[string]int { return s.Goroutines })
	if !measured && len(all) == 0 {
		return markUnchecked(f, "the remaining sessions, files and goroutines were not counted")
	}
	return withViolations(f, all)
}

// idleStartTime returns when the sessions of all clients must have ended.
func idleStartTime(run *record.Run) time.Duration {
	var last time.Duration
	for _, op := range run.Ops {
		last = max(last, op.Return)
	}
	return last + run.KeepaliveTimeout
}

// checkNoPanicsOrRaces checks that the logs contain no panic and no data race.
func checkNoPanicsOrRaces(run *record.Run) Finding {
	f := passingFinding("No panic, no race", "the nodes' logs contain no panic and no data race")
	return withViolations(f, run.End.Logs)
}
