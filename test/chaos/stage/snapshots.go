package stage

import (
	"context"
	"fmt"
	"syscall"
	"time"
)

func snapshotFaults() []FaultKind {
	return []FaultKind{
		{Name: "snapshot-often", Summary: "all nodes take about ten snapshots a second, so a follower that lags needs the leader's",
			MinDuration: 4 * time.Second, MaxDuration: 12 * time.Second, inject: injectFrequentSnapshots},
	}
}

func injectFrequentSnapshots(_ context.Context, s *Stage, _ *faultRand) (*ActiveFault, error) {
	stop := s.startFrequentSnapshots()
	b := &ActiveFault{Description: "all nodes take snapshots all the time", Nodes: nodeNames(s.members())}
	b.repair = func(context.Context) error {
		taken := stop()
		b.Description = fmt.Sprintf("the nodes took %d snapshots", taken)
		b.effect = observedEffect(taken > 0)
		return nil
	}
	return b, nil
}

// startFrequentSnapshots repeatedly asks all members to take snapshots until stop is called. stop returns the number
// of new snapshots that were observed.
func (s *Stage) startFrequentSnapshots() (stop func() int) {
	seen := map[string]bool{}
	count := func() int {
		for _, n := range s.members() {
			for _, dir := range n.snapshotDirs() {
				seen[n.name+"/"+dir] = true
			}
		}
		return len(seen)
	}
	before := count()
	stopAsking := s.repeatInBackground(func(context.Context) time.Duration {
		for _, n := range s.members() {
			// skip nodes that are still starting, because the snapshot signal would kill a process that has not installed its
			// handler
			if _, started := n.raftIndexes(); started {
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
