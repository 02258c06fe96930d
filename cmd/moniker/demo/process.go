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
	stopWithin  = 10 * time.Second
	tellWithin  = time.Second
	stderrFile  = "stderr" // file in a node's folder with its standard error
	maxLastTail = 64 << 10
)

// process is the process of a node that this demo started.
type process struct {
	name string
	dir  string // the node's folder
	cmd  *exec.Cmd
	hold *os.File      // the node ends when this is closed
	done chan struct{} // closed when the process has ended
	logs []string      // files that may have its last error: standard error, then its log
	skip int64         // size of the log before this start

	links *os.File // takes commands that cut and heal its links; nil: they cannot be cut
	flags          // guarded by control.mu
}

// flags is what the prompt knows about a node.
type flags struct {
	starting bool
	paused   bool
	reported bool // its end was reported
	outside  bool // it ended, and another process started it again
	out      bool // it was removed from the cluster and has no process
}

// launch starts program in its own process group, so that Ctrl-C reaches only the demo, which
// then stops all nodes. errPath is the file for its standard error. linkCommand is the first
// command for its links, or "" if they cannot be cut.
func launch(name, program string, args, env []string, errPath, logPath, linkCommand string) (*process, error) {
	errs, err := os.OpenFile(errPath, os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, err
	}
	defer errs.Close()
	read, write, err := os.Pipe() // both are close-on-exec, so no other node inherits them
	if err != nil {
		return nil, err
	}
	defer read.Close()
	p := &process{name: name, dir: filepath.Dir(logPath), hold: write, done: make(chan struct{}), logs: []string{errPath, logPath}}
	if info, err := os.Stat(logPath); err == nil {
		p.skip = info.Size()
	}
	p.cmd = exec.Command(program, args...)
	p.cmd.Env = append(os.Environ(), env...)
	p.cmd.Stderr = errs
	p.cmd.ExtraFiles = []*os.File{read} // 3
	p.cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if linkCommand != "" {
		commands, err := p.addLinkPipe(linkCommand)
		if err != nil {
			write.Close()
			return nil, err
		}
		defer commands.Close()
	}
	if err := p.cmd.Start(); err != nil {
		p.hangUp()
		return nil, err
	}
	go func() {
		p.cmd.Wait()
		close(p.done)
	}()
	return p, nil
}

// addLinkPipe adds a pipe for link commands with the first command in it, and returns the end
// that the node inherits.
func (p *process) addLinkPipe(first string) (*os.File, error) {
	read, write, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	p.links = write
	p.cmd.ExtraFiles = append(p.cmd.ExtraFiles, read) // 4
	p.sendLinkCommand(first)
	return read, nil
}

// sendLinkCommand sends a command that cuts or heals links. A paused node reads it later.
func (p *process) sendLinkCommand(command string) {
	if p.links != nil {
		p.links.SetWriteDeadline(time.Now().Add(tellWithin)) // in case the pipe is full
		p.links.WriteString(command + "\n")
	}
}

// hangUp closes the pipes, which ends the node.
func (p *process) hangUp() {
	p.hold.Close()
	if p.links != nil {
		p.links.Close()
	}
}

func (p *process) pid() int { return p.cmd.Process.Pid }

func (p *process) ended() bool {
	select {
	case <-p.done:
		return true
	default:
		return false
	}
}

// how returns how the process ended: "killed", or "ended" and its last error.
func (p *process) how() string {
	status, ok := p.cmd.ProcessState.Sys().(syscall.WaitStatus)
	switch {
	case ok && status.Signaled() && status.Signal() == syscall.SIGKILL:
		return "killed"
	case p.cmd.ProcessState.Success():
		return "ended"
	}
	if last := p.last(); last != "" {
		return "ended: " + strings.TrimRight(last, ".\n")
	}
	return "ended"
}

// last returns the last error that the node printed, with its hint, or else the last line.
func (p *process) last() string {
	for i, path := range p.logs {
		skip := int64(0)
		if i > 0 {
			skip = p.skip
		}
		if text := tail(path, skip); text != "" {
			return text
		}
	}
	return ""
}

func tail(path string, skip int64) string {
	file, err := os.Open(path)
	if err != nil {
		return ""
	}
	defer file.Close()
	if info, err := file.Stat(); err == nil {
		if skip > info.Size() {
			skip = 0 // the log was rotated
		}
		skip = max(skip, info.Size()-maxLastTail)
	}
	data, err := io.ReadAll(io.NewSectionReader(file, skip, maxLastTail))
	if err != nil {
		return ""
	}
	data = bytes.TrimRight(data, "\n")
	if at := bytes.LastIndex(append([]byte("\n"), data...), []byte("\nmoniker: ")); at >= 0 {
		return string(data[at+len("moniker: "):])
	}
	return string(data[bytes.LastIndexByte(data, '\n')+1:])
}

// stopAll ends all nodes and waits for them. It continues paused nodes first, and kills nodes
// that do not end in time.
func (d *demo) stopAll() {
	var running []*process
	for _, p := range d.nodes {
		if p != nil && !p.out {
			p.hangUp()
			p.cmd.Process.Signal(syscall.SIGCONT)
			running = append(running, p)
		}
	}
	patience := time.NewTimer(stopWithin)
	defer patience.Stop()
	for _, p := range running {
		select {
		case <-p.done:
			continue
		case <-patience.C:
			for _, late := range running {
				if err := late.cmd.Process.Kill(); err != nil && !errors.Is(err, os.ErrProcessDone) {
					d.printf("cannot stop %s (pid %d).\n", late.name, late.pid())
				}
			}
		}
		<-p.done
	}
}
