package main

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"moniker/cmd/moniker/app"
	"moniker/test/ports"
	"moniker/test/rig"
)

const (
	asChild  = "child" // the first argument of a child process
	patience = 2 * time.Minute
	maxNodes = 9
)

// group is the processes of one cluster, with their folder and their ports.
type group struct {
	dir      string
	ports    [maxNodes]int // the first of a row for each node
	profiles string
	nodes    []*process

	authority []byte // of nodes without SSH
}

// withGroup calls f with an empty group. Afterwards it kills the processes and removes the folder.
func (b *bench) withGroup(f func(*group) error) (err error) {
	g := &group{profiles: b.profiles}
	for i := range g.ports {
		port, release, err := ports.Take()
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
			p.end(syscall.SIGKILL)
		}
	}()
	return f(g)
}

// The name, the folder and the addresses of the node with the index i.
func nodeName(i int) string              { return fmt.Sprint("n", i+1) }
func (g *group) folder(i int) string     { return filepath.Join(g.dir, nodeName(i)) }
func (g *group) clientAddr(i int) string { return fmt.Sprint("127.0.0.1:", g.ports[i]) }
func (g *group) peerAddr(i int) string   { return fmt.Sprint("127.0.0.1:", g.ports[i]+ports.Offset) }
func (g *group) metricsAddr() string     { return fmt.Sprint("127.0.0.1:", g.ports[0]+1) } // of the first node

// start adds a process, and returns when it serves.
func (g *group) start(role string, args ...string) error {
	p := &process{name: role + "-" + nodeName(len(g.nodes)), args: append([]string{asChild, role}, args...)}
	g.nodes = append(g.nodes, p)
	return p.start()
}

// askAll sends a command to each process, and returns their answers.
func (g *group) askAll(command string) (all []float64, err error) {
	all = make([]float64, len(g.nodes))
	for i := 0; i < len(all) && err == nil; i++ {
		all[i], err = g.nodes[i].ask(command)
	}
	return all, err
}

// cpu returns the seconds of CPU that each process uses while a load runs. Profiles are named for
// the load.
func (g *group) cpu(name string, load func() error) ([]float64, error) {
	for _, p := range g.nodes {
		file := ""
		if g.profiles != "" {
			file = filepath.Join(g.profiles, fmt.Sprintf("%s-%s-of-%d.pprof", name, p.name, len(g.nodes)))
		}
		if _, err := p.ask("begin " + file); err != nil {
			return nil, err
		}
	}
	if err := load(); err != nil {
		return nil, err
	}
	return g.askAll("end")
}

func sum(all []float64) (total float64) {
	for _, v := range all {
		total += v
	}
	return total
}

// process is a child process. It answers each line on its standard input with a number.
type process struct {
	name string
	args []string
	proc *rig.Process
	in   io.Writer
	out  chan string // closed when the process has ended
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
	_, err = p.answer(patience)
	return err
}

// end sends a signal, and waits for the end of the process.
func (p *process) end(sig os.Signal) {
	if p.proc != nil {
		_ = p.proc.Signal(sig) // it may have ended
		for range p.out {
		}
		<-p.proc.Done()
	}
}

func (p *process) ask(command string) (float64, error) {
	if _, err := fmt.Fprintln(p.in, command); err != nil {
		return 0, fmt.Errorf("%s: %w", p.name, err)
	}
	if command == "check" { // it reads the whole archive, after the check that follows a start
		return p.answer(time.Hour)
	}
	return p.answer(patience)
}

func (p *process) answer(limit time.Duration) (float64, error) {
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

// retry calls f until it succeeds. It returns the last error if that takes too long.
func retry(f func() error) (err error) {
	rig.HoldsEvery(patience, 20*time.Millisecond, func() bool { err = f(); return err == nil })
	return err
}

// runChild is the main function of a child process.
func runChild(role string, args []string) error {
	app.PaceCollector() // as in the program, and the same for what it is compared with
	switch role {
	case "node":
		return runNode(args[0])
	case "raft":
		return runRaft(args[0], args[1], args[2:])
	case "moniker":
		return runMoniker(args)
	case "chat":
		return runChat(args)
	case "others":
		return runOthers(args[0], args[1:])
	case "sqlite":
		return runPlain(args[0])
	case "bare":
		return runBare(args[0])
	}
	return fmt.Errorf("there is no child %q", role)
}

// commands are what a child process does for its parent. Each gets the rest of its line.
type commands map[string]func(args string) (float64, error)

// obey tells the parent that this process serves, and answers its commands. It ends the process
// when the parent ends.
func obey(all commands) {
	addProbes(all)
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
