package sshclient

import (
	"io"
	"net"
	"os"
	"os/exec"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"moniker/sshfront/safe"
)

const (
	exitTimeout = time.Second // for each step of ending a proxy
	maxStderr   = 4096        // bytes that are kept of its standard error
)

// tunnel is a connection over the input and output of a process. Close ends the process, and does not wait for it.
type tunnel struct {
	net.Conn
	answered atomic.Bool // a node was reached
	running  sync.WaitGroup
}

// startTunnel starts a command. The caller closes the tunnel, and then calls wait.
func startTunnel(cmd *exec.Cmd) (*tunnel, error) {
	out, outEnd, err := os.Pipe() // Wait would close a StdoutPipe before all is read
	if err != nil {
		return nil, err
	}
	defer outEnd.Close()
	cmd.Stdout = outEnd
	cmd.WaitDelay = exitTimeout
	in, err := cmd.StdinPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		out.Close()
		return nil, err
	}
	near, far := net.Pipe() // it has deadlines, which pipes lack on Windows
	closed, exited := make(chan struct{}), make(chan struct{})
	t := &tunnel{Conn: notifyingConn{near, sync.OnceFunc(func() { close(closed) })}}
	t.running.Go(func() {
		defer close(exited)
		_ = cmd.Wait()
	})
	t.running.Go(func() {
		_, _ = io.Copy(in, far)
		_, _ = io.Copy(io.Discard, far) // the reader reports the end
	})
	t.running.Go(func() {
		defer far.Close()
		if _, err := io.Copy(far, out); err == nil {
			closesWithin(exited, exitTimeout) // so that it can write why it ends
		}
	})
	t.running.Go(func() {
		<-closed
		t.stop(cmd.Process, exited)
		in.Close()
		out.Close()
		if !closesWithin(exited, exitTimeout) {
			_ = cmd.Process.Kill()
		}
	})
	return t, nil
}

// stop asks the process to end. If it has reached no node, its descendants may hang or be at a prompt, so they are ended too.
// Otherwise they end with their input, unless they carry a connection that ControlPersist keeps.
func (t *tunnel) stop(p *os.Process, exited <-chan struct{}) {
	select {
	case <-exited:
	default:
		if t.answered.Load() {
			terminate(p)
		} else {
			terminateTree(p.Pid)
		}
	}
}

// wait returns when the tunnel is closed and its process has ended.
func (t *tunnel) wait() { t.running.Wait() }

func closesWithin(c <-chan struct{}, timeout time.Duration) bool {
	select {
	case <-c:
		return true
	case <-time.After(timeout):
		return false
	}
}

// notifyingConn calls a function before each Close.
type notifyingConn struct {
	net.Conn
	closing func()
}

func (c notifyingConn) Close() error {
	c.closing()
	return c.Conn.Close()
}

// stderrTail keeps the end of a proxy's standard error. Until mute, it also shows it, because it may have a link to log in at.
type stderrTail struct {
	mu     sync.Mutex // held while the screen is written, so that nothing follows mute
	screen io.Writer
	tail   []byte
}

func (s *stderrTail) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	_, _ = s.screen.Write(p)
	s.tail = append(s.tail, p...)
	s.tail = s.tail[max(0, len(s.tail)-maxStderr):]
	return len(p), nil
}

func (s *stderrTail) mute() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.screen = io.Discard
}

// lastLines returns up to n lines that are not empty, without control characters and full stops.
func (s *stderrTail) lastLines(n int) []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	var lines []string
	for line := range strings.Lines(string(s.tail)) {
		if text := strings.TrimSuffix(safe.Line(strings.TrimSpace(line)), "."); text != "" {
			lines = append(lines, text)
		}
	}
	return lines[max(0, len(lines)-n):]
}
