package demo

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"moniker/sshfront/text/render"
)

const (
	minChaosPause    = time.Second // minimum pause between two chaos steps
	chaosPauseJitter = 2 * time.Second
	probeInterval    = 50 * time.Millisecond
	probeTimeout     = 1500 * time.Millisecond
)

// chaosStep injects a fault into a node or undoes a fault.
type chaosStep struct {
	node int
	kind fault
	undo bool
}

// fault is a kind of failure that the chaos command injects into a node.
type fault byte

const (
	faultKill fault = iota
	faultPause
	faultPartition
	numFaultKinds
)

func (s chaosStep) String() string {
	texts := [numFaultKinds][2]string{{"killed", "started again"}, {"paused", "continued"}, {"cut off", "reconnected"}}
	i := 0
	if s.undo {
		i = 1
	}
	return fmt.Sprintf("n%d %s", s.node+1, texts[s.kind][i])
}

// nextChaosStep selects a random step for a cluster of n nodes, given the nodes that are already faulty. If injecting
// another fault would break the quorum, the step undoes an existing fault instead.
func nextChaosStep(r *rand.Rand, n int, faulty map[int]fault) chaosStep {
	if len(faulty) > 0 && (len(faulty) == (n-1)/2 || r.IntN(3) == 0) {
		pick := r.IntN(len(faulty))
		for i := range n {
			if h, is := faulty[i]; is {
				if pick == 0 {
					return chaosStep{i, h, true}
				}
				pick--
			}
		}
	}
	pick := r.IntN(n - len(faulty))
	for i := range n {
		if _, is := faulty[i]; !is {
			if pick == 0 {
				return chaosStep{i, fault(r.IntN(int(numFaultKinds))), false}
			}
			pick--
		}
	}
	panic(fmt.Sprintf("demo: %d of %d nodes are harmed", len(faulty), n))
}

// runChaos injects random faults into a minority of the nodes for the given duration. It then undoes every fault and
// prints the longest time without a successful quorum read, and what became of the nicknames. Seed 0 selects a random
// seed.
func (c *controller) runChaos(ctx context.Context, duration time.Duration, seed uint32) {
	for _, n := range c.currentView().nodes {
		if n.removed {
			c.printf("chaos requires all nodes of the demo, but %s\n", nodeRemovedMessage(n.name))
			return
		}
	}
	view := c.currentView()
	if !isFaultFree(view) || view.leaderIndex() < 0 {
		c.printf("chaos requires that all nodes are up and connected and one of them leads.\n")
		return
	}
	for seed == 0 {
		seed = rand.Uint32()
	}
	r := rand.New(rand.NewPCG(uint64(seed), 0))
	running, cancel := context.WithTimeout(ctx, duration)
	defer cancel()
	c.setCancelChaos(cancel)
	c.printf("chaos for %s with seed %d. To end it: Ctrl-C\n", render.Ago(duration), seed)
	owners := c.beginOwnerSurvey(ctx, view.leaderIndex())
	var watching sync.WaitGroup
	probing, stop := context.WithCancel(ctx)
	defer watching.Wait()
	defer stop()
	var worst time.Duration
	watching.Go(func() { worst = c.measureLongestOutage(probing) })

	began, faulty, faults := time.Now(), map[int]fault{}, 0
	apply := func(s chaosStep) {
		c.printf("%6.1f s  %s\n", time.Since(began).Seconds(), s)
		c.applyChaosStep(ctx, s)
		delete(faulty, s.node)
		if !s.undo {
			faulty[s.node] = s.kind
			faults++
		}
	}
	for more := true; more; {
		apply(nextChaosStep(r, len(c.plan.Nodes), faulty))
		pause := time.NewTimer(minChaosPause + time.Duration(r.Int64N(int64(chaosPauseJitter))))
		select {
		case <-pause.C:
		case <-running.Done():
			pause.Stop()
			more = false
		}
	}
	for i := range c.plan.Nodes {
		if h, is := faulty[i]; is && ctx.Err() == nil {
			apply(chaosStep{i, h, true})
		}
	}
	healed := c.waitForView(ctx, leaderTimeout, isConnected)
	stop()
	watching.Wait()
	recovery := describeRecovery(c.currentView(), healed, worst)
	c.finishOwnerSurvey(ctx, &owners)
	c.setCancelChaos(nil)
	if ctx.Err() == nil {
		c.printf("%s%s%s", recovery, describeOwners(owners, faults), c.shell.longChaosHint())
	}
}

// describeRecovery returns the lines that say whether the cluster has recovered from a chaos run. healed reports
// whether the running nodes have reconnected.
func describeRecovery(p clusterView, healed bool, longestOutage time.Duration) string {
	var stopped []int
	for i, n := range p.nodes {
		if n.state == down {
			stopped = append(stopped, i)
		}
	}
	switch {
	case !healed:
		return fmt.Sprintf("chaos is over. %s\n", notConnectedMessage(p))
	case len(stopped) > 0:
		return fmt.Sprintf("chaos is over. Not running: %s.\n", p.joinNames(stopped))
	}
	return fmt.Sprintf("chaos is over, and all nodes are connected.\nThe longest time without a majority was %.1f s.\n", longestOutage.Seconds())
}

// isFaultFree reports whether all nodes are up and no link is cut.
func isFaultFree(p clusterView) bool {
	for _, n := range p.nodes {
		if n.state != up {
			return false
		}
	}
	return len(p.cuts) == 0
}

// applyChaosStep injects or undoes a fault. It prints an error if a node fails to restart.
func (c *controller) applyChaosStep(ctx context.Context, s chaosStep) {
	switch {
	case s.kind == faultPartition && s.undo:
		c.setLinksCut(linksBetween(s.node, c.otherNodes(s.node)), false)
	case s.kind == faultPartition:
		c.cutLinks(s.node, c.otherNodes(s.node))
	case s.kind == faultPause:
		c.setPaused(s.node, !s.undo)
	case s.undo:
		if err := c.restartProcess(ctx, s.node); err != nil && ctx.Err() == nil {
			c.printError(err)
		}
	default:
		c.killProcess(s.node)
	}
}

// setCancelChaos stores the function that cancels the current chaos run. Passing nil records that no run is active.
func (c *controller) setCancelChaos(cancel context.CancelFunc) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.cancelChaos = cancel
}

// stopChaos cancels the current chaos run and reports whether a run was active. A run that is still undoing its
// faults counts as active.
func (c *controller) stopChaos() bool {
	c.mu.Lock()
	cancel := c.cancelChaos
	c.mu.Unlock()
	if cancel == nil {
		return false
	}
	cancel()
	return true
}

// measureLongestOutage probes the cluster until ctx is done, and returns the longest interval between two successful
// quorum reads.
func (c *controller) measureLongestOutage(ctx context.Context) (worst time.Duration) {
	last := time.Now()
	record := func() { worst, last = max(worst, time.Since(last)), time.Now() }
	c.probeQuorum(ctx, record)
	record() // include the time since the last successful read
	return worst
}

// probeQuorum sends quorum reads to the nodes round-robin until ctx is done. The reads run concurrently. It calls
// onSuccess for each successful read, one call at a time.
func (c *controller) probeQuorum(ctx context.Context, onSuccess func()) {
	ticker := time.NewTicker(probeInterval)
	defer ticker.Stop()
	var mu sync.Mutex
	var asking sync.WaitGroup
	for at := 0; ctx.Err() == nil; at++ {
		p := c.currentView()
		if i := at % len(p.nodes); p.canLead(i) {
			asking.Go(func() {
				if c.canReadFromQuorum(ctx, i) {
					mu.Lock()
					defer mu.Unlock()
					onSuccess()
				}
			})
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
		}
	}
	asking.Wait()
}

// canReadFromQuorum reports whether a quorum read through node i succeeds within probeTimeout.
func (c *controller) canReadFromQuorum(ctx context.Context, i int) bool {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	_, err := c.runAdmin(ctx, i, "setting", "list")
	return err == nil
}
