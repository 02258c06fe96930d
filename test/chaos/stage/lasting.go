package stage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"
)

// lastingFaults leave a majority that can talk, and are not repaired until it has made progress.
func lastingFaults() []Kind {
	needs := func(more func(*Stage) string) func(*Stage) string {
		return func(s *Stage) string { return cmp.Or(atLeast(3)(s), more(s)) }
	}
	return []Kind{
		sceneKind("lasting-minority", "the largest minority, with the leader, stays dead or suspended", atLeast(3), (*scene).loseMinority),
		sceneKind("lasting-stream", "the leader is suspended halfway through sending a snapshot, and stays so", atLeast(3), (*scene).stallSnapshot),
		sceneKind("lasting-slow-follower", "the leader dies while a follower that the majority needs has a slow disk", needs(straceUnavailable), (*scene).slowFollower),
		sceneKind("lasting-slow-leader", "the leader's disk stays slow", needs(straceUnavailable), (*scene).slowLeader),
		sceneKind("lasting-moves", "all nodes move after their last snapshot, one after the other, and then all restart", needs(namespacesUnavailable), (*scene).moveAllAndRestart),
		sceneKind("lasting-return", "a node moves, moves back while another one is cut off, and then leads", needs(namespacesUnavailable), (*scene).moveAndReturn),
		sceneKind("lasting-replacement", "the leader dies, and the majority needs a voter that has missed the replacement of a node", atLeast(3), (*scene).missReplacement),
		sceneKind("lasting-inbound", "the leader can dial the other nodes, and they cannot dial it", needs(firewallUnavailable), (*scene).blockLeader),
		sceneKind("lasting-uneven-disks", "the disks of a bare majority are slow now and then", needs(straceUnavailable), (*scene).unevenDisks),
		sceneKind("lasting-uneven-links", "the links of a bare majority stall now and then", atLeast(3), (*scene).unevenLinks),
		sceneKind("lasting-dns", "the leader dies while host names resolve late, wrongly or not at all", needs(namespacesUnavailable), (*scene).loseLeaderAndDNS),
		sceneKind("lasting-burst-faults", "kills, pauses, cuts and handovers come 0 to 700 ms apart, and then the leader stays dead", atLeast(3), (*scene).burstAndLoseLeader),
		sceneKind("lasting-burst-roles", "kills, pauses, cuts, handovers, demotions and promotions come 0 to 700 ms apart", atLeast(3), (*scene).burstOfRoles),
	}
}

func (c *scene) loseMinority(ctx context.Context) error {
	leader, followers, err := c.roles(ctx)
	if err != nil {
		return err
	}
	for _, n := range append(followers[:c.minority()-1], leader) {
		if c.d.IntN(2) == 0 {
			c.kill(n)
		} else {
			c.freeze(n)
		}
	}
	return c.demand(ctx)
}

func (c *scene) stallSnapshot(ctx context.Context) error {
	behind, err := c.leaveBehind(ctx)
	if err != nil {
		return err
	}
	sender, err := c.holdSnapshot(ctx, behind, true)
	if err != nil {
		return err
	}
	c.step("%s has sent half of a snapshot to %s", sender.name, behind.name)
	c.freeze(sender)
	c.killToMajority(behind)
	return c.demand(ctx)
}

// slowDisk delays each fsync of a node, and gives the cluster some seconds to measure that. A write
// to the log takes two.
func (c *scene) slowDisk(ctx context.Context, n *node, by time.Duration) error {
	stop, err := c.traceFsync(n, fmt.Sprint("delay_enter=", by.Microseconds()))
	if err != nil {
		return err
	}
	c.atRepair(stop)
	c.step("each fsync on %s takes %s", n.name, by.Round(time.Millisecond))
	pause(ctx, c.d.between(4*time.Second, 10*time.Second))
	return nil
}

func (c *scene) slowFollower(ctx context.Context) error {
	leader, followers, err := c.roles(ctx)
	if err != nil {
		return err
	}
	if err := c.slowDisk(ctx, followers[0], c.d.between(100*time.Millisecond, 250*time.Millisecond)); err != nil {
		return err
	}
	if c.d.IntN(3) > 0 { // the slow node gets the newest log, so that only it can win the election
		defer c.links.add(partition([]*node{leader}, followers[1:]))()
		c.step("%s reaches only %s", leader.name, followers[0].name)
		pause(ctx, 2*time.Second)
	}
	c.kill(leader)
	c.killToMajority(followers[0])
	return c.demand(ctx)
}

func (c *scene) slowLeader(ctx context.Context) error {
	leader, _, err := c.roles(ctx)
	if err != nil {
		return err
	}
	if err := c.slowDisk(ctx, leader, c.d.between(500*time.Millisecond, 2*time.Second)); err != nil {
		return err
	}
	c.down = append(c.down, leader) // the others are a majority, and the slow node need not serve
	return c.demand(ctx)
}

// move restarts a node at another address, and waits until the cluster has registered that.
func (c *scene) move(ctx context.Context, n *node, by int) error {
	if err := n.move(by); err != nil {
		return err
	}
	c.step("%s moves to %s", n.name, n.machine.peer())
	if err := c.demand(ctx); err != nil {
		return err
	}
	if !await(ctx, func(ctx context.Context) bool { return c.knowsAddress(ctx, n) }) {
		return fmt.Errorf("the address of %s was not registered", n.name)
	}
	return nil
}

func (c *scene) moveAllAndRestart(ctx context.Context) error {
	if err := c.compact(ctx); err != nil {
		return err
	}
	all := slices.Clone(c.fault.locked) // in random order
	for _, n := range all {
		if err := c.move(ctx, n, 1); err != nil {
			return err
		}
	}
	c.kill(all...)
	for _, n := range all {
		if err := c.restart(n); err != nil {
			return err
		}
	}
	return c.demand(ctx)
}

func (c *scene) moveAndReturn(ctx context.Context) error {
	_, followers, err := c.roles(ctx)
	if err != nil {
		return err
	}
	mover, absent := followers[0], followers[1]
	if err := c.move(ctx, mover, 1); err != nil {
		return err
	}
	reconnect := c.links.add(partition([]*node{absent}, c.others(absent)))
	c.down = append(c.down, absent)
	c.step("%s is cut off", absent.name)
	err = c.move(ctx, mover, -1)
	reconnect()
	c.markUp(absent)
	if err != nil {
		return err
	}
	c.step("%s is reconnected, and %s leads", absent.name, mover.name)
	if !await(ctx, func(ctx context.Context) bool {
		_, err := mover.admin(ctx, "node", "lead", mover.name)
		return err == nil
	}) {
		return fmt.Errorf("%s did not become the leader", mover.name)
	}
	return c.demand(ctx)
}

// missReplacement replaces a member by a spare node for good, and the old member becomes a spare.
func (c *scene) missReplacement(ctx context.Context) error {
	_, followers, err := c.roles(ctx)
	if err != nil {
		return err
	}
	absent, old := followers[0], followers[1]
	c.kill(absent)
	successor, err := c.join(ctx)
	if err != nil {
		return err
	}
	old.spare, successor.spare = true, false
	c.fault.locked = slices.DeleteFunc(c.fault.locked, func(n *node) bool { return n == old }) // the removal unlocks it
	c.scheduleRemoval(old)
	c.step("%s is removed", old.name)
	if !await(ctx, func(context.Context) bool { return len(c.pendingRepairs()) == 0 }) {
		return errors.New("the removal did not succeed")
	}
	c.down = nil // the absent node is about to start
	c.killToMajority(absent, successor)
	if err := c.restart(absent, "--join", successor.machine.peer()); err != nil {
		return err
	}
	return c.demand(ctx)
}
