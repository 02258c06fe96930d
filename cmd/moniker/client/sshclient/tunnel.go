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

	"moniker/sshfront/text/safe"
)

const (
	exitTimeout = time.Second // time allowed for each step of stopping a proxy
	maxStderr   = 4096        // bytes of a proxy's standard error to retain
)

// tunnel is a net.Conn over the standard input and output of a process. Close stops the process but does not wait for
// it to exit.
type tunnel struct {
	net.Conn
	reachedNode atomic.Bool // set when a node has responded through the tunnel
	mayBeShared atomic.Bool // set if another tunnel may use a connection that this proxy has opened
	running     sync.WaitGroup
}

// startTunnel starts cmd and returns a connection to it. The caller must close the tunnel and then call wait.
func startTunnel(cmd *exec.Cmd) (*tunnel, error) {
	out, outEnd, err := os.Pipe() // cmd.Wait would close a StdoutPipe before all output is read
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
	near, far := net.Pipe() // net.Pipe supports deadlines, unlike OS pipes on Windows
	closed, exited := make(chan struct{}), make(chan struct{})
	t := &tunnel{Conn: notifyingConn{near, sync.OnceFunc(func() { close(closed) })}}
	t.running.Go(func() {
		defer close(exited)
		_ = cmd.Wait()
	})
	t.running.Go(func() {
		_, _ = io.Copy(in, far)
		_, _ = io.Copy(io.Discard, far) // discard later writes, so that the failure is reported by Read
	})
	t.running.Go(func() {
		defer far.Close()
		if _, err := io.Copy(far, out); err == nil {
			waitForClose(exited, exitTimeout) // give the process time to print its error
		}
	})
	t.running.Go(func() {
		<-closed
		t.stop(cmd.Process, exited)
		in.Close()
		out.Close()
		if !waitForClose(exited, exitTimeout) {
			_ = cmd.Process.Kill()
		}
	})
	return t, nil
}

// stop signals the proxy process to exit. If the proxy never carried a connection to a node, stop also signals the
// proxy's descendants, because they may be hung or waiting at a prompt. Otherwise the descendants are left to exit when
// their input closes, which preserves any ControlPersist connection.
func (t *tunnel) stop(p *os.Process, exited <-chan struct{}) {
	select {
	case <-exited:
	default:
		if t.reachedNode.Load() || t.mayBeShared.Load() {
			terminate(p)
		} else {
			terminateTree(p.Pid)
		}
	}
}

// wait blocks until the tunnel is closed and its process has exited.
func (t *tunnel) wait() { t.running.Wait() }

func waitForClose(c <-chan struct{}, timeout time.Duration) bool {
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
	beforeClose func()
}

func (c notifyingConn) Close() error {
	c.beforeClose()
	return c.Conn.Close()
}

// stderrTail retains the last part of a proxy's standard error. Until mute is called, it also copies the output to
// the screen, because the output may contain a login URL.
type stderrTail struct {
	mu     sync.Mutex // held while writing to the screen, so that nothing is written after mute returns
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

// lastLines returns the last n non-empty lines, without control characters or trailing full stops.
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
