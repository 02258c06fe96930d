package demo

import (
	"context"
	"os"
	"os/signal"
	"strings"
	"sync"
	"syscall"
	"time"

	"moniker/sshfront/terminal/line"
)

const (
	maxCommandBytes   = 200
	maxQueuedCommands = 32 // max commands that can wait while another command is running
	escTimeout        = 50 * time.Millisecond
	fatalSignalWait   = time.Second
	ctrlDLabel        = "^D"
	stoppedMessage    = "stopped. To continue, run the same command again.\n"
)

// console is the demo's interactive prompt. It uses four goroutines: one owns the line editor and the screen, one
// runs commands, one reads key presses and one monitors the cluster.
type console struct {
	*controller
	tty           *terminal
	ed            *line.Editor
	dumb          bool
	keys          chan []byte
	output        chan string // complete lines of output
	queue         chan string
	done          chan struct{} // closed when the console stops showing output
	pendingOutput []byte        // complete lines that the next redraw prints above the prompt
	quitInput     string        // the key or command with which the user quit; empty if the user has not quit
}

func newConsole(d *demo) *console {
	t, term := d.tty, os.Getenv("TERM")
	c := &console{
		tty: t, dumb: term == "" || term == "dumb",
		keys: make(chan []byte), output: make(chan string), queue: make(chan string, maxQueuedCommands), done: make(chan struct{}),
	}
	c.controller = newController(d, func() int {
		w, _ := t.size()
		return w
	}, os.Getenv("NO_COLOR") == "" && !c.dumb)
	c.ed = line.New(t.size())
	if c.dumb {
		c.ed = line.NewDumb()
		c.ed.Resize(t.size())
	}
	c.ed.SetLimit(maxCommandBytes)
	return c
}

// Write shows p, which must consist of complete lines, above the prompt.
func (c *console) Write(p []byte) (int, error) {
	select {
	case c.output <- string(p):
	case <-c.done:
	}
	return len(p), nil
}

// runPrompt runs the prompt until ctx is done or the user quits. When it returns, the terminal is restored and all
// nodes have exited.
func (d *demo) runPrompt(ctx context.Context) error {
	if err := d.tty.makeRaw(); err != nil {
		d.tty = nil // run without a prompt
		return d.reportExits(ctx)
	}
	c := newConsole(d)
	screen := d.Stdout
	d.Stdout = c
	c.run(ctx)
	d.Stdout = screen
	d.stopAll()
	d.printf(stoppedMessage)
	return nil
}

// run runs the console. It returns after the terminal is restored and all of the console's goroutines have exited.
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
	start(func() { c.tty.readKeys(ctx, c.keys) })
	start(func() { c.monitor(ctx) })
	start(func() { c.runQueuedCommands(ctx) })
	if !c.dumb {
		c.print([]byte(line.Begin))
	}
	c.loop(ctx, signals)
	if len(c.pendingOutput) > 0 {
		c.redraw()
	}
	end := append(c.ed.AppendClear(nil), last...)
	if c.quitInput != "" && (!c.dumb || c.quitInput == ctrlDLabel) { // a dumb terminal echoes typed input itself, except for Ctrl-D
		end = append(end, c.currentView().prompt()+c.quitInput+"  "...)
	}
	c.tty.restore(end)
}

// loop handles input, output and cluster changes until the user quits.
func (c *console) loop(ctx context.Context, signals <-chan os.Signal) {
	var escTimer <-chan time.Time // fires if no other key is pressed shortly after Esc
	for c.quitInput == "" {
		c.redraw()
		if escTimer == nil && c.ed.PendingEsc() {
			escTimer = time.After(escTimeout)
		}
		select {
		case <-ctx.Done():
			return
		case typed, ok := <-c.keys:
			if !ok {
				return // the terminal was closed
			}
			escTimer = nil
			c.ed.Feed(typed, c.handleAction)
		case <-escTimer:
			escTimer = nil
			c.ed.FlushEsc()
		case text := <-c.output:
			c.pendingOutput = append(c.pendingOutput, strings.ReplaceAll(text, "\n", "\r\n")...)
		case <-c.changed:
		case s := <-signals:
			c.handleSignal(s)
		}
	}
}

// redraw brings the screen up to date.
func (c *console) redraw() {
	c.ed.SetPrompt(c.currentView().prompt())
	out := c.ed.AppendRedraw(nil, c.pendingOutput)
	c.pendingOutput = c.pendingOutput[:0]
	if len(out) > 0 {
		c.print(out)
	}
}

func (c *console) print(b []byte) { c.tty.out.Write(b) }

// handleAction handles an action from the line editor, such as Enter or Ctrl-C.
func (c *console) handleAction(a line.Action) {
	switch a.Kind {
	case line.Enter:
		c.submitLines(a.Text)
	case line.Interrupt:
		switch {
		case c.stopChaos() || a.Text != "":
			c.echo(a.Text + "^C")
		default:
			c.quitInput = "^C"
		}
	case line.EOF:
		c.quitInput = ctrlDLabel
	case line.Clear:
		c.print(c.ed.AppendClearScreen(nil))
	case line.Complete:
		c.ed.SetCompletions(completions(a.Before, a.Text, len(c.plan.Nodes)), " ")
	}
}

// submitLines queues each line of text as a command. Blank lines and the commands "quit" and "exit" are handled
// directly instead of being queued.
func (c *console) submitLines(text string) {
	for typed := range strings.SplitSeq(text, "\n") {
		typed = strings.TrimSpace(typed)
		switch strings.ToLower(typed) {
		case "":
			c.requestPoll()
			c.print(c.ed.AppendClear(nil)) // the console's main loop redraws the prompt
			continue
		case "quit", "exit":
			c.quitInput = typed
			return
		}
		c.echo(typed)
		select {
		case c.queue <- typed:
		default:
			c.pendingOutput = append(c.pendingOutput, "too many commands are waiting, so this one was dropped.\r\n"...)
		}
	}
}

// echo prints the prompt and the typed line so that they remain in the scrollback. It does nothing on a dumb
// terminal, where the line remains visible anyway.
func (c *console) echo(typed string) {
	if !c.dumb {
		c.pendingOutput = append(c.pendingOutput, c.currentView().prompt()+typed+"\r\n"...)
	}
}

// runQueuedCommands runs the queued commands one after the other.
func (c *console) runQueuedCommands(ctx context.Context) {
	for {
		select {
		case typed := <-c.queue:
			c.execute(ctx, typed)
		case <-ctx.Done():
			return
		}
	}
}

// notifySignals subscribes to the signals that require a redraw, and to the fatal signals that require restoring the
// terminal first. The returned function unsubscribes.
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

// handleSignal updates the terminal after SIGWINCH or SIGCONT. For a fatal signal, it restores the terminal and
// raises the signal again to terminate the process.
func (c *console) handleSignal(s os.Signal) {
	switch s {
	case syscall.SIGWINCH:
		c.ed.Resize(c.tty.size())
	case syscall.SIGCONT:
		c.tty.makeRaw()
		c.print(c.ed.AppendClear(nil))
		if !c.dumb {
			c.print([]byte(line.Begin))
		}
	default:
		end := c.ed.AppendClear(nil)
		if !c.dumb {
			end = append(end, line.End...)
		}
		c.tty.restore(end)
		signal.Reset(s)
		syscall.Kill(os.Getpid(), s.(syscall.Signal))
		<-time.After(fatalSignalWait) // block so that nothing is drawn before the signal terminates the process
	}
}
