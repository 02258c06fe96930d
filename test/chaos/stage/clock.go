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

// clockSkew returns how far the wall clock of the node with index i is off without a fault.
func (c Config) clockSkew(i int) time.Duration {
	skew := time.Duration((i+1)/2) * c.ClockSkew
	if i%2 == 0 {
		return -skew
	}
	return skew
}

// setClockOffset makes the node's wall clock wrong by its skew plus the offset. An offset of 0 ends a fault.
func (n *node) setClockOffset(offset time.Duration) error {
	n.clockMu.Lock()
	defer n.clockMu.Unlock()
	n.clockFault.Store(offset != 0)
	temp := n.clockFile + ".new"
	return errors.Join(os.WriteFile(temp, []byte((n.clockSkew+offset).String()), 0o600), os.Rename(temp, n.clockFile))
}

func setWrongClock(ctx context.Context, s *Stage, d *faultRand) (*ActiveFault, error) {
	n := s.randomNode(d)
	if leader := s.leader(); leader != nil && d.IntN(2) == 0 {
		n = leader
	}
	if n.clockFault.Load() {
		return nil, ErrBusy
	}
	offset := d.clockOffset()
	if err := n.setClockOffset(offset); err != nil {
		return nil, err
	}
	return &ActiveFault{
		Description: "the wall clock of " + n.name + " is off by " + offset.String(), Nodes: []string{n.name},
		repair: func(context.Context) error { return n.setClockOffset(0) },
	}, nil
}

func jumpClocks(_ context.Context, s *Stage, d *faultRand) (*ActiveFault, error) {
	nodes := s.members()
	for _, n := range nodes {
		if n.clockFault.Load() {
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
				err = errors.Join(err, n.setClockOffset(0))
			}
			return err
		},
	}, nil
}
