package stage

import (
	"context"
	"errors"
	"time"
)

// wakeClientsDuringOutage suspends the clients of a follower, and resumes them soon after its disk has stalled. Their
// claims still reach the leader. When the disk continues, the node learns almost at once that the claims were granted
// and that its lease has ended. The clients must still be shown what they have missed.
func (s *scenario) wakeClientsDuringOutage(ctx context.Context) error {
	n, resume, err := s.suspendClientsOfFollower(ctx)
	if err != nil {
		return err
	}
	defer resume()
	sleep(ctx, s.cfg.TTL) // the keepalive timeout is no longer than this
	stop, err := s.injectFsyncFault(n, fsyncHangSpec)
	if err != nil {
		return err
	}
	s.logStep("fsync hangs on %s", n.name)
	sleep(ctx, s.rng.durationBetween(100*time.Millisecond, 1500*time.Millisecond))
	resume()
	s.logStep("its clients return")
	sleep(ctx, s.cfg.TTL+s.rng.durationBetween(time.Second, 2*time.Second))
	stop()
	s.logStep("its disk continues")
	return s.checkProgress(ctx)
}

// suspendClientsOfFollower waits until a follower has clients, and suspends them.
func (s *scenario) suspendClientsOfFollower(ctx context.Context) (n *node, resume func(), err error) {
	_, followers, err := s.leaderAndFollowers(ctx)
	if err != nil {
		return nil, nil, err
	}
	count := 0
	suspendSome := func(context.Context) bool {
		n = followers[s.rng.IntN(len(followers))]
		count, resume = s.cfg.SuspendClients(n.name)
		return count > 0
	}
	if !awaitStep(ctx, suspendSome) {
		return nil, nil, errors.New("no follower has clients")
	}
	s.logStep("%d sessions on %s are suspended", count, n.name)
	return n, resume, nil
}
