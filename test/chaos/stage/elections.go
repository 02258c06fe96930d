package stage

import (
	"context"
	"errors"
	"time"

	"moniker/test/chaos/record"
)

// countElections waits for the duration and records how much the raft term increased meanwhile. The caller must
// ensure that a healthy majority is running and has a leader.
func (s *scenario) countElections(ctx context.Context, duration time.Duration) error {
	from := s.elapsed()
	before := s.highestTerm(ctx)
	sleep(ctx, duration)
	after := s.highestTerm(ctx)
	if before == 0 || after == 0 {
		return errors.New("no node has reported its term")
	}
	s.fault.steady = record.SteadyPeriod{From: from, To: s.elapsed(), Elections: int(after - before)}
	s.cfg.Logf("the term rose by %d in %s", after-before, duration)
	return nil
}

// highestTerm returns the highest term of the nodes that are up, or 0 if none answers.
func (s *scenario) highestTerm(ctx context.Context) (term uint64) {
	all := s.fetchStatuses(ctx, stepTimeout)
	for _, n := range s.liveNodes() {
		term = max(term, all[n.name].Term)
	}
	return term
}
