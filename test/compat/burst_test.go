package compat

import (
	"math/rand/v2"
	"slices"
	"syscall"
	"testing"
	"time"

	"moniker/test/support/rig"
)

const (
	burstSteps  = 8
	burstGapMax = 700 * time.Millisecond // about the length of an election
)

// faultBurst is a rapid sequence of faults, repairs and admin commands. The pause between two steps is shorter than
// an election.
type faultBurst struct {
	t     *testing.T
	rng   *rand.Rand
	nodes []*node

	faulty   []*node // killed or suspended nodes, oldest fault first
	commands []*rig.Process
}

// run executes random steps, and calls beforeStep with the number of each step. All nodes are running again when it
// returns.
func (b *faultBurst) run(beforeStep func(step int)) {
	for step := range burstSteps {
		beforeStep(step)
		b.runRandomStep()
		<-time.After(time.Duration(b.rng.Int64N(int64(burstGapMax))))
		if len(b.faulty) > b.rng.IntN(2) {
			b.repair(b.faulty[0])
		}
	}
	for len(b.faulty) > 0 {
		b.repair(b.faulty[0])
	}
	for _, p := range b.commands {
		p.Kill()
		b.logf("exit status %d: %s", p.ExitCode(), p)
	}
}

func (b *faultBurst) runRandomStep() {
	n := b.randomRunningNode()
	switch b.rng.IntN(5) {
	case 0:
		b.logf("%s is killed", n.Name)
		n.Kill()
		b.faulty = append(b.faulty, n)
	case 1:
		b.logf("%s is suspended", n.Name)
		must(b.t, n.Signal(syscall.SIGSTOP))
		b.faulty = append(b.faulty, n)
	case 2:
		b.startAdminCommand("node", "lead", n.Name)
	case 3:
		b.startAdminCommand("node", "demote", b.randomNode().Name)
	default:
		b.startAdminCommand("node", "promote", b.randomNode().Name)
	}
}

func (b *faultBurst) randomNode() *node { return b.nodes[b.rng.IntN(len(b.nodes))] }

// randomRunningNode returns a random node without a fault.
func (b *faultBurst) randomRunningNode() *node {
	running := slices.DeleteFunc(slices.Clone(b.nodes), func(n *node) bool { return slices.Contains(b.faulty, n) })
	n := running[b.rng.IntN(len(running))]
	if n.Ended() {
		b.t.Fatalf("%s has ended by itself", n.Name)
	}
	return n
}

// repair undoes the fault of a node, if it has one. It does not wait until the node serves.
func (b *faultBurst) repair(n *node) {
	i := slices.Index(b.faulty, n)
	if i < 0 {
		return
	}
	b.faulty = slices.Delete(b.faulty, i, i+1)
	b.logf("%s is back", n.Name)
	if n.Ended() {
		n.launch(b.t, n.Program)
		return
	}
	must(b.t, n.Signal(syscall.SIGCONT))
}

// startAdminCommand starts an admin command on a random node. The cluster may refuse it.
func (b *faultBurst) startAdminCommand(args ...string) {
	n := b.randomRunningNode()
	b.logf("%s is asked for %v", n.Name, args)
	b.commands = append(b.commands, startProcess(b.t, n.Program, nil, append([]string{"admin", "--dir", n.Dir}, args...)...))
}

// install stops a node gracefully and restarts it with another binary.
func (b *faultBurst) install(n *node, binary string) {
	b.repair(n)
	b.logf("%s gets %s", n.Name, binary)
	n.shutDown(b.t)
	n.launch(b.t, binary)
}

func (b *faultBurst) logf(format string, args ...any) {
	b.t.Helper()
	b.t.Logf(time.Now().Format("15:04:05.000 ")+format, args...)
}
