package verdict

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"moniker/test/chaos/record"
)

// oneState checks that all replicas applied the same entries and have the same state at the end.
func oneState(run *record.Run) Finding {
	f := lawHeld("One log, one state", "all replicas ended with the same digest")
	var all []string
	if len(run.End.Digest) < 2 {
		return unchecked(f, "the digests were not read")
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
	return withBreaches(f, all)
}

// nothingLeaks checks that nodes release their resources after all clients are gone.
func nothingLeaks(run *record.Run) Finding {
	f := lawHeld("Everything is bounded", "after all clients had left, no session or lease remained, and open files and goroutines had not grown")
	if run.End.NotRecovered != "" {
		return unchecked(f, "sessions cannot end on a node that has not recovered")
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
	grown := func(what string, most int, of func(record.Sample) map[string]int) {
		first, last := map[string]int{}, map[string]int{}
		for _, s := range run.Samples {
			for n, v := range of(s) {
				if _, ok := first[n]; !ok {
					first[n] = v
				}
				if s.At > idleFrom(run) {
					last[n] = v
				}
			}
		}
		for _, n := range slices.Sorted(maps.Keys(last)) {
			measured = true
			if last[n] > first[n]+most {
				all = append(all, fmt.Sprintf("%s had %d %s at the start and has %d at the end", n, first[n], what, last[n]))
			}
		}
	}
	grown("open files", filesGrowthMax, func(s record.Sample) map[string]int { return s.Files })
	grown("goroutines", goroutinesGrowthMax, func(s record.Sample) map[string]int { return s.Goroutines })
	if !measured && len(all) == 0 {
		return unchecked(f, "the remaining sessions, files and goroutines were not counted")
	}
	return withBreaches(f, all)
}

// idleFrom returns when the sessions of all clients must have ended.
func idleFrom(run *record.Run) time.Duration {
	var last time.Duration
	for _, op := range run.Ops {
		last = max(last, op.Return)
	}
	return last + run.Silence
}

// logsAreClean checks that the logs contain no panic and no data race.
func logsAreClean(run *record.Run) Finding {
	f := lawHeld("No panic, no race", "the nodes' logs contain no panic and no data race")
	return withBreaches(f, run.End.Logs)
}
