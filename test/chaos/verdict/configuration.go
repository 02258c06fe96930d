package verdict

import (
	"fmt"
	"maps"
	"slices"

	"moniker/test/chaos/record"
)

// inFlightMax is more than the number of entries that a log can have beyond the applied ones.
const inFlightMax = 16

// oneConfiguration checks that the nodes agree on raft's configuration at each committed index, and
// that each node uses the newest configuration in its own log or snapshot.
func oneConfiguration(run *record.Run) Finding {
	f := lawHeld("One configuration", "nodes with the same entries counted the same voters, and their logs and snapshots agree")
	all := slices.Concat(differentViews(run.Samples), differentFolders(run.End.Configurations), viewsAgainstFolders(run.End))
	if len(all) == 0 && len(run.End.Configurations) == 0 {
		return unchecked(f, "the configurations in the nodes' folders were not read")
	}
	return withBreaches(f, all)
}

// differentViews returns the first difference between the voters of each pair of nodes that no
// change in flight explains.
func differentViews(samples []record.Sample) (breaches []string) {
	reported := map[[2]string]bool{}
	for i, s := range samples {
		names := slices.Sorted(maps.Keys(s.Views))
		for k, a := range names {
			for _, b := range names[k+1:] {
				if slices.Equal(s.Views[a].Voters, s.Views[b].Voters) || reported[[2]string{a, b}] {
					continue
				}
				if index, ok := outlastsChange(samples[i:], a, b); ok {
					reported[[2]string{a, b}] = true
					breaches = append(breaches, fmt.Sprintf("from %s on, %s counted the voters %v and %s counted %v, and still did after both had applied entry %d",
						roundMS(s.At), a, s.Views[a].Voters, b, s.Views[b].Voters, index))
				}
			}
		}
	}
	return breaches
}

// outlastsChange reports whether two nodes kept the voters of the first sample after both had applied
// every entry that any log could have had then. The second sample gives that index, because a view
// is older than its sample. A later sample must confirm the voters, because status reads them before
// the applied index. By then the slower node must have reached the faster one, which may have applied
// a change and its reversal between two samples.
func outlastsChange(samples []record.Sample, a, b string) (index uint64, ok bool) {
	var faster uint64 // the higher applied index when both had reached index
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

// differentFolders returns the stored configurations that contradict each other. Two contradict each
// other if they differ and hold at the same index.
func differentFolders(stored map[string][]record.Configuration) (breaches []string) {
	names := slices.Sorted(maps.Keys(stored))
	for k, a := range names {
		for _, b := range names[k:] {
			for _, x := range stored[a] {
				for _, y := range stored[b] {
					if at := max(x.From, y.From); at <= min(x.To, y.To) && !slices.Equal(x.Servers, y.Servers) {
						breaches = append(breaches, fmt.Sprintf("at entry %d, the folder of %s has the configuration %v and that of %s has %v", at, a, x.Servers, b, y.Servers))
					}
				}
			}
		}
	}
	return breaches
}

// viewsAgainstFolders returns the nodes whose voters at the end were not the newest in their folder.
func viewsAgainstFolders(end record.End) (breaches []string) {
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
			breaches = append(breaches, fmt.Sprintf("%s ended with the voters %v, but entry %d in its folder has %v", n, used, newest.From, voters))
		}
	}
	return breaches
}
