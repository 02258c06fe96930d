package stage

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"moniker/test/chaos/record"
	"moniker/test/support/rig"
)

// node is a node of the cluster, whether its process runs or not.
type node struct {
	stalledPID atomic.Int64 // the last process whose fsync was made to hang
	clockFault atomic.Bool  // a fault has changed the wall clock
	clockMu    sync.Mutex   // held while clockFile is written, because two faults may end at once

	name            string
	dir             string // data directory
	outputFile      string // receives the output of all processes of the node
	clockFile       string // contains the offset of the node's wall clock
	goroutineFile   string // contains the node's goroutine count
	holdRequestFile string // contains the hold request for the node's relay
	indexFile       string // contains raft's applied index and last index
	zoneFile        string // contains the simulated DNS zone
	host            string // the name or IP address that other nodes dial
	machine         machine
	programs        []program     // the node's processes run these in turn
	clockSkew       time.Duration // how far the wall clock is off without a fault

	mu        sync.Mutex
	current   *process
	processes []*process
	lockedBy  string // the fault that has locked the node; the supervisor restarts the node only while this is empty
	member    bool   // the node belongs to the cluster
	spare     bool   // the node joins and leaves during the run; written only by the goroutine that injects faults
}

// process is a running or ended process of a node.
type process struct {
	*rig.Process
	program      program
	began        time.Time
	outputOffset int64     // where the process's output begins in node.outputFile
	exitExpected bool      // If set, the process's exit is not reported as an error. node.mu guards this field and the fields below.
	endedBy      string    // "killed" or "stopped"; empty if the process exited by itself
	termSent     time.Time // when SIGTERM was first sent
}

// start starts the node's process unless it is already running. The arguments are extra flags, such as the flags that
// initialize a new data directory.
func (n *node) start(args ...string) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.current != nil && !n.current.Ended() {
		return nil
	}
	out, err := os.OpenFile(n.outputFile, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer out.Close()
	at, err := out.Seek(0, 2)
	if err != nil {
		return err
	}
	next := n.programs[len(n.processes)%len(n.programs)]
	cmd := exec.Command(next.path, append([]string{"--dir", n.dir, "--name", n.name, "--ssh", n.machine.sshAddress(), "--peer", n.machine.peerAddress()}, args...)...)
	if n.host != n.ip() {
		cmd.Args = append(cmd.Args, "--advertise-peer", n.advertisedAddr())
	}
	cmd.Stdout, cmd.Stderr = out, out
	cmd.Env = append(os.Environ(), append(n.machine.env(), "MONIKER_CHAOS_CLOCK="+n.clockFile, "MONIKER_CHAOS_COUNT="+n.goroutineFile, "MONIKER_CHAOS_ORDER="+n.holdRequestFile, "GORACE=atexit_sleep_ms=20")...)
	cmd.Env = append(cmd.Env, "MONIKER_CHAOS_INDEXES="+n.indexFile, "MONIKER_CHAOS_ZONE="+n.zoneFile)
	if _, err := cmd.StdinPipe(); err != nil { // the node exits when its standard input closes, and cmd keeps this pipe open
		return err
	}
	started, err := n.startOnMachine(cmd)
	if err != nil {
		return fmt.Errorf("start %s: %w", n.name, err)
	}
	n.current = &process{Process: started, program: next, began: time.Now(), outputOffset: at}
	n.processes = append(n.processes, n.current)
	return nil
}

// startOnMachine starts a command on the node's machine. It gets a process group of its own, so that
// Ctrl-C reaches only the harness.
func (n *node) startOnMachine(cmd *exec.Cmd) (*rig.Process, error) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	return rig.StartWithFunc(cmd, n.machine.start)
}

// runningProcess returns the running process, or nil.
func (n *node) runningProcess() *process {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.current == nil || n.current.Ended() {
		return nil
	}
	return n.current
}

// pid returns the id of the running process, or 0.
func (n *node) pid() int {
	if p := n.runningProcess(); p != nil {
		return p.Pid()
	}
	return 0
}

// signal sends a signal to the running process. For SIGKILL and SIGTERM, it marks the exit as expected.
func (n *node) signal(sig syscall.Signal) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.current == nil || n.current.Ended() {
		return
	}
	switch sig {
	case syscall.SIGKILL:
		n.current.exitExpected, n.current.endedBy = true, "killed"
	case syscall.SIGTERM:
		n.current.exitExpected, n.current.endedBy = true, "stopped"
		if n.current.termSent.IsZero() {
			n.current.termSent = time.Now()
		}
	}
	n.current.Signal(sig)
}

// expectExit records that a fault may make the node's process exit, so that the exit is not reported as an error.
func (n *node) expectExit() {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.current != nil {
		n.current.exitExpected = true
	}
}

// expectKill records that the node's process is about to be killed. The process counts as killed even if it exits by
// itself first.
func (n *node) expectKill() {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.current != nil && !n.current.Ended() {
		n.current.exitExpected, n.current.endedBy = true, "killed"
	}
}

// kill kills the process and waits for it to exit. Unsynced writes survive in the kernel's page cache. Only the power
// faults discard them.
func (n *node) kill() {
	p := n.runningProcess()
	if p == nil {
		return
	}
	n.signal(syscall.SIGKILL)
	<-p.Done()
}

const stopTimeout = 20 * time.Second

// stop stops the process gracefully. It kills the process after stopTimeout.
func (n *node) stop() error {
	p := n.runningProcess()
	if p == nil {
		return nil
	}
	n.signal(syscall.SIGTERM)
	n.signal(syscall.SIGCONT)
	if _, ok := p.Wait(stopTimeout); ok {
		return nil
	}
	n.signal(syscall.SIGQUIT) // prints the stacks of all goroutines
	p.Wait(time.Second)
	n.kill()
	return fmt.Errorf("%s did not exit within %s of SIGTERM", n.name, stopTimeout)
}

// wipeData deletes the node's data.
func (n *node) wipeData() error {
	entries, err := os.ReadDir(n.dir)
	for _, e := range entries {
		err = errors.Join(err, os.RemoveAll(filepath.Join(n.dir, e.Name())))
	}
	return err
}

// lastOutput returns the error message or the beginning of the output of a process.
func (n *node) lastOutput(p *process) string {
	data, err := os.ReadFile(n.outputFile)
	if err != nil || int64(len(data)) < p.outputOffset {
		return ""
	}
	text := strings.TrimSpace(string(data[p.outputOffset:]))
	const most = 600
	for _, begin := range []string{"panic: ", "fatal error: ", "WARNING: DATA RACE", "moniker: "} {
		if i := strings.Index(text, begin); i >= 0 {
			text = text[i:]
			break
		}
	}
	if len(text) > most {
		text = text[:most] + " ..."
	}
	return text
}

// raftIndexes reads raft's applied index and last index from the node's index file. ok is false unless the running
// process wrote the file within the last second.
func (n *node) raftIndexes() (at record.RaftIndexes, ok bool) {
	p := n.runningProcess()
	info, err := os.Stat(n.indexFile)
	if p == nil || err != nil || info.ModTime().Before(p.began) || time.Since(info.ModTime()) > time.Second {
		return at, false
	}
	data, _ := os.ReadFile(n.indexFile) // a read error makes Sscan fail below
	_, err = fmt.Sscan(string(data), &at.Applied, &at.Last)
	return at, err == nil
}

// resourceUsage returns the memory and the number of open files of the running process.
func (n *node) resourceUsage() (rss int64, files int, ok bool) {
	pid := n.pid()
	if pid == 0 {
		return 0, 0, false
	}
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return 0, 0, false
	}
	for line := range strings.Lines(string(status)) {
		if kb, ok := strings.CutPrefix(line, "VmRSS:"); ok {
			fmt.Sscan(kb, &rss)
		}
	}
	open, _ := os.ReadDir(fmt.Sprintf("/proc/%d/fd", pid))
	return rss << 10, len(open), true
}
