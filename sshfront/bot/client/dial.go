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
func OpenSSH(args ...string) Config {
	if len(args) == 0 {
		return Config{Nodes: func() []string { return nil }}
	}
	options, list := args[:len(args)-1], args[len(args)-1]
	login := list[:strings.LastIndexByte(list, '@')+1]
	return Config{
		Nodes: func() []string { return strings.Split(list[len(login):], ",") },
		Dial: func(_ context.Context, node string) (io.ReadWriteCloser, error) {
			ours := []string{"-T", "-o", "BatchMode=yes", "-o", "ConnectTimeout=5", "-o", "ServerAliveInterval=5"}
			return startSSHProcess(exec.Command("ssh", slices.Concat(ours, options, []string{"-s", login + node, subsystem})...))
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

// subsystemChannel is the bot subsystem's SSH channel. It owns its connection.
type subsystemChannel struct {
	ssh.Channel
	conn        ssh.Conn
	sawActivity atomic.Bool // data or a keepalive reply arrived in the current interval
	running     sync.WaitGroup
}

// Open starts the bot subsystem on conn, for use in Config.Dial. It takes ownership of conn. The connection is closed
// if Open fails, if the result is closed, or if the node is silent for a few seconds.
//
// A server with an allowlist refuses unlisted keys in the handshake, which Run treats like any failed dial. To get an
// *Error with the reason instead, dial with one key and the ClientVersion "SSH-2.0-moniker_bot".
func Open(conn ssh.Conn) (io.ReadWriteCloser, error) {
	c := &subsystemChannel{conn: conn}
	closed := make(chan struct{})
	c.running.Go(func() {
		_ = conn.Wait()
		close(closed)
	})
	c.running.Go(func() { c.runKeepAlive(closed) })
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

// runKeepAlive sends keepalives and closes the connection when the node stops responding. It counts ticks instead of
// elapsed time so that suspending a laptop does not cause a timeout.
func (c *subsystemChannel) runKeepAlive(closed <-chan struct{}) {
	var probing atomic.Bool
	tick := time.NewTicker(keepAliveInterval)
	defer tick.Stop()
	for silent := 0; silent < maxSilentIntervals; {
		select {
		case <-closed:
			return
		case <-tick.C:
		}
		silent++
		if c.sawActivity.Swap(false) {
			silent = 0
		}
		if !probing.Swap(true) {
			c.running.Go(func() {
				if _, _, err := c.conn.SendRequest("keepalive@openssh.com", true, nil); err == nil {
					c.sawActivity.Store(true)
					probing.Store(false)
				}
			})
		}
	}
	c.conn.Close()
}

// Read implements io.Reader.
func (c *subsystemChannel) Read(p []byte) (int, error) {
	n, err := c.Channel.Read(p)
	if n > 0 {
		c.sawActivity.Store(true)
	}
	return n, err
}

// Close implements io.Closer.
func (c *subsystemChannel) Close() error {
	defer c.running.Wait()
	return c.conn.Close()
}
