package stage

import (
	"context"
	"syscall"
	"time"
)

func pauseFaults() []FaultKind {
	return []FaultKind{
		{Name: "pause-one", Summary: "one node is suspended (SIGSTOP) and later resumed", MinDuration: time.Second, MaxDuration: 14 * time.Second,
			inject: func(_ context.Context, s *Stage, d *faultRand) (*ActiveFault, error) { return s.pauseNodes(d, 1, nil) }},
		{Name: "pause-leader", Summary: "the leader is suspended and later resumed", MinDuration: time.Second, MaxDuration: 14 * time.Second,
			inject: func(ctx context.Context, s *Stage, d *faultRand) (*ActiveFault, error) {
				leader := s.leader()
				if leader == nil {
					return nil, ErrBusy
				}
				return s.pauseNodes(d, 1, leader)
			}},
		{Name: "pause-all", Summary: "all nodes are suspended, possibly for longer than a lease", MinDuration: time.Second, MaxDuration: 13 * time.Second,
			inject: func(_ context.Context, s *Stage, d *faultRand) (*ActiveFault, error) {
				return s.pauseNodes(d, len(s.members()), nil)
			}},
		{Name: "pause-stutter", Summary: "one node is suspended and resumed again and again, for milliseconds to seconds",
			MinDuration: 3 * time.Second, MaxDuration: 8 * time.Second,
			inject: pauseRepeatedly},
	}
}

func (s *Stage) pauseNodes(d *faultRand, count int, first *node) (*ActiveFault, error) {
	nodes, err := s.lockNodes(d, "pause", count, first)
	if err != nil {
		return nil, err
	}
	return &ActiveFault{Description: formatNodeList(nodes) + isOrAre(nodes) + "suspended", Nodes: nodeNames(nodes), locked: nodes, repair: suspend(nodes)}, nil
}

func suspend(nodes []*node) (resume func(context.Context) error) {
	for _, n := range nodes {
		n.signal(syscall.SIGSTOP)
	}
	return func(context.Context) error {
		for _, n := range nodes {
			n.signal(syscall.SIGCONT)
		}
		return nil
	}
}

func pauseRepeatedly(_ context.Context, s *Stage, d *faultRand) (*ActiveFault, error) {
	nodes, err := s.lockNodes(d, "pause", 1, nil)
	if err != nil {
		return nil, err
	}
	n := nodes[0]
	maxDuration := []time.Duration{50 * time.Millisecond, 500 * time.Millisecond, 3 * time.Second}[d.IntN(3)]
	stop := s.repeatInBackground(func(ctx context.Context) time.Duration {
		n.signal(syscall.SIGSTOP)
		sleep(ctx, d.durationBetween(maxDuration/10, maxDuration))
		n.signal(syscall.SIGCONT)
		return d.durationBetween(maxDuration/10, maxDuration)
	})
	return &ActiveFault{
		Description: n.name + " is suspended again and again, for up to " + maxDuration.String() + " at a time", Nodes: nodeNames(nodes), locked: nodes,
		repair: func(context.Context) error { stop(); return nil },
	}, nil
}
