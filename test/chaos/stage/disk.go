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

// fsyncHangSpec is the strace inject option that delays each call for a minute, or until strace ends.
const fsyncHangSpec = "delay_enter=60000000"

func diskFaults() []FaultKind {
	return []FaultKind{
		{Name: "disk-full", Summary: "one node's disk is full", MinDuration: 2 * time.Second, MaxDuration: 8 * time.Second, inject: fillNodeDisk,
			unavailable: func(s *Stage) string {
				if !s.cfg.SmallDisks {
					return needsRoot
				}
				return ""
			}},
		{Name: "disk-error", Summary: "fsync fails on one node", MinDuration: 2 * time.Second, MaxDuration: 6 * time.Second, unavailable: straceUnavailableReason,
			inject: fsyncFaultInjector("error=EIO", "fsync fails on %s")},
		{Name: "disk-slow", Summary: "one node's disk is slow: each fsync takes up to half a second", MinDuration: 3 * time.Second,
			MaxDuration: 9 * time.Second, unavailable: straceUnavailableReason,
			inject: fsyncFaultInjector("delay_enter=", "each fsync on %s takes ")},
		{Name: "disk-uneven", Summary: "one node's disk is slow now and then", MinDuration: 3 * time.Second,
			MaxDuration: 9 * time.Second, unavailable: straceUnavailableReason,
			inject: fsyncFaultInjector(fsyncTailLatencySpec(), "fsync on %s is slow now and then")},
		{Name: "disk-hang", Summary: "one node's disk hangs: fsync does not return", MinDuration: 7 * time.Second,
			MaxDuration: 12 * time.Second, unavailable: straceUnavailableReason,
			inject: fsyncFaultInjector(fsyncHangSpec, "fsync hangs on %s")},
	}
}

const ballastFile = "ballast"

func fillNodeDisk(_ context.Context, s *Stage, d *faultRand) (*ActiveFault, error) {
	nodes, err := s.lockNodes(d, "disk-full", 1, nil)
	if err != nil {
		return nil, err
	}
	n := nodes[0]
	n.expectExit()
	path := filepath.Join(n.dir, ballastFile)
	if err := fillDisk(path); err != nil {
		os.Remove(path)
		s.unlockNode(n)
		return nil, err
	}
	b := &ActiveFault{Description: "the disk of " + n.name + " is full", Nodes: nodeNames(nodes), locked: nodes}
	b.repair = func(context.Context) error {
		b.Description += s.describeWhetherNodeSurvived(n)
		if err := os.Remove(path); err != nil {
			return err
		}
		return n.start()
	}
	return b, nil
}

// describeWhetherNodeSurvived describes whether the node kept running during a fault.
func (s *Stage) describeWhetherNodeSurvived(n *node) string {
	n.mu.Lock()
	p := n.current
	n.mu.Unlock()
	if p == nil || !p.Ended() {
		return "; the node kept running"
	}
	firstLine, _, _ := strings.Cut(n.lastOutput(p), "\n")
	return "; the node exited: " + firstLine
}

func straceUnavailableReason(s *Stage) string {
	if !s.isRoot {
		return needsRoot
	}
	if _, err := exec.LookPath("strace"); err != nil {
		return "strace is not installed"
	}
	return ""
}

// fsyncFaultInjector returns an inject function that uses strace to delay or fail the fsync calls of a random node.
func fsyncFaultInjector(inject, what string) func(context.Context, *Stage, *faultRand) (*ActiveFault, error) {
	return func(_ context.Context, s *Stage, d *faultRand) (*ActiveFault, error) {
		nodes, err := s.lockNodes(d, "disk", 1, nil)
		if err != nil {
			return nil, err
		}
		n := nodes[0]
		spec, description := inject, strings.Replace(what, "%s", n.name, 1)
		if strings.HasSuffix(spec, "=") {
			delay := d.durationBetween(20*time.Millisecond, 500*time.Millisecond)
			spec, description = spec+strconv.FormatInt(delay.Microseconds(), 10), description+delay.Round(time.Millisecond).String()
		}
		stop, err := s.injectFsyncFault(n, spec)
		if err != nil {
			s.unlockNode(n)
			return nil, err
		}
		b := &ActiveFault{Description: description, Nodes: nodeNames(nodes), locked: nodes}
		b.repair = func(context.Context) error {
			b.Description += s.describeWhetherNodeSurvived(n)
			stop()
			return n.start()
		}
		return b, nil
	}
}

// injectFsyncFault attaches strace to a node and tampers with its fsync calls until stop is called. spec uses the
// syntax of strace's inject option.
func (s *Stage) injectFsyncFault(n *node, spec string) (stop func(), err error) {
	if strings.HasPrefix(spec, "error=") { // a delay must end no process
		n.expectExit()
	}
	if spec == fsyncHangSpec {
		n.stalledPID.Store(int64(n.pid()))
	}
	cmd := exec.Command("strace", "-f", "-qq", "-e", "trace=fdatasync,fsync", "-e", "inject=fdatasync,fsync:"+spec, "-o", "/dev/null", "-p", strconv.Itoa(n.pid()))
	strace, err := n.startOnMachine(cmd)
	if err != nil {
		return nil, err
	}
	return func() {
		strace.Stop(syscall.SIGINT, 3*time.Second) // delayed calls resume even if strace has to be killed
		if printed := strace.Err.String(); printed != "" {
			s.cfg.Logf("strace: %s", printed)
		}
	}, nil
}
