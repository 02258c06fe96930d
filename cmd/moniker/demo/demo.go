// Package demo runs a cluster on this machine. It starts, joins and restarts node processes
// on loopback with the commands that a user would type.
//
// Each node is a process in its own process group. Each node reads from a pipe that the demo never writes to and
// exits on EOF, so the nodes exit when the demo exits for any reason. The demo never restarts a node automatically.
// It chooses the ports once and records them in its data directory.
//
// When run in a terminal, the demo shows a prompt with commands to kill, pause and start nodes and to cut the links
// between them. Link commands reach each node through a second pipe.
//
// Each command that the demo prints runs as printed in another terminal in the same working directory, also if the
// program is not on the PATH.
//
// The demo uses only the nodes' processes, data directories and local sockets. It does not access Raft or the state
// machine directly.
package demo

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/node/datadir"
)

const (
	startTimeout  = 30 * time.Second
	progressDelay = time.Second
)

// Config configures Run.
type Config struct {
	Dir     string
	Nodes   int       // number of nodes; 0 means the previous run's value, or 3 for a new demo
	SSHPort int       // SSH port of n1; 0 means the previous run's value, or 2201 for a new demo
	Program string    // path of the executable that runs the nodes
	Home    string    // the user's home directory, which is searched for public keys
	Agent   string    // socket of the user's SSH agent; may be empty
	Stdin   io.Reader // may be nil; the demo shows a prompt if Stdin and Stdout are a terminal
	Stdout  io.Writer
	env     []string // extra environment variables for the node processes; used by tests
}

const maxNodes = 9

// Validate returns an error if a field is missing or out of range.
func (c Config) Validate() error {
	switch {
	case c.Dir == "":
		return &cli.Error{Exit: cli.Usage, What: "--dir requires a value.", Do: "The directory for the data of the nodes: --dir DIR"}
	case c.Nodes < 0 || c.Nodes > maxNodes:
		return &cli.Error{Exit: cli.Usage, What: fmt.Sprintf("--nodes is between 1 and %d, not %d.", maxNodes, c.Nodes),
			Do: "With three nodes, the cluster survives the loss of one."}
	case c.SSHPort < 0 || c.SSHPort > maxPort-maxNodes:
		return &cli.Error{Exit: cli.Usage, What: fmt.Sprintf("--ssh-port is between 1 and %d, not %d.", maxPort-maxNodes, c.SSHPort)}
	case c.Program == "" || c.Stdout == nil:
		return errors.New("demo config: Program or Stdout is missing")
	}
	return nil
}

// Run runs the demo until ctx is done or the user quits the prompt. Without a prompt, it also returns when all nodes
// have exited. No node is running when it returns.
func Run(ctx context.Context, c Config) error {
	if err := c.Validate(); err != nil {
		return err
	}
	ctx, stop := cancelOnGoRunExit(ctx)
	defer stop()
	f, err := datadir.Open(c.Dir, datadir.Demo)
	if err != nil {
		return err
	}
	defer f.Close()
	p, err := makePlan(c, f)
	if err != nil {
		return err
	}
	d := &demo{Config: c, dataDir: f, plan: p, shell: findUserShell(c), startedAt: time.Now(), tty: openTerminal(c.Stdin, c.Stdout)}
	defer d.stopAll()
	if err := d.startWithProgress(ctx); err != nil {
		if ctx.Err() != nil {
			d.stopAll()
			d.printf(stoppedMessage)
			return nil
		}
		return d.shell.adaptError(err)
	}
	if d.tty != nil {
		return d.runPrompt(ctx)
	}
	return d.reportExits(ctx)
}

// demo is a running demo.
type demo struct {
	Config
	dataDir   *datadir.Directory
	plan      plan
	shell     userShell
	nodes     []*process // indexed like plan.Nodes; an element is nil until its node is started
	startedAt time.Time
	tty       *terminal // nil if the demo runs without a prompt
}

func (d *demo) path(parts ...string) string {
	return filepath.Join(append([]string{d.Dir}, parts...)...)
}

// printf prints text for the user, and adapts the commands in it to the user's shell.
func (d *demo) printf(format string, args ...any) {
	io.WriteString(d.Stdout, d.shell.adapt(fmt.Sprintf(format, args...)))
}

// startWithProgress starts all nodes and prints the welcome screen. If startup takes longer than progressDelay, it
// prints a progress message first.
func (d *demo) startWithProgress(ctx context.Context) error {
	timeoutCtx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	type outcome struct {
		screen string
		err    error
	}
	done, names := make(chan outcome, 1), d.planWithoutRemovedNodes().names()
	go func() {
		screen, err := d.start(timeoutCtx)
		done <- outcome{screen, err}
	}()
	late := time.NewTimer(progressDelay)
	defer late.Stop()
	for {
		select {
		case <-late.C:
			d.printf("starting %s\n", strings.Join(names, ", "))
		case o := <-done: // this receive cannot block forever, because demo.start returns when its context is done
			if o.err == nil {
				d.printf("%s", o.screen)
			}
			return o.err
		}
	}
}

// reportExits prints a message for each node that exits, until ctx is done or all nodes have exited.
func (d *demo) reportExits(ctx context.Context) error {
	ended := make(chan *process, len(d.nodes))
	running := 0
	for _, p := range d.nodes {
		if p.removed {
			continue
		}
		running++
		go func() {
			<-p.done // cannot block forever, because stopAll terminates the process
			ended <- p
		}()
	}
	for left := running; left > 0; left-- {
		select {
		case <-ctx.Done():
			d.stopAll()
			d.printf(stoppedMessage)
			return nil
		case p := <-ended:
			d.printf("%s\n", p.exitMessage())
		}
	}
	return cli.Failf("The same command starts them again.", "all nodes have ended.")
}

// cancelOnGoRunExit returns a context that is canceled when the parent `go run` process exits. This is needed because
// killing `go run` leaves its child running.
func cancelOnGoRunExit(ctx context.Context) (context.Context, func()) {
	ctx, cancel := context.WithCancel(ctx)
	parent := os.Getppid()
	done := make(chan struct{})
	go func() {
		defer close(done)
		if !isUnderGoRun(parent) {
			return
		}
		ticker := time.NewTicker(progressDelay / 4)
		defer ticker.Stop()
		for {
			select {
			case <-ctx.Done():
				return
			case <-ticker.C:
				if os.Getppid() != parent {
					cancel()
				}
			}
		}
	}()
	return ctx, func() {
		cancel()
		<-done
	}
}

// isUnderGoRun reports whether the parent process is the go command.
func isUnderGoRun(parent int) bool {
	if name, err := os.ReadFile(fmt.Sprintf("/proc/%d/comm", parent)); err == nil {
		return strings.TrimSpace(string(name)) == "go"
	}
	program, err := os.Executable()
	return err == nil && strings.Contains(program, "go-build")
}
