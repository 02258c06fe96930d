package demo

import (
	"context"
	"os"
	"os/signal"
	"strings"
	"sync"
	"syscall"
	"time"

	"moniker/sshfront/line"
)

const (
	maxCommand = 200 // bytes
	maxWaiting = 32  // commands that wait while one is running
	escAfter   = 50 * time.Millisecond
	dieWithin  = time.Second
	leave      = "^D"
	stopped    = "stopped. To continue, run the same command again.\n"
)

// console is the prompt. One goroutine owns the editor and the screen, one runs the
// commands, one reads the keys and one watches the cluster.
type console struct {
	*control
	tty   *terminal
	ed    *line.Editor
	dumb  bool
	keys  chan []byte
	said  chan string // finished lines of output
	todo  chan string
	done  chan struct{} // closed when output is not shown any more
	above []byte        // finished lines that are not shown yet
	over  string        // the key or word that ended the demo
}

func newConsole(d *demo) *console {
	t, term := d.tty, os.Getenv("TERM")
	c := &console{
		tty: t, dumb: term == "" || term == "dumb",
		keys: make(chan []byte), said: make(chan string), todo: make(chan string, maxWaiting), done: make(chan struct{}),
	}
	c.control = newControl(d, func() int {
		w, _ := t.size()
		return w
	}, os.Getenv("NO_COLOR") == "" && !c.dumb)
	c.ed = line.New(t.size())
	if c.dumb {
		c.ed = line.NewDumb()
		c.ed.Resize(t.size())
	}
	c.ed.SetLimit(maxCommand)
	return c
}

// Write shows finished lines above the prompt.
func (c *console) Write(p []byte) (int, error) {
	select {
	case c.said <- string(p):
	case <-c.done:
	}
	return len(p), nil
}

// runPrompt runs the prompt until ctx ends or the user leaves. The terminal is restored and
// all nodes have ended when it returns.
func (d *demo) runPrompt(ctx context.Context) error {
	if err := d.tty.take(); err != nil {
		d.tty = nil // run without a prompt
		return d.watch(ctx)
	}
	c := newConsole(d)
	screen := d.Stdout
	d.Stdout = c
	c.run(ctx)
	d.Stdout = screen
	d.stopAll()
	d.printf(stopped)
	return nil
}

// run returns when the terminal has been given back and all goroutines have ended.
func (c *console) run(ctx context.Context) {
	ctx, cancel := context.WithCancel(ctx)
	var all sync.WaitGroup
	defer all.Wait()
	defer cancel()
	defer close(c.done)
	last := []byte{}
	if !c.dumb {
		last = []byte(line.End)
	}
	defer c.tty.restoreOnPanic(last)
	signals, stopSignals := notifySignals()
	defer stopSignals()
	start := func(f func()) {
		all.Go(func() {
			defer c.tty.restoreOnPanic(last)
			f()
		})
	}
	start(func() { c.tty.read(ctx, c.keys) })
	start(func() { c.monitor(ctx) })
	start(func() { c.work(ctx) })
	if !c.dumb {
		c.print([]byte(line.Begin))
	}
	c.loop(ctx, signals)
	if len(c.above) > 0 {
		c.redraw()
	}
	end := append(c.ed.AppendClear(nil), last...)
	if c.over != "" && (!c.dumb || c.over == leave) { // otherwise a dumb terminal shows it already
		end = append(end, c.now().prompt()+c.over+"  "...)
	}
	c.tty.giveBack(end)
}

// loop handles input, output and changes of the cluster until the user leaves.
func (c *console) loop(ctx context.Context, signals <-chan os.Signal) {
	var lone <-chan time.Time // fires when no key followed Esc
	for c.over == "" {
		c.redraw()
		if lone == nil && c.ed.PendingEsc() {
			lone = time.After(escAfter)
		}
		select {
		case <-ctx.Done():
			return
		case typed, ok := <-c.keys:
			if !ok {
				return // the terminal was closed
			}
			lone = nil
			c.ed.Feed(typed, c.act)
		case <-lone:
			lone = nil
			c.ed.FlushEsc()
		case text := <-c.said:
			c.above = append(c.above, strings.ReplaceAll(text, "\n", "\r\n")...)
		case <-c.changed:
		case s := <-signals:
			c.handleSignal(s)
		}
	}
}

// redraw brings the screen up to date.
func (c *console) redraw() {
	c.ed.SetPrompt(c.now().prompt())
	out := c.ed.AppendRedraw(nil, c.above)
	c.above = c.above[:0]
	if len(out) > 0 {
		c.print(out)
	}
}

func (c *console) print(b []byte) { c.tty.out.Write(b) }

// act handles an action of the editor.
func (c *console) act(a line.Action) {
	switch a.Kind {
	case line.Enter:
		c.enter(a.Text)
	case line.Interrupt:
		switch {
		case c.endChaos() || a.Text != "":
			c.echo(a.Text + "^C")
		default:
			c.over = "^C"
		}
	case line.EOF:
		c.over = leave
	case line.Clear:
		c.print(c.ed.AppendClearScreen(nil))
	case line.Complete:
		c.ed.SetCompletions(complete(a.Before, a.Text, len(c.plan.Nodes)), " ")
	}
}

// enter queues the lines that were typed.
func (c *console) enter(text string) {
	for typed := range strings.SplitSeq(text, "\n") {
		typed = strings.TrimSpace(typed)
		switch strings.ToLower(typed) {
		case "":
			c.refresh()
			c.print(c.ed.AppendClear(nil)) // loop draws the prompt again
			continue
		case "quit", "exit":
			c.over = typed
			return
		}
		c.echo(typed)
		select {
		case c.todo <- typed:
		default:
			c.above = append(c.above, "too many commands are waiting, so this one was dropped.\r\n"...)
		}
	}
}

// echo keeps the prompt and the typed line on the screen. A dumb terminal does that by
// itself.
func (c *console) echo(typed string) {
	if !c.dumb {
		c.above = append(c.above, c.now().prompt()+typed+"\r\n"...)
	}
}

// work runs the queued commands one after the other.
func (c *console) work(ctx context.Context) {
	for {
		select {
		case typed := <-c.todo:
			c.do(ctx, typed)
		case <-ctx.Done():
			return
		}
	}
}

// notifySignals returns the signals that change the terminal, and those that end the
// process, before which the terminal must be restored.
func notifySignals() (<-chan os.Signal, func()) {
	signals := make(chan os.Signal, 4)
	signal.Notify(signals, syscall.SIGWINCH, syscall.SIGCONT)
	for _, s := range []os.Signal{syscall.SIGHUP, syscall.SIGQUIT} {
		if !signal.Ignored(s) {
			signal.Notify(signals, s)
		}
	}
	return signals, func() { signal.Stop(signals) }
}

// handleSignal handles a signal. It restores the terminal and lets the signal end the
// process if that is what it does by default.
func (c *console) handleSignal(s os.Signal) {
	switch s {
	case syscall.SIGWINCH:
		c.ed.Resize(c.tty.size())
	case syscall.SIGCONT:
		c.tty.take()
		c.print(c.ed.AppendClear(nil))
		if !c.dumb {
			c.print([]byte(line.Begin))
		}
	default:
		end := c.ed.AppendClear(nil)
		if !c.dumb {
			end = append(end, line.End...)
		}
		c.tty.giveBack(end)
		signal.Reset(s)
		syscall.Kill(os.Getpid(), s.(syscall.Signal))
		<-time.After(dieWithin) // nothing must be drawn until the signal arrives
	}
}
