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

// OpenSSH returns a Config that runs ssh. args are its options, and then NAME@HOST or NAME@HOST,HOST,... The
// errors of ssh go to standard error.
func OpenSSH(args ...string) Config {
	options, list := args[:len(args)-1], args[len(args)-1]
	login := list[:strings.LastIndexByte(list, '@')+1]
	return Config{
		Nodes: func() []string { return strings.Split(list[len(login):], ",") },
		Dial: func(_ context.Context, node string) (io.ReadWriteCloser, error) {
			ours := []string{"-T", "-o", "BatchMode=yes", "-o", "ConnectTimeout=5", "-o", "ServerAliveInterval=5"}
			return start(exec.Command("ssh", slices.Concat(ours, options, []string{"-s", login + node, subsystem})...))
		},
	}
}

// process is the standard input and output of ssh.
type process struct {
	io.Reader
	io.Writer
	cmd *exec.Cmd
}

func start(cmd *exec.Cmd) (_ io.ReadWriteCloser, err error) {
	p := process{cmd: cmd}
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
func (p process) Close() error {
	_ = p.cmd.Process.Kill()
	return p.cmd.Wait()
}

const (
	keepAlive = 2 * time.Second // between two questions whether the node is there
	maxSilent = 3               // such intervals without an answer and without data
)

// channel is the subsystem on a connection of its own.
type channel struct {
	ssh.Channel
	conn    ssh.Conn
	heard   atomic.Bool // since the last interval
	running sync.WaitGroup
}

// Open opens the subsystem on a connection, for a Config's Dial. The result closes the connection if the node is
// silent for a few seconds, and when it is closed itself. So does an error.
func Open(conn ssh.Conn) (io.ReadWriteCloser, error) {
	c := &channel{conn: conn}
	over := make(chan struct{})
	c.running.Go(func() {
		_ = conn.Wait()
		close(over)
	})
	c.running.Go(func() { c.watch(over) })
	ch, requests, err := conn.OpenChannel("session", nil)
	if err == nil {
		c.Channel = ch
		c.running.Go(func() { ssh.DiscardRequests(requests) })
		var ok bool
		if ok, err = ch.SendRequest("subsystem", true, ssh.Marshal(struct{ Name string }{subsystem})); err == nil && !ok {
			err = errors.New("has no subsystem " + subsystem)
		}
	}
	if err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

// watch closes the connection when the node does not answer. It counts ticks, so that the sleep of a laptop is no silence.
func (c *channel) watch(over <-chan struct{}) {
	var asking atomic.Bool
	tick := time.NewTicker(keepAlive)
	defer tick.Stop()
	for silent := 0; silent < maxSilent; {
		select {
		case <-over:
			return
		case <-tick.C:
		}
		silent++
		if c.heard.Swap(false) {
			silent = 0
		}
		if !asking.Swap(true) {
			c.running.Go(func() {
				if _, _, err := c.conn.SendRequest("keepalive@openssh.com", true, nil); err == nil {
					c.heard.Store(true)
					asking.Store(false)
				}
			})
		}
	}
	c.conn.Close()
}

// Read implements io.Reader.
func (c *channel) Read(p []byte) (int, error) {
	n, err := c.Channel.Read(p)
	if n > 0 {
		c.heard.Store(true)
	}
	return n, err
}

// Close implements io.Closer.
func (c *channel) Close() error {
	defer c.running.Wait()
	return c.conn.Close()
}
