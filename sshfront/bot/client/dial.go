package client

import (
	"context"
	"errors"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/crypto/ssh"
)

const subsystem = "moniker-json"

// OpenSSH returns a Config that connects by running ssh. args holds the ssh options, followed by NAME@HOST or
// NAME@HOST,HOST,... Errors from ssh go to standard error. Without args the Config has no nodes, which Run reports
// as an error.
//
// Only ssh can tell a silent node from a slow request, so the client leaves a silent node when ssh gives up, after
// about five seconds.
func OpenSSH(args ...string) Config {
	if len(args) == 0 {
		return Config{Nodes: func() []string { return nil }}
	}
	options, list := args[:len(args)-1], args[len(args)-1]
	login := list[:strings.LastIndexByte(list, '@')+1]
	return Config{
		Nodes: func() []string { return strings.Split(list[len(login):], ",") },
		Dial: func(_ context.Context, node string) (io.ReadWriteCloser, error) {
			ours := []string{"-T", "-o", "BatchMode=yes", "-o", "ConnectTimeout=5", "-o", "ServerAliveInterval=1"}
			last := []string{"-o", "ServerAliveCountMax=4", "-s", login + node, subsystem} // the caller's options come first, and win
			return startSSHProcess(exec.Command("ssh", slices.Concat(ours, options, last)...))
		},
	}
}

// sshProcess exposes the standard input and output of an ssh subprocess as a connection.
type sshProcess struct {
	io.Reader
	io.Writer
	cmd *exec.Cmd
}

func startSSHProcess(cmd *exec.Cmd) (_ io.ReadWriteCloser, err error) {
	p := sshProcess{cmd: cmd}
	cmd.Stderr = os.Stderr
	if p.Writer, err = cmd.StdinPipe(); err != nil {
		return nil, err
	}
	if p.Reader, err = cmd.StdoutPipe(); err != nil {
		return nil, err
	}
	return p, cmd.Start()
}

// Close implements io.Closer.
func (p sshProcess) Close() error {
	_ = p.cmd.Process.Kill()
	return p.cmd.Wait()
}

const (
	keepAliveInterval  = 2 * time.Second // time between keepalive requests
	maxSilentIntervals = 3               // intervals without a reply or data before the connection is closed
)

// subsystemChannel is the bot subsystem's SSH channel. It owns its connection, and implements pinger.
type subsystemChannel struct {
	ssh.Channel
	conn        ssh.Conn
	refused     atomic.Bool // the server has no such subsystem
	sawActivity atomic.Bool // data or a keepalive reply arrived in the current interval
	probe       signal      // raised to send a keepalive
	running     sync.WaitGroup

	mu       sync.Mutex
	answered chan struct{} // closed at the next data or keepalive reply; nil if no ping is waiting
}

// Open starts the bot subsystem on conn, for use in Config.Dial. It takes ownership of conn. The connection is closed
// if Open fails, if the result is closed, or if the node is silent for a few seconds. Return the result from
// Config.Dial as it is, so that the client can look for another node after one second of silence.
//
// A server with an allowlist refuses unlisted keys in the handshake, which Run treats like any failed dial. To get an
// *Error with the reason instead, dial with one key and the ClientVersion "SSH-2.0-moniker_bot".
func Open(conn ssh.Conn) (io.ReadWriteCloser, error) {
	c := &subsystemChannel{conn: conn, probe: make(signal, 1)}
	closed := make(chan struct{})
	c.running.Go(func() {
		_ = conn.Wait()
		close(closed)
	})
	c.running.Go(func() { c.sendKeepAlives(closed) })
	c.running.Go(func() { c.closeWhenSilent(closed) })
	ch, requests, err := conn.OpenChannel("session", nil)
	if err != nil {
		c.Close()
		return nil, err
	}
	c.Channel = ch
	c.running.Go(func() { ssh.DiscardRequests(requests) })
	c.running.Go(c.startSubsystem) // saves a round trip, because a node keeps the hello until the subsystem reads it
	return c, nil
}

// startSubsystem requests the subsystem. If the server refuses, it closes the connection, and Read returns the reason.
func (c *subsystemChannel) startSubsystem() {
	ok, err := c.SendRequest("subsystem", true, ssh.Marshal(struct{ Name string }{subsystem}))
	if err == nil && !ok {
		c.refused.Store(true)
		c.conn.Close()
	}
}

// sendKeepAlives sends a keepalive for each probe, one at a time.
func (c *subsystemChannel) sendKeepAlives(closed <-chan struct{}) {
	for {
		select {
		case <-closed:
			return
		case <-c.probe:
		}
		if _, _, err := c.conn.SendRequest("keepalive@openssh.com", true, nil); err == nil {
			c.recordActivity()
		}
	}
}

// closeWhenSilent probes a quiet node, and closes the connection when the node stops responding. It counts ticks
// instead of elapsed time so that suspending a laptop does not cause a timeout.
func (c *subsystemChannel) closeWhenSilent(closed <-chan struct{}) {
	tick := time.NewTicker(keepAliveInterval)
	defer tick.Stop()
	for silent := 0; silent < maxSilentIntervals; {
		select {
		case <-closed:
			return
		case <-tick.C:
		}
		if c.sawActivity.Swap(false) {
			silent = 0
		} else {
			silent++
			c.probe.raise()
		}
	}
	c.conn.Close()
}

func (c *subsystemChannel) ping() <-chan struct{} {
	defer c.probe.raise()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.answered == nil {
		c.answered = make(chan struct{})
	}
	return c.answered
}

func (c *subsystemChannel) recordActivity() {
	c.sawActivity.Store(true)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.answered != nil {
		close(c.answered)
		c.answered = nil
	}
}

// Read implements io.Reader.
func (c *subsystemChannel) Read(p []byte) (int, error) {
	n, err := c.Channel.Read(p)
	if n > 0 {
		c.recordActivity()
	}
	if err != nil && c.refused.Load() {
		err = errors.New("has no subsystem " + subsystem)
	}
	return n, err
}

// Close implements io.Closer.
func (c *subsystemChannel) Close() error {
	defer c.running.Wait()
	return c.conn.Close()
}
