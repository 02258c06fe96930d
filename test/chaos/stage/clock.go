package stage

import (
	"context"
	"errors"
	"os"
	"time"
)

func clockFaults() []FaultKind {
	return []FaultKind{
		{Name: "clock-wrong", Summary: "the wall clock of one node is wrong, by seconds to years",
			MinDuration: 3 * time.Second, MaxDuration: 14 * time.Second, inject: setWrongClock},
		{Name: "clock-jump", Summary: "the wall clocks of all nodes jump forward and back, independently",
			MinDuration: 3 * time.Second, MaxDuration: 12 * time.Second, inject: jumpClocks},
	}
}

// clockOffset returns a random clock offset.
func (r *faultRand) clockOffset() time.Duration {
	const day = 24 * time.Hour
	offsets := []time.Duration{2 * time.Second, 31 * time.Second, 11 * time.Minute, time.Hour, day, 400 * day, 30 * 365 * day}
	offset := offsets[r.IntN(len(offsets))]
	if r.IntN(2) == 0 {
		offset = -offset
	}
	return offset
}

func (n *node) setClockOffset(offset time.Duration) error {
	temp := n.clockFile + ".new"
	return errors.Join(os.WriteFile(temp, []byte(offset.String()), 0o600), os.Rename(temp, n.clockFile))
}

func (n *node) resetClock() error {
	if err := os.Remove(n.clockFile); !errors.Is(err, os.ErrNotExist) {
		return err
	}
	return nil
}

func setWrongClock(ctx context.Context, s *Stage, d *faultRand) (*ActiveFault, error) {
	n := s.randomNode(d)
	if leader := s.leader(); leader != nil && d.IntN(2) == 0 {
		n = leader
	}
	if _, err := os.Stat(n.clockFile); err == nil {
		return nil, ErrBusy
	}
	offset := d.clockOffset()
	if err := n.setClockOffset(offset); err != nil {
		return nil, err
	}
	return &ActiveFault{
		Description: "the wall clock of " + n.name + " is off by " + offset.String(), Nodes: []string{n.name},
		repair: func(context.Context) error { return n.resetClock() },
	}, nil
}

func jumpClocks(_ context.Context, s *Stage, d *faultRand) (*ActiveFault, error) {
	nodes := s.members()
	for _, n := range nodes {
		if _, err := os.Stat(n.clockFile); err == nil {
			return nil, ErrBusy
		}
	}
	stop := s.repeatInBackground(func(context.Context) time.Duration {
		if err := nodes[d.IntN(len(nodes))].setClockOffset(d.clockOffset()); err != nil {
			s.cfg.Logf("%v", err)
		}
		return d.durationBetween(20*time.Millisecond, time.Second)
	})
	return &ActiveFault{
		Description: "the wall clocks of all nodes jump", Nodes: nodeNames(nodes),
		repair: func(context.Context) (err error) {
			stop()
			for _, n := range nodes {
				err = errors.Join(err, n.resetClock())
			}
			return err
		},
	}, nil
}
