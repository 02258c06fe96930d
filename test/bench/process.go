package main

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"moniker/cmd/moniker/node/resources"
	"moniker/test/support/ports"
	"moniker/test/support/rig"
)

const (
	childArg       = "child" // the first argument of a child process
	defaultTimeout = 2 * time.Minute
	maxNodes       = 9
)

// processGroup holds the child processes of one cluster, with their temporary directory and their ports.
type processGroup struct {
	dir        string
	ports      [maxNodes]int // first port of the range reserved for each node
	profileDir string
	nodes      []*process
	advertised []string // the SSH address that each node reports to clients; nil for the address on which it listens

	program  string   // the file that runs the servers and their admin commands; "" for this benchmark, which contains moniker
	launcher []string // a command, such as nice, through which that file's servers start; may be nil

	authority []byte // PEM-encoded CA; set only for nodes without SSH
}

// withGroup calls f with an empty process group. Afterwards it kills the processes and removes their directory.
func (b *bench) withGroup(f func(*processGroup) error) (err error) {
	g := &processGroup{profileDir: b.profileDir}
	for i := range g.ports {
		port, release, err := ports.Reserve()
		if err != nil {
			return err
		}
		defer release()
		g.ports[i] = port
	}
	if g.dir, err = os.MkdirTemp("", "moniker-bench"); err != nil {
		return err
	}
	defer os.RemoveAll(g.dir)
	defer func() {
		for _, p := range g.nodes {
			p.stop(syscall.SIGKILL)
		}
	}()
	return f(g)
}

// These helpers return the name, the data directory and the addresses of node i.
func nodeName(i int) string                     { return fmt.Sprint("n", i+1) }
func (g *processGroup) dataDir(i int) string    { return filepath.Join(g.dir, nodeName(i)) }
func (g *processGroup) clientAddr(i int) string { return fmt.Sprint("127.0.0.1:", g.ports[i]) }
func (g *processGroup) peerAddr(i int) string {
	return fmt.Sprint("127.0.0.1:", g.ports[i]+ports.PeerOffset)
}
func (g *processGroup) metricsAddr() string { return fmt.Sprint("127.0.0.1:", g.ports[0]+1) } // only the first node serves metrics

// start adds a child process with the given role and waits until it is ready.
func (g *processGroup) start(role string, args ...string) error {
	p := &process{name: role + "-" + nodeName(len(g.nodes)), args: append([]string{childArg, role}, args...)}
	g.nodes = append(g.nodes, p)
	return p.start()
}

// startProgram adds a server that runs g.program, and waits until it has printed the text. The server accepts no calls.
func (g *processGroup) startProgram(ready string, args ...string) (err error) {
	line := slices.Concat(g.launcher, []string{g.program}, args)
	p := &process{name: nodeName(len(g.nodes)), out: make(chan string)}
	close(p.out)
	if p.proc, err = rig.Start(rig.Command(append(os.Environ(), traceCollections), line...)); err != nil {
		return err
	}
	g.nodes = append(g.nodes, p)
	rig.WaitUntilWithInterval(defaultTimeout, 2*time.Millisecond, func() bool { return p.proc.Ended() || p.proc.Out.Has(ready) })
	return p.proc.AwaitOutput(ready, 0) // its own polling is too coarse to time a start
}

// callAll sends a command to each process and returns the results.
func (g *processGroup) callAll(command string) (all []float64, err error) {
	all = make([]float64, len(g.nodes))
	for i := 0; i < len(all) && err == nil; i++ {
		all[i], err = g.nodes[i].call(command)
	}
	return all, err
}

// measureCPU runs the given workload and returns the CPU seconds that each process used meanwhile. If profiling is
// enabled, the profile files begin with the given name.
func (g *processGroup) measureCPU(name string, load func() error) ([]float64, error) {
	for _, p := range g.nodes {
		file := ""
		if g.profileDir != "" {
			file = filepath.Join(g.profileDir, fmt.Sprintf("%s-%s-of-%d.pprof", name, p.name, len(g.nodes)))
		}
		if _, err := p.call("begin " + file); err != nil {
			return nil, err
		}
	}
	if err := load(); err != nil {
		return nil, err
	}
	return g.callAll("end")
}

func sum(all []float64) (total float64) {
	for _, v := range all {
		total += v
	}
	return total
}

// process is a child process. It reads one command per line from standard input and replies to each with a number.
type process struct {
	name string
	args []string
	proc *rig.Process
	in   io.Writer
	out  chan string // lines of standard output; closed when the process exits
}

func (p *process) start() error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	cmd := exec.Command(self, p.args...)
	cmd.Stderr = os.Stderr
	if p.in, err = cmd.StdinPipe(); err != nil {
		return err
	}
	out, childOut, err := os.Pipe()
	if err != nil {
		return err
	}
	cmd.Stdout = childOut
	p.proc, err = rig.Start(cmd)
	childOut.Close()
	if err != nil {
		out.Close()
		return err
	}
	p.out = make(chan string)
	go func() {
		defer close(p.out)
		defer out.Close()
		for s := bufio.NewScanner(out); s.Scan(); {
			p.out <- s.Text()
		}
	}()
	_, err = p.readReply(defaultTimeout)
	return err
}

// stop sends sig and waits for the process to exit.
func (p *process) stop(sig os.Signal) {
	if p.proc != nil {
		_ = p.proc.Signal(sig) // the process may have exited already
		for range p.out {
		}
		<-p.proc.Done()
	}
}

// call sends a command to the process and returns its numeric reply.
func (p *process) call(command string) (float64, error) {
	if _, err := fmt.Fprintln(p.in, command); err != nil {
		return 0, fmt.Errorf("%s: %w", p.name, err)
	}
	if command == "check" { // the "check" command needs a longer timeout, because it waits for the startup check and then reads the entire archive
		return p.readReply(time.Hour)
	}
	return p.readReply(defaultTimeout)
}

func (p *process) readReply(limit time.Duration) (float64, error) {
	select {
	case s, alive := <-p.out:
		if !alive {
			return 0, fmt.Errorf("%s has ended", p.name)
		}
		if n, err := strconv.ParseFloat(s, 64); err == nil {
			return n, nil
		}
		return 0, fmt.Errorf("%s: %s", p.name, s)
	case <-time.After(limit):
		return 0, fmt.Errorf("%s did not answer within %s", p.name, limit)
	}
}

// retry calls f until it succeeds. After defaultTimeout, it returns the last error.
func retry(f func() error) (err error) {
	rig.WaitUntilWithInterval(defaultTimeout, 20*time.Millisecond, func() bool { err = f(); return err == nil })
	return err
}

// runChild is the main function of a child process.
func runChild(role string, args []string) error {
	resources.TuneGC() // use moniker's GC settings for every role, including the baselines
	switch role {
	case "node":
		return runNode(args[0])
	case "raft":
		return runRaft(args[0], args[1], args[2:])
	case "moniker":
		return runMoniker(args)
	case "client":
		return runClient(args)
	case "others":
		return runBystanderClients(args[0], args[1:])
	case "sqlite":
		return runSQLiteBaseline(args[0])
	case "bare":
		return runBareServer(args[0])
	}
	return fmt.Errorf("there is no child %q", role)
}

// commandHandlers maps the names of the commands that a child process accepts to their handlers. A handler receives
// the rest of the command line.
type commandHandlers map[string]func(args string) (float64, error)

// serveParent signals readiness to the parent process and then handles its commands. It exits the process when the
// parent closes standard input.
func serveParent(all commandHandlers) {
	addProbeCommands(all)
	fmt.Println(0)
	for in := bufio.NewScanner(os.Stdin); in.Scan(); {
		name, args, _ := strings.Cut(in.Text(), " ")
		if n, err := all[name](args); err != nil {
			fmt.Printf("%s: %q\n", name, err)
		} else {
			fmt.Println(n)
		}
	}
	os.Exit(0)
}
