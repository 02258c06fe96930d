package stage

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"
)

func killFaults() []FaultKind {
	return []FaultKind{
		{Name: "kill-one", Summary: "one node is killed and restarted", MinDuration: 500 * time.Millisecond, MaxDuration: 6 * time.Second,
			inject: killNodes(func(*Stage) int { return 1 })},
		{Name: "kill-minority", Summary: "the largest minority of nodes is killed at once", MinDuration: time.Second, MaxDuration: 6 * time.Second,
			inject: killNodes((*Stage).minoritySize)},
		{Name: "kill-all", Summary: "all nodes are killed at once", MinDuration: 200 * time.Millisecond, MaxDuration: 3 * time.Second,
			inject: killNodes(func(s *Stage) int { return len(s.members()) })},
		{Name: "kill-leader", Summary: "the leader is killed, again and again", MinDuration: 4 * time.Second, MaxDuration: 9 * time.Second,
			inject: killLeaderRepeatedly},
	}
}

func killNodes(count func(*Stage) int) func(context.Context, *Stage, *faultRand) (*ActiveFault, error) {
	return func(_ context.Context, s *Stage, d *faultRand) (*ActiveFault, error) {
		nodes, err := s.lockNodes(d, "kill", count(s), nil)
		if err != nil {
			return nil, err
		}
		for _, n := range nodes {
			n.signal(9)
		}
		for _, n := range nodes {
			n.kill()
		}
		return &ActiveFault{
			Description: formatNodeList(nodes) + isOrAre(nodes) + "killed", Nodes: nodeNames(nodes), locked: nodes,
			repair: func(context.Context) error { return startAll(nodes) },
		}, nil
	}
}

func killLeaderRepeatedly(_ context.Context, s *Stage, d *faultRand) (*ActiveFault, error) {
	var times atomic.Int64
	stop := s.repeatInBackground(func(ctx context.Context) time.Duration {
		leader := s.leader()
		if leader == nil {
			return 200 * time.Millisecond
		}
		if _, err := s.lockNodes(d, "kill-leader", 1, leader); err != nil {
			return 200 * time.Millisecond
		}
		defer s.unlockNode(leader)
		leader.kill()
		times.Add(1)
		sleep(ctx, d.durationBetween(200*time.Millisecond, 1500*time.Millisecond))
		if err := leader.start(); err != nil {
			s.cfg.Logf("%v", err)
		}
		return d.durationBetween(500*time.Millisecond, 2*time.Second)
	})
	b := &ActiveFault{Description: "the leader is killed, again and again", Nodes: nodeNames(s.members())}
	b.repair = func(context.Context) error {
		stop()
		b.Description = fmt.Sprintf("the leader was killed %d times", times.Load())
		return nil
	}
	return b, nil
}
