package verdict

import (
	"fmt"
	"maps"
	"slices"

	"moniker/test/chaos/record"
)

// inFlightMax is an upper bound on the number of unapplied entries in a log.
const inFlightMax = 16

// checkConfigurationsAgree checks that the nodes agree on raft's configuration at each committed index, and
// that each node uses the newest configuration in its own log or snapshot.
func checkConfigurationsAgree(run *record.Run) Finding {
	f := passingFinding("One configuration", "nodes with the same entries counted the same voters, and their logs and snapshots agree")
	all := slices.Concat(findVoterDisagreements(run.Samples), findStoredConfigConflicts(run.End.Configurations), findStoredVoterMismatches(run.End))
	if len(all) == 0 && len(run.End.Configurations) == 0 {
		return markUnchecked(f, "the configurations in the nodes' folders were not read")
	}
	return withViolations(f, all)
}

// findVoterDisagreements returns, for each pair of nodes, the first disagreement about the voters that an in-flight
// membership change cannot explain.
func findVoterDisagreements(samples []record.Sample) (violations []string) {
	reported := map[[2]string]bool{}
	for i, s := range samples {
		names := slices.Sorted(maps.Keys(s.Views))
		for k, a := range names {
			for _, b := range names[k+1:] {
				if slices.Equal(s.Views[a].Voters, s.Views[b].Voters) || reported[[2]string{a, b}] {
					continue
				}
				if index, ok := isPersistentDisagreement(samples[i:], a, b); ok {
					reported[[2]string{a, b}] = true
					violations = append(violations, fmt.Sprintf("from %s on, %s counted the voters %v and %s counted %v, and still did after both had applied entry %d",
						formatDuration(s.At), a, s.Views[a].Voters, b, s.Views[b].Voters, index))
				}
			}
		}
	}
	return violations
}

// isPersistentDisagreement reports whether nodes a and b disagree about the voters for longer than an in-flight
// membership change can explain. That is the case if both still report their voter lists from the first sample after
// applying all entries that were in flight at that time. index is an upper bound on the indexes of those entries.
//
// Three precautions prevent false positives:
//   - The bound comes from the second sample, because a node's status is older than the sample that contains it.
//   - A later sample must confirm the voter lists, because the status command reads them before the applied index.
//   - In the confirming sample, the slower node must have reached the faster node's earlier index. The faster node
//     may have applied both a change and its reversal between two samples.
func isPersistentDisagreement(samples []record.Sample, a, b string) (index uint64, ok bool) {
	var faster uint64 // the higher of the two applied indexes when both nodes first reached the bound
	for i, s := range samples {
		for _, n := range []string{a, b} {
			if v, seen := s.Views[n]; !seen || !slices.Equal(v.Voters, samples[0].Views[n].Voters) {
				return 0, false
			}
		}
		slower := min(s.Views[a].Applied, s.Views[b].Applied)
		if faster > 0 && slower >= faster {
			return index, true
		}
		if i < 2 {
			for _, v := range s.Views {
				index = max(index, v.Applied+inFlightMax)
			}
		}
		if faster == 0 && slower >= index {
			faster = max(s.Views[a].Applied, s.Views[b].Applied)
		}
	}
	return 0, false
}

// findStoredConfigConflicts returns the conflicts between the configurations in the data directories. Two
// configurations conflict if they differ but are in effect at the same index.
func findStoredConfigConflicts(stored map[string][]record.Configuration) (violations []string) {
	names := slices.Sorted(maps.Keys(stored))
	for k, a := range names {
		for _, b := range names[k:] {
			for _, x := range stored[a] {
				for _, y := range stored[b] {
					if at := max(x.From, y.From); at <= min(x.To, y.To) && !slices.Equal(x.Servers, y.Servers) {
						violations = append(violations, fmt.Sprintf("at entry %d, the folder of %s has the configuration %v and that of %s has %v", at, a, x.Servers, b, y.Servers))
					}
				}
			}
		}
	}
	return violations
}

// findStoredVoterMismatches returns a violation for each node whose final voter list differs from the newest
// configuration in its data directory.
func findStoredVoterMismatches(end record.FinalState) (violations []string) {
	for _, n := range slices.Sorted(maps.Keys(end.Views)) {
		var newest record.Configuration
		for _, c := range end.Configurations[n] {
			if c.From > newest.From {
				newest = c
			}
		}
		var voters []string
		for _, s := range newest.Servers {
			if s.Voter {
				voters = append(voters, s.ID)
			}
		}
		if used := end.Views[n].Voters; newest.From > 0 && !slices.Equal(used, voters) {
			violations = append(violations, fmt.Sprintf("%s ended with the voters %v, but entry %d in its folder has %v", n, used, newest.From, voters))
		}
	}
	return violations
}
