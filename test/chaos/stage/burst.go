package stage

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"syscall"
	"time"
)

const (
	burstSteps  = 14
	burstGapMax = 700 * time.Millisecond // about the length of an election
)

// burst is a series of faults, repairs and commands that follow each other within one election.
type burst struct {
	scene    *scene
	harmed   map[*node]func() error // how to repair each node
	commands sync.WaitGroup
}

// burstAndLoseLeader ends a burst with a dead leader, so that each node of a bare majority must take part in an election.
func (c *scene) burstAndLoseLeader(ctx context.Context) error {
	if err := c.burst(ctx, "lead"); err != nil {
		return err
	}
	if leader := c.leader(); leader != nil {
		c.kill(leader)
	}
	c.killToMajority()
	return c.demandAndProbe(ctx)
}

// burstOfRoles leaves all nodes running after the burst, because any of them may be the only voter.
func (c *scene) burstOfRoles(ctx context.Context) error {
	c.undo = append(c.undo, c.promoteAll)
	if err := c.burst(ctx, "lead", "demote", "demote", "promote"); err != nil {
		return err
	}
	return c.demandAndProbe(ctx)
}

func (c *scene) promoteAll(ctx context.Context) error {
	for _, n := range c.members() {
		var err error
		if !await(ctx, func(ctx context.Context) bool {
			_, err = c.adminAny(ctx, nil, "node", "promote", n.name)
			return err == nil
		}) {
			return fmt.Errorf("promote %s: %w", n.name, err)
		}
	}
	return nil
}

// burst plays a burst and repairs its faults. verbs are the commands of `admin node` that it may give.
func (c *scene) burst(ctx context.Context, verbs ...string) (err error) {
	if c.d.IntN(2) == 0 {
		c.step("all nodes take snapshots all the time")
		defer c.snapshotOften()()
	}
	b := &burst{scene: c, harmed: map[*node]func() error{}}
	defer b.commands.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	for range burstSteps {
		n := c.randomNode(c.d)
		if leader := c.leader(); c.d.IntN(3) == 0 && leader != nil {
			n = leader
		}
		switch {
		case b.harmed[n] != nil:
			err = errors.Join(err, b.repair(n))
		case c.d.IntN(2) == 0:
			b.command(ctx, verbs[c.d.IntN(len(verbs))], n)
		default:
			b.harm(n)
		}
		pause(ctx, c.d.between(0, burstGapMax))
		if len(b.harmed) > c.minority() { // no election ends without a majority
			err = errors.Join(err, b.repair(c.others(n)...))
		}
	}
	return errors.Join(err, b.repair(c.members()...))
}

// harm kills a node, suspends it or cuts it off.
func (b *burst) harm(n *node) {
	c := b.scene
	switch c.d.IntN(3) {
	case 0:
		c.step("%s is killed", n.name)
		n.kill()
		b.harmed[n] = func() error { return n.start() }
	case 1:
		c.step("%s is suspended", n.name)
		n.signal(syscall.SIGSTOP)
		b.harmed[n] = func() error {
			n.signal(syscall.SIGCONT)
			return nil
		}
	default:
		c.step("%s is cut off", n.name)
		reconnect := c.links.add(partition([]*node{n}, c.others(n)))
		b.harmed[n] = func() error {
			reconnect()
			return nil
		}
	}
}

// repair undoes the faults of those nodes that have one.
func (b *burst) repair(nodes ...*node) (err error) {
	for _, n := range nodes {
		if undo := b.harmed[n]; undo != nil {
			b.scene.step("%s is back", n.name)
			delete(b.harmed, n)
			err = errors.Join(err, undo())
		}
	}
	return err
}

// command changes the role of a node in the background. The cluster may refuse that.
func (b *burst) command(ctx context.Context, verb string, n *node) {
	b.scene.step("node %s %s", verb, n.name)
	b.commands.Go(func() {
		if _, err := n.admin(ctx, "node", verb, n.name); err == nil {
			b.scene.cfg.Logf("node %s %s has succeeded", verb, n.name)
		}
	})
}
