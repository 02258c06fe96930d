package stage

import (
	"context"
	"fmt"
	"syscall"
	"time"
)

func snapshotFaults() []Kind {
	return []Kind{
		{Name: "snapshot-often", Summary: "all nodes take about ten snapshots a second, so a follower that lags needs the leader's", Shortest: 4 * time.Second, Longest: 12 * time.Second, inject: frequentSnapshots},
	}
}

func frequentSnapshots(_ context.Context, s *Stage, _ *random) (*ActiveFault, error) {
	stop := s.snapshotOften()
	b := &ActiveFault{What: "all nodes take snapshots all the time", Nodes: names(s.members())}
	b.repair = func(context.Context) error {
		taken := stop()
		b.What = fmt.Sprintf("the nodes took %d snapshots", taken)
		b.effect = effectIf(taken > 0)
		return nil
	}
	return b, nil
}

// snapshotOften asks all members for snapshots until stop is called, which returns how many it has seen appear.
func (s *Stage) snapshotOften() (stop func() int) {
	seen := map[string]bool{}
	count := func() int {
		for _, n := range s.members() {
			for _, folder := range n.snapshots() {
				seen[folder] = true
			}
		}
		return len(seen)
	}
	before := count()
	stopAsking := s.repeat(func(context.Context) time.Duration {
		for _, n := range s.members() {
			if _, started := n.raftIndexes(); started { // the signal kills a process that has no handler yet
				n.signal(syscall.SIGUSR1)
			}
		}
		count()
		return 100 * time.Millisecond
	})
	return func() int {
		stopAsking()
		return count() - before
	}
}
