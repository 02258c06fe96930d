package stage

import (
	"context"
	"errors"
	"path/filepath"
	"time"

	"moniker/test/chaos/record"
	"moniker/test/chaos/relay"
)

// A late connection is late by more than the 5 s after which raft gives up and sends again.
const (
	lateLeast = 7 * time.Second
	lateMost  = 12 * time.Second
)

func lateFaults() []Kind {
	return []Kind{
		{Name: "late-connection", Summary: "the data of one connection between two nodes arrives late, while all others flow", Shortest: lateLeast, Longest: lateMost, unavailable: atLeast(2), inject: delayConnection},
		sceneKind("late-snapshot", "a follower misses snapshots and a join, and the first snapshot that is sent to it arrives late", atLeast(3), (*scene).delaySnapshot),
	}
}

// orderFile returns the file that the relays of all nodes watch.
func (s *Stage) orderFile() string { return filepath.Join(s.cfg.Dir, "order") }

// delayConnection holds a random message to a node, and what follows it on its connection.
func delayConnection(_ context.Context, s *Stage, d *random) (*ActiveFault, error) {
	if !s.holding.CompareAndSwap(false, true) {
		return nil, ErrBusy
	}
	n := s.randomNode(d)
	if err := (relay.Order{To: n.machine.peer(), Skip: d.Int64N(20)}).Place(s.orderFile()); err != nil {
		s.holding.Store(false)
		return nil, err
	}
	b := &ActiveFault{What: "one connection to " + n.name + " is late", Nodes: []string{n.name}, effect: record.NoEffect}
	b.repair = func(context.Context) error {
		if from := relay.Release(s.orderFile()); from != "" {
			b.What, b.effect = "one connection from "+from+" to "+n.name+" was late", record.Confirmed
		}
		s.holding.Store(false)
		return nil
	}
	return b, nil
}

// holdSnapshot starts a node that needs a snapshot, and returns the sender when its relay holds the
// snapshot.
func (c *scene) holdSnapshot(ctx context.Context, to *node, halfway bool) (sender *node, err error) {
	if err := (relay.Order{To: to.machine.peer(), Bytes: snapshotBytes, Halfway: halfway}).Place(c.orderFile()); err != nil {
		return nil, err
	}
	c.undo = append(c.undo, func(context.Context) error { relay.Release(c.orderFile()); return nil })
	if err := c.restart(to); err != nil {
		return nil, err
	}
	if !await(ctx, func(context.Context) bool { sender = c.member(relay.Holder(c.orderFile())); return sender != nil }) {
		return nil, errors.New("no snapshot was sent to " + to.name)
	}
	return sender, nil
}

// delaySnapshot delivers a snapshot that is older than the last change of members to a follower
// that has caught up meanwhile.
func (c *scene) delaySnapshot(ctx context.Context) error {
	const observe = 7 * time.Second // for the samples that compare the configurations
	behind, err := c.leaveBehind(ctx)
	if err != nil {
		return err
	}
	if _, err := c.join(ctx); err != nil {
		return err
	}
	sender, err := c.holdSnapshot(ctx, behind, false)
	if err != nil {
		return err
	}
	by := c.d.between(lateLeast, lateMost)
	c.step("the snapshot from %s to %s is late by %s", sender.name, behind.name, by.Round(time.Second))
	pause(ctx, by)
	relay.Release(c.orderFile())
	pause(ctx, observe)
	return c.demand(ctx)
}
