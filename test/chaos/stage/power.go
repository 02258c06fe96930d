package stage

import (
	"context"
	"errors"
	"syscall"
	"time"
)

func powerFaults() []FaultKind {
	unavailable := func(s *Stage) string {
		if s.powerUnavailable != nil {
			return s.powerUnavailable.Error()
		}
		return ""
	}
	return []FaultKind{
		{Name: "power-one", Summary: "one node's machine loses power: data without fsync is lost",
			MinDuration: 500 * time.Millisecond, MaxDuration: 4 * time.Second, unavailable: unavailable,
			inject: powerFailureInjector(func(*Stage) int { return 1 })},
		{Name: "power-most", Summary: "the machines of a majority of nodes lose power at once", MinDuration: 500 * time.Millisecond,
			MaxDuration: 4 * time.Second, unavailable: unavailable,
			inject: powerFailureInjector(func(s *Stage) int { return len(s.members())/2 + 1 })},
		{Name: "power-all", Summary: "all machines lose power at once", MinDuration: 500 * time.Millisecond, MaxDuration: 4 * time.Second, unavailable: unavailable,
			inject: powerFailureInjector(func(s *Stage) int { return len(s.members()) })},
	}
}

// powerFailureInjector returns an inject function that simulates a power failure. The function first shuts down the
// file systems, so that no more data reaches the disks and the page cache is lost. Then it kills the nodes. The
// repair mounts the file systems again, which replays their journals as after a real power failure.
func powerFailureInjector(count func(*Stage) int) func(context.Context, *Stage, *faultRand) (*ActiveFault, error) {
	return func(_ context.Context, s *Stage, d *faultRand) (*ActiveFault, error) {
		nodes, err := s.lockNodes(d, "power", count(s), nil)
		if err != nil {
			return nil, err
		}
		for _, n := range nodes {
			n.expectKill()
			err = errors.Join(err, cutPower(n.dir))
		}
		for _, n := range nodes {
			n.signal(syscall.SIGKILL)
		}
		for _, n := range nodes {
			n.kill()
		}
		what := formatNodeList(nodes) + map[bool]string{true: " loses", false: " lose"}[len(nodes) == 1] + " power"
		return &ActiveFault{
			Description: what, Nodes: nodeNames(nodes), locked: nodes,
			repair: func(ctx context.Context) error {
				for _, n := range nodes {
					err = errors.Join(err, n.powerOn(ctx))
				}
				return errors.Join(err, startAll(nodes))
			},
		}, nil
	}
}

// powerOn mounts the node's disk again.
func (n *node) powerOn(ctx context.Context) error {
	var err error
	gone := func(context.Context) bool {
		err = unmount(n.dir, false)
		return err == nil
	}
	if poll(ctx, gone) != nil { // the file system may stay busy for a moment after the process exits
		return err
	}
	return mountDisk(n.dir+diskImage, n.dir)
}

const diskImage = ".disk" // appended to a node's data directory to form the path of its disk image
