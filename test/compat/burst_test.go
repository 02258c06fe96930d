package compat

import (
	"math/rand/v2"
	"slices"
	"syscall"
	"testing"
	"time"

	"moniker/test/rig"
)

const (
	burstSteps  = 8
	burstGapMax = 700 * time.Millisecond // about the length of an election
)

// burst is a series of faults, repairs and commands that follow each other within one election.
type burst struct {
	t     *testing.T
	rng   *rand.Rand
	nodes []*node

	// Only this node may lose its vote, because a leader of 0.3.0 that is demoted as one of two voters can lock
	// its cluster for good.
	demotable *node
	harmed    []*node // killed or suspended, the oldest first
	commands  []*rig.Process
}

// play takes random steps, and calls beside with the number of each. All nodes run again when it returns.
func (b *burst) play(beside func(step int)) {
	b.demotable = b.runningNode()
	for step := range burstSteps {
		beside(step)
		b.step()
		<-time.After(time.Duration(b.rng.Int64N(int64(burstGapMax))))
		if len(b.harmed) > b.rng.IntN(2) {
			b.repair(b.harmed[0])
		}
	}
	for len(b.harmed) > 0 {
		b.repair(b.harmed[0])
	}
	for _, p := range b.commands {
		p.Kill()
		b.logf("exit status %d: %s", p.Exit(), p)
	}
}

func (b *burst) step() {
	n := b.runningNode()
	switch b.rng.IntN(5) {
	case 0:
		b.logf("%s is killed", n.name)
		n.Kill()
		b.harmed = append(b.harmed, n)
	case 1:
		b.logf("%s is suspended", n.name)
		must(b.t, n.Signal(syscall.SIGSTOP))
		b.harmed = append(b.harmed, n)
	case 2:
		b.command("node", "lead", n.name)
	case 3:
		b.command("node", "demote", b.demotable.name)
	default:
		b.command("node", "promote", b.demotable.name)
	}
}

// runningNode returns a random node without a fault.
func (b *burst) runningNode() *node {
	running := slices.DeleteFunc(slices.Clone(b.nodes), func(n *node) bool { return slices.Contains(b.harmed, n) })
	n := running[b.rng.IntN(len(running))]
	if n.Ended() {
		b.t.Fatalf("%s has ended by itself", n.name)
	}
	return n
}

// repair undoes the fault of a node, if it has one. It does not wait until the node serves.
func (b *burst) repair(n *node) {
	i := slices.Index(b.harmed, n)
	if i < 0 {
		return
	}
	b.harmed = slices.Delete(b.harmed, i, i+1)
	b.logf("%s is back", n.name)
	if n.Ended() {
		n.launch(b.t, n.program)
		return
	}
	must(b.t, n.Signal(syscall.SIGCONT))
}

// command starts an admin command on a random node. The cluster may refuse it.
func (b *burst) command(args ...string) {
	n := b.runningNode()
	b.logf("%s is asked for %v", n.name, args)
	b.commands = append(b.commands, start(b.t, n.program, nil, append([]string{"admin", "--dir", n.dir}, args...)...))
}

// replace stops a node gracefully and starts it with today's program.
func (b *burst) replace(n *node) {
	b.repair(n)
	b.logf("%s gets today's program", n.name)
	n.stop(b.t, syscall.SIGTERM)
	n.launch(b.t, program)
}

func (b *burst) logf(format string, args ...any) {
	b.t.Helper()
	b.t.Logf(time.Now().Format("15:04:05.000 ")+format, args...)
}
