package demo

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"moniker/sshfront/render"
)

const (
	minChaosPause = time.Second // between two faults
	chaosSpan     = 2 * time.Second
	probeEvery    = 50 * time.Millisecond
	probeLimit    = 1500 * time.Millisecond
)

// step injects a fault into a node or repairs one.
type step struct {
	node int
	what fault
	undo bool
}

// fault is a way to break a node.
type fault byte

const (
	killing fault = iota
	pausing
	cutting
	faultKinds
)

func (s step) String() string {
	texts := [faultKinds][2]string{{"killed", "started again"}, {"paused", "continued"}, {"cut off", "reconnected"}}
	i := 0
	if s.undo {
		i = 1
	}
	return fmt.Sprintf("n%d %s", s.node+1, texts[s.what][i])
}

// nextStep returns the next step for a cluster of n nodes, of which some are faulty. It returns a
// repair if one more fault would break the majority.
func nextStep(r *rand.Rand, n int, faulty map[int]fault) step {
	if len(faulty) > 0 && (len(faulty) == (n-1)/2 || r.IntN(3) == 0) {
		pick := r.IntN(len(faulty))
		for i := range n {
			if h, is := faulty[i]; is {
				if pick == 0 {
					return step{i, h, true}
				}
				pick--
			}
		}
	}
	pick := r.IntN(n - len(faulty))
	for i := range n {
		if _, is := faulty[i]; !is {
			if pick == 0 {
				return step{i, fault(r.IntN(int(faultKinds))), false}
			}
			pick--
		}
	}
	panic(fmt.Sprintf("demo: %d of %d nodes are harmed", len(faulty), n))
}

// chaos breaks a minority of the nodes at random, then undoes every fault and prints the
// longest time without an answer from a majority. Seed 0 means a random seed.
func (c *control) chaos(ctx context.Context, lasts time.Duration, seed uint32) {
	for _, n := range c.now().nodes {
		if n.out {
			c.printf("chaos requires all nodes of the demo, but %s\n", removedText(n.name))
			return
		}
	}
	if p := c.now(); !whole(p) || p.leads() < 0 {
		c.printf("chaos requires that all nodes are up and connected and one of them leads.\n")
		return
	}
	for seed == 0 {
		seed = rand.Uint32()
	}
	r := rand.New(rand.NewPCG(uint64(seed), 0))
	running, cancel := context.WithTimeout(ctx, lasts)
	defer cancel()
	c.setCancelChaos(cancel)
	c.printf("chaos for %s with seed %d. To end it: Ctrl-C\n", render.Ago(lasts), seed)
	var watching sync.WaitGroup
	probing, stop := context.WithCancel(ctx)
	defer watching.Wait()
	defer stop()
	var worst time.Duration
	watching.Go(func() { worst = c.longestGap(probing) })

	began, faulty := time.Now(), map[int]fault{}
	apply := func(s step) {
		c.printf("%6.1f s  %s\n", time.Since(began).Seconds(), s)
		c.apply(ctx, s)
		delete(faulty, s.node)
		if !s.undo {
			faulty[s.node] = s.what
		}
	}
	for more := true; more; {
		apply(nextStep(r, len(c.plan.Nodes), faulty))
		pause := time.NewTimer(minChaosPause + time.Duration(r.Int64N(int64(chaosSpan))))
		select {
		case <-pause.C:
		case <-running.Done():
			pause.Stop()
			more = false
		}
	}
	for i := range c.plan.Nodes {
		if h, is := faulty[i]; is && ctx.Err() == nil {
			apply(step{i, h, true})
		}
	}
	healed := c.until(ctx, leadWithin, connected)
	stop()
	watching.Wait()
	c.setCancelChaos(nil)
	switch {
	case ctx.Err() != nil:
	case !healed:
		c.printf("chaos is over. %s\n", notConnected(c.now()))
	default:
		c.printf("chaos is over, and all nodes are connected. The longest time without a majority was\n%.1f s, measured by a read every %d ms.\n",
			worst.Seconds(), probeEvery.Milliseconds())
	}
}

// whole reports whether all nodes are up and no link is cut.
func whole(p picture) bool {
	for _, n := range p.nodes {
		if n.condition != up {
			return false
		}
	}
	return len(p.cuts) == 0
}

// apply carries out a step. It prints an error if a node does not start again.
func (c *control) apply(ctx context.Context, s step) {
	switch {
	case s.what == cutting && s.undo:
		c.setCut(linksOf(s.node, c.others(s.node)), false)
	case s.what == cutting:
		c.cutNow(s.node, c.others(s.node))
	case s.what == pausing:
		c.setPaused(s.node, !s.undo)
	case s.undo:
		if err := c.startNow(ctx, s.node); err != nil && ctx.Err() == nil {
			c.printError(err)
		}
	default:
		c.killNow(s.node)
	}
}

// setCancelChaos sets the function that ends the running chaos; nil: there is none.
func (c *control) setCancelChaos(cancel context.CancelFunc) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.cancelChaos = cancel
}

// endChaos ends the running chaos and reports whether there is one, also while it undoes its
// faults.
func (c *control) endChaos() bool {
	c.mu.Lock()
	cancel := c.cancelChaos
	c.mu.Unlock()
	if cancel == nil {
		return false
	}
	cancel()
	return true
}

// longestGap returns, when ctx ends, the longest time between two answers of a majority.
func (c *control) longestGap(ctx context.Context) (worst time.Duration) {
	last := time.Now()
	record := func() { worst, last = max(worst, time.Since(last)), time.Now() }
	c.probe(ctx, record)
	record() // the time since the last answer counts
	return worst
}

// probe reads from a majority through different nodes until ctx ends. It calls answered for each
// answer, one call at a time. Reads do not wait for each other.
func (c *control) probe(ctx context.Context, answered func()) {
	again := time.NewTicker(probeEvery)
	defer again.Stop()
	var mu sync.Mutex
	var asking sync.WaitGroup
	for at := 0; ctx.Err() == nil; at++ {
		p := c.now()
		if i := at % len(p.nodes); p.fit(i) {
			asking.Go(func() {
				if c.answers(ctx, i) {
					mu.Lock()
					defer mu.Unlock()
					answered()
				}
			})
		}
		select {
		case <-again.C:
		case <-ctx.Done():
		}
	}
	asking.Wait()
}

// answers reports whether node i can read from a majority.
func (c *control) answers(ctx context.Context, i int) bool {
	ctx, cancel := context.WithTimeout(ctx, probeLimit)
	defer cancel()
	_, err := c.call(ctx, i, "setting", "list")
	return err == nil
}
