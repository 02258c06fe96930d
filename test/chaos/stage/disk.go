package stage

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"
)

func diskFaults() []Kind {
	return []Kind{
		{Name: "disk-full", Summary: "one node's disk is full", Shortest: 2 * time.Second, Longest: 8 * time.Second, inject: fillNodeDisk,
			unavailable: func(s *Stage) string {
				if !s.cfg.SmallDisks {
					return "mounting a small file system requires root on Linux"
				}
				return ""
			}},
		{Name: "disk-error", Summary: "fsync fails on one node", Shortest: 2 * time.Second, Longest: 6 * time.Second, unavailable: straceUnavailable,
			inject: injectFsync("error=EIO", "fsync fails on %s")},
		{Name: "disk-slow", Summary: "one node's disk is slow: each fsync takes up to half a second", Shortest: 3 * time.Second, Longest: 9 * time.Second, unavailable: straceUnavailable,
			inject: injectFsync("delay_enter=", "each fsync on %s takes ")},
		{Name: "disk-uneven", Summary: "one node's disk is slow now and then", Shortest: 3 * time.Second, Longest: 9 * time.Second, unavailable: straceUnavailable,
			inject: injectFsync(unevenFsync(), "fsync on %s is slow now and then")},
		{Name: "disk-hang", Summary: "one node's disk hangs: fsync does not return", Shortest: 7 * time.Second, Longest: 12 * time.Second, unavailable: straceUnavailable,
			inject: injectFsync("delay_enter=60000000", "fsync hangs on %s")},
	}
}

const ballast = "ballast"

func fillNodeDisk(_ context.Context, s *Stage, d *random) (*ActiveFault, error) {
	nodes, err := s.lockNodes(d, "disk-full", 1, nil)
	if err != nil {
		return nil, err
	}
	n := nodes[0]
	n.expectEnd()
	path := filepath.Join(n.dir, ballast)
	if err := fillDisk(path); err != nil {
		os.Remove(path)
		s.unlockNode(n)
		return nil, err
	}
	b := &ActiveFault{What: "the disk of " + n.name + " is full", Nodes: names(nodes), locked: nodes}
	b.repair = func(context.Context) error {
		b.What += s.survival(n)
		if err := os.Remove(path); err != nil {
			return err
		}
		return n.start()
	}
	return b, nil
}

// survival describes whether the node kept running during a fault.
func (s *Stage) survival(n *node) string {
	n.mu.Lock()
	p := n.current
	n.mu.Unlock()
	if p == nil || !p.Ended() {
		return "; the node kept running"
	}
	words, _, _ := strings.Cut(n.lastOutput(p), "\n")
	return "; the node exited: " + words
}

func straceUnavailable(s *Stage) string {
	if _, err := exec.LookPath("strace"); err != nil {
		return "strace is not installed"
	}
	if _, err := os.Stat("/proc/self/status"); err != nil || os.Geteuid() != 0 {
		return "tracing a process requires root on Linux"
	}
	return ""
}

// injectFsync uses strace to delay or fail a node's fsync calls.
func injectFsync(inject, what string) func(context.Context, *Stage, *random) (*ActiveFault, error) {
	return func(_ context.Context, s *Stage, d *random) (*ActiveFault, error) {
		nodes, err := s.lockNodes(d, "disk", 1, nil)
		if err != nil {
			return nil, err
		}
		n := nodes[0]
		how, said := inject, strings.Replace(what, "%s", n.name, 1)
		if strings.HasSuffix(how, "=") {
			by := d.between(20*time.Millisecond, 500*time.Millisecond)
			how, said = how+strconv.FormatInt(by.Microseconds(), 10), said+by.Round(time.Millisecond).String()
		}
		stop, err := s.traceFsync(n, how)
		if err != nil {
			s.unlockNode(n)
			return nil, err
		}
		b := &ActiveFault{What: said, Nodes: names(nodes), locked: nodes}
		b.repair = func(context.Context) error {
			b.What += s.survival(n)
			stop()
			return n.start()
		}
		return b, nil
	}
}

// traceFsync applies an injection of strace to a node's fsync calls, until stop is called.
func (s *Stage) traceFsync(n *node, how string) (stop func(), err error) {
	n.expectEnd()
	cmd := exec.Command("strace", "-f", "-qq", "-e", "trace=fdatasync,fsync", "-e", "inject=fdatasync,fsync:"+how, "-o", "/dev/null", "-p", strconv.Itoa(n.pid()))
	strace, err := n.startOnMachine(cmd)
	if err != nil {
		return nil, err
	}
	return func() {
		strace.Stop(syscall.SIGINT, 3*time.Second) // if it is killed, delayed calls continue
		if printed := strace.Err.String(); printed != "" {
			s.cfg.Logf("strace: %s", printed)
		}
	}, nil
}
