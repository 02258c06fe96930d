package demo

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"syscall"
	"time"

	"moniker/cmd/moniker/admin/socket"
	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/node/datadir"
)

const (
	leaderTimeout     = 10 * time.Second // how long a command waits for a leader to be elected
	restartTimeout    = 20 * time.Second
	statusTimeout     = 8 * time.Second
	countUsersTimeout = time.Second
)

// controller executes the commands typed at the prompt. A single goroutine modifies the cluster, one command at a
// time. Other goroutines may read the controller's state.
type controller struct {
	*demo
	changed chan struct{} // signaled when the cluster view may have changed
	pollNow chan struct{} // makes the monitor poll the nodes immediately
	width   func() int    // returns the terminal width
	color   bool

	mu       sync.Mutex // guards the fields below, and also demo.nodes and the flags of each node
	cuts     cutLinkSet
	pollSeq  uint64 // number of status polls started
	lastPoll pollResult
	voters   map[string]bool // names of the voters, as last reported by a node with a quorum; nil means that all nodes are voters

	cancelChaos context.CancelFunc // cancels the current chaos run; nil if no run is active
}

func newController(d *demo, width func() int, color bool) *controller {
	return &controller{
		demo: d, changed: make(chan struct{}, 1), pollNow: make(chan struct{}, 1), width: width, color: color, cuts: cutLinkSet{},
	}
}

// notifyChanged signals to the console that the cluster view may have changed.
func (c *controller) notifyChanged() { trySignal(c.changed) }

// requestPoll makes the monitor poll the nodes immediately.
func (c *controller) requestPoll() { trySignal(c.pollNow) }

func trySignal(to chan struct{}) {
	select {
	case to <- struct{}{}:
	default:
	}
}

// execute parses and runs a non-blank command line.
func (c *controller) execute(ctx context.Context, line string) {
	o, errMsg := parse(line, len(c.plan.Nodes))
	if errMsg != "" {
		c.printf("%s\n", errMsg)
		return
	}
	for _, i := range o.nodes {
		if p, s, _ := c.process(i); s.removed {
			c.printf("%s\n", nodeRemovedMessage(p.name))
			return
		}
	}
	o.run(c, ctx, o)
	c.notifyChanged()
	c.requestPoll()
}

func (c *controller) nodeName(i int) string { return c.plan.Nodes[i].Name }

// process returns the process of node i, its flags, and whether it is running.
func (c *controller) process(i int) (*process, nodeFlags, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	p := c.nodes[i]
	return p, p.nodeFlags, !p.hasExited()
}

// checkRunning reports whether node i is running as a child of this demo. If it is not, checkRunning prints the
// reason.
func (c *controller) checkRunning(i int) bool {
	_, s, running := c.process(i)
	switch {
	case running:
		return true
	case s.startedExternally:
		if pid, ok := datadir.PID(c.path(c.nodeName(i))); ok {
			c.printf("another process started %s. To kill it: kill -9 %d\n", c.nodeName(i), pid)
		} else {
			c.printf("another process started %s, and only that can stop it.\n", c.nodeName(i))
		}
	default:
		c.printf("%s is down.\n", c.nodeName(i))
	}
	return false
}

// kill kills node i with SIGKILL to simulate a crash, and prints the effect on the cluster.
func (c *controller) kill(ctx context.Context, i int) {
	if !c.checkRunning(i) {
		return
	}
	users := c.userCountText(ctx, i)
	before, began := c.currentView(), time.Now()
	c.killProcess(i)
	c.reportFault(ctx, c.nodeName(i)+" killed.", before, began, users)
}

func (c *controller) killProcess(i int) {
	c.mu.Lock()
	p := c.nodes[i]
	p.exitReported = true
	c.mu.Unlock()
	p.cmd.Process.Kill()
	<-p.done
	p.closePipes()
	c.notifyChanged()
}

// pause suspends the process of node i.
func (c *controller) pause(ctx context.Context, i int) {
	if !c.checkRunning(i) {
		return
	}
	if _, s, _ := c.process(i); s.paused {
		c.printf("%s is paused already.\n", c.nodeName(i))
		return
	}
	users := c.userCountText(ctx, i)
	before, began := c.currentView(), time.Now()
	c.setPaused(i, true)
	c.reportFault(ctx, c.nodeName(i)+" paused.", before, began, users)
}

// setPaused suspends or resumes the process of node i.
func (c *controller) setPaused(i int, paused bool) {
	c.mu.Lock()
	p := c.nodes[i]
	p.paused = paused
	c.mu.Unlock()
	sig := syscall.SIGCONT
	if paused {
		sig = syscall.SIGSTOP
	}
	p.cmd.Process.Signal(sig)
	c.notifyChanged()
}

// start resumes node i if it is paused, or restarts it if it is down.
func (c *controller) start(ctx context.Context, i int) {
	_, s, running := c.process(i)
	switch {
	case running && s.paused:
		c.setPaused(i, false)
		c.printf("%s continues.\n", c.nodeName(i))
	case running:
		c.printf("%s is up.\n", c.nodeName(i))
	case s.startedExternally:
		c.printf("%s is up. Another process started it.\n", c.nodeName(i))
	default:
		began := time.Now()
		err := c.restartProcess(ctx, i)
		if ctx.Err() != nil {
			return
		}
		if p, _, _ := c.process(i); err != nil && c.markIfRemoved(i, p) {
			return
		}
		if err != nil {
			c.printError(err)
			return
		}
		c.reportStart(i, time.Since(began))
	}
}

func (c *controller) reportStart(i int, took time.Duration) {
	back := fmt.Sprintf("%s is back after %.1f s", c.nodeName(i), took.Seconds())
	switch p := c.currentView(); {
	case !p.hasMajority():
		c.printf("%s. There is %s.\n", back, p.noMajorityReason())
	case p.isIsolated(i):
		c.printf("%s and still cut off. To reconnect it: heal\n", back)
	default:
		c.printf("%s.\n", back)
	}
}

// restartProcess restarts node i without healing the node's network partitions. It waits until the node serves users.
// If the node cannot reach a quorum, restartProcess only waits until the admin socket accepts connections.
func (c *controller) restartProcess(ctx context.Context, i int) error {
	c.mu.Lock()
	command := c.cuts.buildPartitionCommand(c.plan, i)
	c.mu.Unlock()
	p, err := c.launch(i, nil, command)
	if err != nil {
		return err
	}
	p.starting = true
	c.mu.Lock()
	c.nodes[i] = p
	c.mu.Unlock()
	c.notifyChanged()
	defer func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		p.starting, p.exitReported = false, p.hasExited()
	}()
	expected := c.currentView()
	expected.nodes[i].state = up
	timeoutCtx, cancel := context.WithTimeout(ctx, restartTimeout)
	defer cancel()
	if expected.canLead(i) {
		return c.awaitReady(timeoutCtx, []*process{p}, p)
	}
	return c.poll(timeoutCtx, []*process{p}, p.name+" does not answer", func(context.Context) bool { return c.isAlive(i) })
}

// printError prints an error, followed by its hint if it has one.
func (c *controller) printError(err error) {
	var e *cli.Error
	if !errors.As(err, &e) {
		c.printf("%s.\n", err)
		return
	}
	c.printf("%s\n", e.What)
	if e.Do != "" {
		c.printf("  %s\n", e.Do)
	}
}

// printStatus prints the output of `admin status` from a running node. It tries the nodes that reach the most voters
// first.
func (c *controller) printStatus(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	p := c.currentView()
	var asked []int
	for i, n := range p.nodes {
		if n.isRunning() {
			asked = append(asked, i)
		}
	}
	slices.SortStableFunc(asked, func(a, b int) int { return p.reachableVoters(b) - p.reachableVoters(a) })
	for _, i := range asked {
		conn, ok := socket.Dial(c.path(c.nodeName(i)))
		if !ok {
			continue
		}
		var out bytes.Buffer
		call := socket.Call{Args: []string{"status"}, Width: c.width(), Color: c.color}
		if _, err := socket.Do(ctx, conn, call, socket.Streams{Out: &out, Err: &out}); err == nil {
			c.printf("%s", out.String())
			return
		}
	}
	if ctx.Err() == nil {
		c.printf("no node answers. To start one: start 1\n")
	}
}

// currentView returns the demo's current view of the cluster.
func (c *controller) currentView() clusterView {
	p, _ := c.viewWithPollNumber()
	return p
}
