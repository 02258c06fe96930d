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

// faultBurst is a rapid sequence of faults, repairs and admin commands. The pause between two steps is at most about
// as long as an election.
type faultBurst struct {
	scenario *scenario
	repairs  map[*node]func() error // how to repair each node
	commands sync.WaitGroup
}

// runBurstAndKillLeader runs a burst of faults and then kills the leader. It leaves only a bare majority, so that
// every remaining node must take part in the election.
func (s *scenario) runBurstAndKillLeader(ctx context.Context) error {
	if err := s.runBurst(ctx, "lead"); err != nil {
		return err
	}
	if leader := s.leader(); leader != nil {
		s.kill(leader)
	}
	s.killUntilBareMajority()
	return s.checkProgressAndStatus(ctx)
}

// runRoleChangeBurst runs a burst of faults that includes demotions and promotions. It leaves all nodes running
// afterwards, because the demotions may have left a single voter, and killing that voter would stop the cluster.
func (s *scenario) runRoleChangeBurst(ctx context.Context) error {
	s.undo = append(s.undo, s.promoteAll)
	if err := s.runBurst(ctx, "lead", "demote", "demote", "promote"); err != nil {
		return err
	}
	return s.checkProgressAndStatus(ctx)
}

func (s *scenario) promoteAll(ctx context.Context) error {
	for _, n := range s.members() {
		var err error
		if !awaitStep(ctx, func(ctx context.Context) bool {
			_, err = s.runAdminOnAnyNode(ctx, nil, "node", "promote", n.name)
			return err == nil
		}) {
			return fmt.Errorf("promote %s: %w", n.name, err)
		}
	}
	return nil
}

// runBurst runs a burst of faults and repairs them. verbs lists the subcommands of `admin node` that the burst may
// run.
func (s *scenario) runBurst(ctx context.Context, verbs ...string) (err error) {
	if s.rng.IntN(2) == 0 {
		s.logStep("all nodes take snapshots all the time")
		defer s.startFrequentSnapshots()()
	}
	b := &faultBurst{scenario: s, repairs: map[*node]func() error{}}
	defer b.commands.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	for range burstSteps {
		n := s.randomNode(s.rng)
		if leader := s.leader(); s.rng.IntN(3) == 0 && leader != nil {
			n = leader
		}
		switch {
		case b.repairs[n] != nil:
			err = errors.Join(err, b.repair(n))
		case s.rng.IntN(2) == 0:
			b.startRoleChange(ctx, verbs[s.rng.IntN(len(verbs))], n)
		default:
			b.injectRandomFault(n)
		}
		sleep(ctx, s.rng.durationBetween(0, burstGapMax))
		if len(b.repairs) > s.minoritySize() { // an election cannot complete without a majority
			err = errors.Join(err, b.repair(s.otherMembers(n)...))
		}
	}
	return errors.Join(err, b.repair(s.members()...))
}

// injectRandomFault kills a node, suspends it or cuts it off.
func (b *faultBurst) injectRandomFault(n *node) {
	c := b.scenario
	switch c.rng.IntN(3) {
	case 0:
		c.logStep("%s is killed", n.name)
		n.kill()
		b.repairs[n] = func() error { return n.start() }
	case 1:
		c.logStep("%s is suspended", n.name)
		n.signal(syscall.SIGSTOP)
		b.repairs[n] = func() error {
			n.signal(syscall.SIGCONT)
			return nil
		}
	default:
		c.logStep("%s is cut off", n.name)
		reconnect := c.links.add(partition([]*node{n}, c.otherMembers(n)))
		b.repairs[n] = func() error {
			reconnect()
			return nil
		}
	}
}

// repair undoes the active fault, if any, of each given node.
func (b *faultBurst) repair(nodes ...*node) (err error) {
	for _, n := range nodes {
		if undo := b.repairs[n]; undo != nil {
			b.scenario.logStep("%s is back", n.name)
			delete(b.repairs, n)
			err = errors.Join(err, undo())
		}
	}
	return err
}

// startRoleChange changes the role of a node in the background. The cluster may refuse the change.
func (b *faultBurst) startRoleChange(ctx context.Context, verb string, n *node) {
	b.scenario.logStep("node %s %s", verb, n.name)
	b.commands.Go(func() {
		if _, err := n.runAdmin(ctx, "node", verb, n.name); err == nil {
			b.scenario.cfg.Logf("node %s %s has succeeded", verb, n.name)
		}
	})
}
