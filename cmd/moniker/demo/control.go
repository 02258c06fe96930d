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

	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/folder"
	"moniker/cmd/moniker/socket"
)

const (
	leadWithin   = 10 * time.Second // for an election
	backWithin   = 20 * time.Second
	statusWithin = 8 * time.Second
	countWithin  = time.Second
)

// control runs the commands of the prompt. Only one goroutine changes the cluster, one
// command after the other. Others may read its state.
type control struct {
	*demo
	changed chan struct{} // the picture may have changed
	look    chan struct{} // asks monitor for a new picture at once
	width   func() int    // of the terminal
	color   bool

	mu     sync.Mutex // also guards the demo's nodes and their flags
	cuts   cuts
	asked  uint64 // number of views that were started
	seen   view
	voters map[string]bool // by the last answer of a majority; nil: all nodes

	cancelChaos context.CancelFunc // ends the running chaos; nil: there is none
}

func newControl(d *demo, width func() int, color bool) *control {
	return &control{
		demo: d, changed: make(chan struct{}, 1), look: make(chan struct{}, 1), width: width, color: color, cuts: cuts{},
	}
}

// notify signals to the console that the picture may have changed.
func (c *control) notify() { signalTo(c.changed) }

// refresh lets monitor ask the nodes now.
func (c *control) refresh() { signalTo(c.look) }

func signalTo(to chan struct{}) {
	select {
	case to <- struct{}{}:
	default:
	}
}

// do runs a command line that is not blank.
func (c *control) do(ctx context.Context, line string) {
	o, wrong := parse(line, len(c.plan.Nodes))
	if wrong != "" {
		c.printf("%s\n", wrong)
		return
	}
	for _, i := range o.nodes {
		if p, s, _ := c.process(i); s.out {
			c.printf("%s\n", removedText(p.name))
			return
		}
	}
	o.run(c, ctx, o)
	c.notify()
	c.refresh()
}

func (c *control) name(i int) string { return c.plan.Nodes[i].Name }

// process returns the process of node i, its flags, and whether it is running.
func (c *control) process(i int) (*process, flags, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	p := c.nodes[i]
	return p, p.flags, !p.ended()
}

// runs reports whether this demo runs node i. If not, it prints why.
func (c *control) runs(i int) bool {
	_, s, running := c.process(i)
	switch {
	case running:
		return true
	case s.outside:
		if pid, ok := folder.PID(c.path(c.name(i))); ok {
			c.printf("another process started %s. To kill it: kill -9 %d\n", c.name(i), pid)
		} else {
			c.printf("another process started %s, and only that can stop it.\n", c.name(i))
		}
	default:
		c.printf("%s is down.\n", c.name(i))
	}
	return false
}

// kill ends node i like a crash.
func (c *control) kill(ctx context.Context, i int) {
	if !c.runs(i) {
		return
	}
	users := c.countUsers(ctx, i)
	before, began := c.now(), time.Now()
	c.killNow(i)
	c.report(ctx, c.name(i)+" killed.", before, began, users)
}

func (c *control) killNow(i int) {
	c.mu.Lock()
	p := c.nodes[i]
	p.reported = true
	c.mu.Unlock()
	p.cmd.Process.Kill()
	<-p.done
	p.hangUp()
	c.notify()
}

// pause suspends the process of node i.
func (c *control) pause(ctx context.Context, i int) {
	if !c.runs(i) {
		return
	}
	if _, s, _ := c.process(i); s.paused {
		c.printf("%s is paused already.\n", c.name(i))
		return
	}
	users := c.countUsers(ctx, i)
	before, began := c.now(), time.Now()
	c.setPaused(i, true)
	c.report(ctx, c.name(i)+" paused.", before, began, users)
}

// setPaused suspends or continues the process of node i.
func (c *control) setPaused(i int, paused bool) {
	c.mu.Lock()
	p := c.nodes[i]
	p.paused = paused
	c.mu.Unlock()
	sig := syscall.SIGCONT
	if paused {
		sig = syscall.SIGSTOP
	}
	p.cmd.Process.Signal(sig)
	c.notify()
}

// start continues node i if it is paused, or starts it again.
func (c *control) start(ctx context.Context, i int) {
	_, s, running := c.process(i)
	switch {
	case running && s.paused:
		c.setPaused(i, false)
		c.printf("%s continues.\n", c.name(i))
	case running:
		c.printf("%s is up.\n", c.name(i))
	case s.outside:
		c.printf("%s is up. Another process started it.\n", c.name(i))
	default:
		began := time.Now()
		err := c.startNow(ctx, i)
		if ctx.Err() != nil {
			return
		}
		if p, _, _ := c.process(i); err != nil && c.leaveOutRemoved(i, p) {
			return
		}
		if err != nil {
			c.printError(err)
			return
		}
		c.reportStart(i, time.Since(began))
	}
}

func (c *control) reportStart(i int, took time.Duration) {
	back := fmt.Sprintf("%s is back after %.1f s", c.name(i), took.Seconds())
	switch p := c.now(); {
	case !p.hasMajority():
		c.printf("%s. There is %s.\n", back, p.noMajority())
	case p.isolated(i):
		c.printf("%s and still cut off. To reconnect it: heal\n", back)
	default:
		c.printf("%s.\n", back)
	}
}

// startNow starts node i, whose links stay cut. It returns when the node serves users, or
// answers if it reaches no majority.
func (c *control) startNow(ctx context.Context, i int) error {
	c.mu.Lock()
	command := c.cuts.command(c.plan, i)
	c.mu.Unlock()
	p, err := c.launch(i, nil, command)
	if err != nil {
		return err
	}
	p.starting = true
	c.mu.Lock()
	c.nodes[i] = p
	c.mu.Unlock()
	c.notify()
	defer func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		p.starting, p.reported = false, p.ended()
	}()
	then := c.now()
	then.nodes[i].condition = up
	within, cancel := context.WithTimeout(ctx, backWithin)
	defer cancel()
	if then.fit(i) {
		return c.await(within, []*process{p}, p)
	}
	return c.poll(within, []*process{p}, p.name+" does not answer", func(context.Context) bool { return c.alive(i) })
}

// printError prints an error and, below it, what to do.
func (c *control) printError(err error) {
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

// status prints the answer of a running node. It asks those first that reach most others.
func (c *control) status(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, statusWithin)
	defer cancel()
	p := c.now()
	var asked []int
	for i, n := range p.nodes {
		if n.able() {
			asked = append(asked, i)
		}
	}
	slices.SortStableFunc(asked, func(a, b int) int { return p.heard(b) - p.heard(a) })
	for _, i := range asked {
		conn, ok := socket.Dial(c.path(c.name(i)))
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

// now returns the current picture.
func (c *control) now() picture {
	p, _ := c.picture()
	return p
}
