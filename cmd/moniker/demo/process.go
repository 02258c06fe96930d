package demo

import (
	"bytes"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

const (
	stopTimeout        = 10 * time.Second
	linkCommandTimeout = time.Second
	stderrFile         = "stderr" // file in a node's data directory that receives its standard error
	maxLogTailBytes    = 64 << 10
)

// process is the process of a node that this demo started.
type process struct {
	name          string
	dir           string // the node's data directory
	cmd           *exec.Cmd
	keepalivePipe *os.File      // the node exits when this pipe is closed
	done          chan struct{} // closed when the process has exited
	logs          []string      // files to search for the node's last error: standard error, then the log
	logOffset     int64         // size of the log file when the process was started

	linkPipe  *os.File // carries commands that cut and heal links; nil if links cannot be cut
	nodeFlags          // guarded by controller.mu
}

// nodeFlags holds the state that the controller tracks for a node's process.
type nodeFlags struct {
	starting          bool
	paused            bool
	exitReported      bool // the user was notified that the process exited
	startedExternally bool // the process exited, and the node was restarted outside the demo
	removed           bool // the node was removed from the cluster and has no process
}

// startProcess starts program in its own process group, so that Ctrl-C reaches only the demo, which then stops all
// nodes. Standard error goes to errPath. linkCommand is the initial cut or heal command, or "" to disable
// link control.
func startProcess(name, program string, args, env []string, errPath, logPath, linkCommand string) (*process, error) {
	errs, err := os.OpenFile(errPath, os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, err
	}
	defer errs.Close()
	read, write, err := os.Pipe() // both ends are close-on-exec, so no other node inherits them
	if err != nil {
		return nil, err
	}
	defer read.Close()
	p := &process{name: name, dir: filepath.Dir(logPath), keepalivePipe: write, done: make(chan struct{}), logs: []string{errPath, logPath}}
	if info, err := os.Stat(logPath); err == nil {
		p.logOffset = info.Size()
	}
	p.cmd = exec.Command(program, args...)
	p.cmd.Env = append(os.Environ(), env...)
	p.cmd.Stderr = errs
	p.cmd.ExtraFiles = []*os.File{read} // file descriptor 3 in the child
	p.cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if linkCommand != "" {
		commands, err := p.createPartitionControlPipe(linkCommand)
		if err != nil {
			write.Close()
			return nil, err
		}
		defer commands.Close()
	}
	if err := p.cmd.Start(); err != nil {
		p.closePipes()
		return nil, err
	}
	go func() {
		p.cmd.Wait()
		close(p.done)
	}()
	return p, nil
}

// createPartitionControlPipe creates the pipe for link commands, writes the first command to it, and returns the read
// end for the node to inherit.
func (p *process) createPartitionControlPipe(first string) (*os.File, error) {
	read, write, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	p.linkPipe = write
	p.cmd.ExtraFiles = append(p.cmd.ExtraFiles, read) // file descriptor 4 in the child
	p.sendPartitionCommand(first)
	return read, nil
}

// sendPartitionCommand sends the node a command that cuts or heals links. A paused node reads the command when it
// resumes.
func (p *process) sendPartitionCommand(command string) {
	if p.linkPipe != nil {
		p.linkPipe.SetWriteDeadline(time.Now().Add(linkCommandTimeout)) // the deadline keeps the write from blocking forever if the pipe is full
		p.linkPipe.WriteString(command + "\n")
	}
}

// closePipes closes the pipes to the node, which makes the node exit.
func (p *process) closePipes() {
	p.keepalivePipe.Close()
	if p.linkPipe != nil {
		p.linkPipe.Close()
	}
}

func (p *process) pid() int { return p.cmd.Process.Pid }

func (p *process) hasExited() bool {
	select {
	case <-p.done:
		return true
	default:
		return false
	}
}

// exitDescription returns "killed" if the process died from SIGKILL. Otherwise it returns "ended", followed by the
// last error if the process failed.
func (p *process) exitDescription() string {
	status, ok := p.cmd.ProcessState.Sys().(syscall.WaitStatus)
	switch {
	case ok && status.Signaled() && status.Signal() == syscall.SIGKILL:
		return "killed"
	case p.cmd.ProcessState.Success():
		return "ended"
	}
	if last := p.lastError(); last != "" {
		return "ended: " + strings.TrimRight(last, ".\n")
	}
	return "ended"
}

// lastError returns the last error that the node printed, including its hint. It falls back to the last line of
// output.
func (p *process) lastError() string {
	for i, path := range p.logs {
		skip := int64(0)
		if i > 0 {
			skip = p.logOffset
		}
		if text := lastErrorInFile(path, skip); text != "" {
			return text
		}
	}
	return ""
}

func lastErrorInFile(path string, skip int64) string {
	file, err := os.Open(path)
	if err != nil {
		return ""
	}
	defer file.Close()
	if info, err := file.Stat(); err == nil {
		if skip > info.Size() {
			skip = 0 // the log was rotated
		}
		skip = max(skip, info.Size()-maxLogTailBytes)
	}
	data, err := io.ReadAll(io.NewSectionReader(file, skip, maxLogTailBytes))
	if err != nil {
		return ""
	}
	data = bytes.TrimRight(data, "\n")
	if at := bytes.LastIndex(append([]byte("\n"), data...), []byte("\nmoniker: ")); at >= 0 {
		return string(data[at+len("moniker: "):])
	}
	return string(data[bytes.LastIndexByte(data, '\n')+1:])
}

// stopAll stops all nodes and waits for them to exit. It resumes paused nodes first, and kills nodes that do not exit
// within stopTimeout.
func (d *demo) stopAll() {
	var running []*process
	for _, p := range d.nodes {
		if p != nil && !p.removed {
			p.closePipes()
			p.cmd.Process.Signal(syscall.SIGCONT)
			running = append(running, p)
		}
	}
	timeout := time.NewTimer(stopTimeout)
	defer timeout.Stop()
	for _, p := range running {
		select {
		case <-p.done:
			continue
		case <-timeout.C:
			for _, late := range running {
				if err := late.cmd.Process.Kill(); err != nil && !errors.Is(err, os.ErrProcessDone) {
					d.printf("cannot stop %s (pid %d).\n", late.name, late.pid())
				}
			}
		}
		<-p.done
	}
}
