package stage

import (
	"context"
	"fmt"
	"time"
)

// Disks and links with long tails are fast most of the time, so time-outs that adapt to the median do not notice them.
const (
	tailDelay   = 400 * time.Millisecond
	tailFsyncs  = 20  // one fsync in so many is slow
	tailPackets = 100 // one packet in so many is late, and the following ones wait for it
	unevenFor   = 20 * time.Second
)

// unevenFsync returns the injection of strace for a disk with a long tail. strace counts for each thread.
func unevenFsync() string {
	return fmt.Sprintf("delay_enter=%d:when=2+%d", tailDelay.Microseconds(), tailFsyncs)
}

func longTail(_ context.Context, s *Stage, d *random) (*ActiveFault, error) {
	n, who, nodes := s.oneOrAll(d)
	l := linkState{tail: d.between(tailDelay/2, 2*tailDelay)}
	what := fmt.Sprintf("one packet in %d on the links of %s is %d ms late", tailPackets, who, l.tail.Milliseconds())
	return s.linkFault(what, nodes, s.linksOf(n, l)), nil
}

func (c *scene) unevenDisks(ctx context.Context) error {
	return c.limp(ctx, func() error {
		for _, n := range c.up() {
			stop, err := c.traceFsync(n, unevenFsync())
			if err != nil {
				return err
			}
			c.atRepair(stop)
		}
		c.step("one fsync in %d takes %s on %s", tailFsyncs, tailDelay, nodeList(c.up()))
		return nil
	})
}

func (c *scene) unevenLinks(ctx context.Context) error {
	return c.limp(ctx, func() error {
		c.atRepair(c.links.add(c.linksOf(nil, linkState{tail: tailDelay})))
		c.step("one packet in %d between nodes is %s late", tailPackets, tailDelay)
		return nil
	})
}

// limp leaves a bare majority, so that the leader needs every answer. It then calls slowDown and counts the elections.
func (c *scene) limp(ctx context.Context, slowDown func() error) error {
	leader, _, err := c.roles(ctx)
	if err != nil {
		return err
	}
	c.killToMajority(leader)
	if err := slowDown(); err != nil {
		return err
	}
	if err := c.countElections(ctx, unevenFor); err != nil {
		return err
	}
	return c.demandAndProbe(ctx)
}
