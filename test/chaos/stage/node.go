package stage

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"

	"moniker/test/chaos/record"
	"moniker/test/rig"
)

// node is a node of the cluster, whether its process runs or not.
type node struct {
	name          string
	dir           string // data folder
	outputFile    string // output of all its processes
	clockFile     string // offset of its wall clock
	goroutineFile string // number of its goroutines
	orderFile     string // orders for its relay
	indexFile     string // raft's indexes
	zoneFile      string // answers of its name server
	host          string // the name or IP address that other nodes dial
	machine       machine
	program       string

	mu        sync.Mutex
	current   *process
	processes []*process
	lockedBy  string // the fault that affects it; if empty, a process that ends is restarted
	member    bool   // it belongs to the cluster
	spare     bool   // it joins and leaves during the run; only the goroutine that injects faults changes that
}

// process is a running or ended process of a node.
type process struct {
	*rig.Process
	began        time.Time
	outputOffset int64     // where its output begins in node.outputFile
	expected     bool      // it may end without being reported; guarded by the node's lock, as the fields below
	endedBy      string    // killed or stopped; empty if it ended by itself
	termSent     time.Time // when it was first asked to stop
}

// start starts the node's process unless it runs. args are needed for a new data folder only.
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
	cmd := exec.Command(n.program, append([]string{"--dir", n.dir, "--name", n.name, "--ssh", n.machine.ssh(), "--peer", n.machine.peer()}, args...)...)
	if n.host != n.ip() {
		cmd.Args = append(cmd.Args, "--advertise-peer", n.advertised())
	}
	cmd.Stdout, cmd.Stderr = out, out
	cmd.Env = append(os.Environ(), append(n.machine.env(), "MONIKER_CHAOS_CLOCK="+n.clockFile, "MONIKER_CHAOS_COUNT="+n.goroutineFile, "MONIKER_CHAOS_ORDER="+n.orderFile, "GORACE=atexit_sleep_ms=20")...)
	cmd.Env = append(cmd.Env, "MONIKER_CHAOS_INDEXES="+n.indexFile, "MONIKER_CHAOS_ZONE="+n.zoneFile)
	if _, err := cmd.StdinPipe(); err != nil { // the node ends with its input, which cmd keeps open
		return err
	}
	started, err := n.startOnMachine(cmd)
	if err != nil {
		return fmt.Errorf("start %s: %w", n.name, err)
	}
	n.current = &process{Process: started, began: time.Now(), outputOffset: at}
	n.processes = append(n.processes, n.current)
	return nil
}

// startOnMachine starts a command on the node's machine. It gets a process group of its own, so that
// Ctrl-C reaches only the harness.
func (n *node) startOnMachine(cmd *exec.Cmd) (*rig.Process, error) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	return rig.StartWith(cmd, n.machine.start)
}

// process returns the running process, or nil.
func (n *node) process() *process {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.current == nil || n.current.Ended() {
		return nil
	}
	return n.current
}

// pid returns the id of the running process, or 0.
func (n *node) pid() int {
	if p := n.process(); p != nil {
		return p.Pid()
	}
	return 0
}

// signal sends a signal to the running process. It records that SIGKILL and SIGTERM end the
// process on purpose.
func (n *node) signal(sig syscall.Signal) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.current == nil || n.current.Ended() {
		return
	}
	switch sig {
	case syscall.SIGKILL:
		n.current.expected, n.current.endedBy = true, "killed"
	case syscall.SIGTERM:
		n.current.expected, n.current.endedBy = true, "stopped"
		if n.current.termSent.IsZero() {
			n.current.termSent = time.Now()
		}
	}
	n.current.Signal(sig)
}

// expectEnd marks that the process may end by itself because of a fault.
func (n *node) expectEnd() {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.current != nil {
		n.current.expected = true
	}
}

// expectKill records that the process is about to be killed, even if it ends before that.
func (n *node) expectKill() {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.current != nil && !n.current.Ended() {
		n.current.expected, n.current.endedBy = true, "killed"
	}
}

// kill kills the process and waits for its end. Data that it has written stays in the kernel's
// cache. Losing that, too, is the job of the power faults.
func (n *node) kill() {
	p := n.process()
	if p == nil {
		return
	}
	n.signal(syscall.SIGKILL)
	<-p.Done()
}

const stopWithin = 20 * time.Second

// stop stops the process gracefully. It kills the process after stopWithin.
func (n *node) stop() error {
	p := n.process()
	if p == nil {
		return nil
	}
	n.signal(syscall.SIGTERM)
	n.signal(syscall.SIGCONT)
	if _, ok := p.Wait(stopWithin); ok {
		return nil
	}
	n.signal(syscall.SIGQUIT) // prints the stacks of all goroutines
	p.Wait(time.Second)
	n.kill()
	return fmt.Errorf("%s did not exit within %s of SIGTERM", n.name, stopWithin)
}

// wipe deletes the node's data.
func (n *node) wipe() error {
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

// raftIndexes returns the indexes that the running process has written within the last second.
func (n *node) raftIndexes() (at record.Indexes, ok bool) {
	p := n.process()
	info, err := os.Stat(n.indexFile)
	if p == nil || err != nil || info.ModTime().Before(p.began) || time.Since(info.ModTime()) > time.Second {
		return at, false
	}
	data, _ := os.ReadFile(n.indexFile) // without data, the scan fails
	_, err = fmt.Sscan(string(data), &at.Applied, &at.Last)
	return at, err == nil
}

// usage returns the memory and the number of open files of the running process.
func (n *node) usage() (rss int64, files int, ok bool) {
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
