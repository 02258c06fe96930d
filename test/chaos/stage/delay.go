package stage

import (
	"context"
	"errors"
	"path/filepath"
	"time"

	"moniker/test/chaos/record"
	"moniker/test/chaos/relay"
)

// Bounds for the delay of a connection. Both exceed the 5 s after which raft times out and resends.
const (
	minConnDelay = 7 * time.Second
	maxConnDelay = 12 * time.Second
)

func delayFaults() []FaultKind {
	return []FaultKind{
		{Name: "late-connection", Summary: "the data of one connection between two nodes arrives late, while all others flow", MinDuration: minConnDelay,
			MaxDuration: maxConnDelay, unavailable: requireNodes(2), inject: delayConnection},
		newScenarioFaultKind("late-snapshot", "a follower misses snapshots and a join, and the first snapshot that is sent to it arrives late",
			requireNodes(3), (*scenario).delaySnapshot),
	}
}

// holdRequestFile returns the file that the relays of all nodes watch.
func (s *Stage) holdRequestFile() string { return filepath.Join(s.cfg.Dir, "order") }

// delayConnection holds back a random message to a node, and all later data on the same connection.
func delayConnection(_ context.Context, s *Stage, d *faultRand) (*ActiveFault, error) {
	if !s.relayBusy.CompareAndSwap(false, true) {
		return nil, ErrBusy
	}
	n := s.randomNode(d)
	if err := (relay.HoldRequest{To: n.machine.peerAddress(), Skip: d.Int64N(20)}).Publish(s.holdRequestFile()); err != nil {
		s.relayBusy.Store(false)
		return nil, err
	}
	b := &ActiveFault{Description: "one connection to " + n.name + " is late", Nodes: []string{n.name}, effect: record.NoEffect}
	b.repair = func(context.Context) error {
		if from := relay.Release(s.holdRequestFile()); from != "" {
			b.Description, b.effect = "one connection from "+from+" to "+n.name+" was late", record.Confirmed
		}
		s.relayBusy.Store(false)
		return nil
	}
	return b, nil
}

// holdSnapshot starts a node that needs a snapshot, and waits until the sender's relay is holding back the snapshot.
// It returns the sender.
func (s *scenario) holdSnapshot(ctx context.Context, to *node, halfway bool) (sender *node, err error) {
	if err := (relay.HoldRequest{To: to.machine.peerAddress(), Bytes: snapshotBytes, Halfway: halfway}).Publish(s.holdRequestFile()); err != nil {
		return nil, err
	}
	s.undo = append(s.undo, func(context.Context) error { relay.Release(s.holdRequestFile()); return nil })
	if err := s.restart(to); err != nil {
		return nil, err
	}
	if !awaitStep(ctx, func(context.Context) bool {
		sender = s.member(relay.HoldingNodeName(s.holdRequestFile()))
		return sender != nil
	}) {
		return nil, errors.New("no snapshot was sent to " + to.name)
	}
	return sender, nil
}

// delaySnapshot holds back a snapshot and delivers it only after the follower has caught up. By then the membership
// has changed, so the snapshot contains an outdated configuration.
func (s *scenario) delaySnapshot(ctx context.Context) error {
	const observationTime = 7 * time.Second // long enough for the samples to show whether the configurations differ
	lagging, err := s.makeFollowerNeedSnapshot(ctx)
	if err != nil {
		return err
	}
	if _, err := s.joinSpareNode(ctx); err != nil {
		return err
	}
	sender, err := s.holdSnapshot(ctx, lagging, false)
	if err != nil {
		return err
	}
	delay := s.rng.durationBetween(minConnDelay, maxConnDelay)
	s.logStep("the snapshot from %s to %s is late by %s", sender.name, lagging.name, delay.Round(time.Second))
	sleep(ctx, delay)
	relay.Release(s.holdRequestFile())
	sleep(ctx, observationTime)
	return s.checkProgress(ctx)
}
