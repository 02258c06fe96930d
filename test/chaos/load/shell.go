package load

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/test/support/rig"
)

const (
	dialTimeout       = 8 * time.Second // applies separately to connecting and to the handshake
	keepaliveInterval = 2 * time.Second
	keepaliveTimeout  = 8 * time.Second
	exitTimeout       = 15 * time.Second
)

// shell is an SSH shell session without a terminal, opened by either the Go client or OpenSSH.
type shell struct {
	conn         *faultyConn
	in           io.WriteCloser
	out          io.Reader
	err          io.Reader
	done         chan struct{} // closed after the client has exited and the exit field is set
	exit         int           // exit status, or -1 if there is none
	begun        time.Duration // when the client began to connect
	lastAcked    atomic.Int64  // when the client sent the most recently acknowledged data, relative to the start of the run
	lastReceived atomic.Int64  // when the last data was received
	end          func()        // closes the connection and frees its resources
}

// clientKey is a client's key in the forms that both SSH clients need.
type clientKey struct {
	signer      ssh.Signer
	fingerprint string
	file        string // path of the key file for OpenSSH; empty if not needed
}

// dial connects to a node.
func dial(ctx context.Context, n Node) (*faultyConn, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	var nc net.Conn
	var err error
	if n.Dial != nil {
		nc, err = n.Dial(ctx)
	} else {
		nc, err = (&net.Dialer{}).DialContext(ctx, "tcp", n.SSH)
	}
	if err != nil {
		return nil, err
	}
	return newFaultyConn(nc), nil
}

// handshake performs the SSH handshake. It closes the connection if that fails.
func handshake(w *faultyConn, name string, key ssh.Signer, host ssh.PublicKey) (*ssh.Client, error) {
	return rig.Login{User: name, Key: key, HostKey: host, Timeout: dialTimeout}.Handshake(w)
}

// startGoShell opens a shell with the Go client.
func startGoShell(w *faultyConn, client *ssh.Client, b *recorder, begun time.Duration) (*shell, error) {
	guard := time.AfterFunc(dialTimeout, func() { w.Close() })
	defer guard.Stop()
	s, err := client.NewSession()
	if err != nil {
		w.Close()
		return nil, err
	}
	l := &shell{conn: w, done: make(chan struct{}), exit: -1, begun: begun}
	l.in, _ = s.StdinPipe()
	l.out, _ = s.StdoutPipe()
	l.err, _ = s.StderrPipe()
	if err := s.Shell(); err != nil {
		w.Close()
		return nil, err
	}
	var wg sync.WaitGroup
	wg.Go(func() { l.keepalive(client, b) })
	l.end = func() { w.Close(); client.Close(); wg.Wait() }
	go func() { // This goroutine exits when the connection is closed.
		var status *ssh.ExitError
		switch err := s.Wait(); {
		case err == nil:
			l.exit = 0
		case errors.As(err, &status):
			l.exit = status.ExitStatus()
		}
		close(l.done)
	}()
	return l, nil
}

// keepalive sends keepalive requests and closes the connection if the server stops answering.
func (l *shell) keepalive(client *ssh.Client, b *recorder) {
	tick := time.NewTicker(keepaliveInterval)
	defer tick.Stop()
	for {
		select {
		case <-l.done:
			return
		case <-tick.C:
		}
		sent := b.now()
		guard := time.AfterFunc(keepaliveTimeout, func() {
			if m, _ := l.conn.currentState(); m == healthy || m == slow {
				l.conn.Close()
			}
		})
		_, _, err := client.SendRequest("keepalive@openssh.com", true, nil)
		guard.Stop()
		if err != nil {
			return
		}
		l.lastAcked.Store(int64(sent))
	}
}

// startOpenSSHShell opens a shell with the OpenSSH client. A local proxy forwards the client's traffic through w, so
// that faults apply to it as they do to the Go client.
func startOpenSSHShell(w *faultyConn, name string, key clientKey, begun time.Duration) (*shell, error) {
	bridge, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		w.Close()
		return nil, err
	}
	_, port, _ := net.SplitHostPort(bridge.Addr().String())
	cmd := exec.Command("ssh", "-T", "-F", os.DevNull, "-i", key.file, "-p", port,
		"-o", "IdentitiesOnly=yes", "-o", "IdentityAgent=none", "-o", "StrictHostKeyChecking=no",
		"-o", "UserKnownHostsFile="+os.DevNull, "-o", "LogLevel=ERROR", "-o", "BatchMode=yes",
		"-o", "ServerAliveInterval=2", "-o", "ServerAliveCountMax=4", name+"@127.0.0.1")
	cmd.WaitDelay = time.Second
	l := &shell{conn: w, done: make(chan struct{}), exit: -1, begun: begun}
	l.in, _ = cmd.StdinPipe()
	out, outW := io.Pipe()
	errs, errW := io.Pipe()
	cmd.Stdout, cmd.Stderr, l.out, l.err = outW, errW, out, errs
	client, err := rig.Start(cmd)
	if err != nil {
		bridge.Close()
		w.Close()
		return nil, fmt.Errorf("ssh: %w", err)
	}
	var wg sync.WaitGroup
	wg.Go(func() {
		defer w.Close()
		local, err := bridge.Accept()
		bridge.Close()
		if err != nil {
			return
		}
		var both sync.WaitGroup
		both.Go(func() { _, _ = io.Copy(w, local); w.closeWrite() })
		_, _ = io.Copy(local, w)
		local.Close()
		w.Close()
		both.Wait()
	})
	l.end = func() {
		w.Close()
		bridge.Close()
		_ = client.Signal(os.Kill) // do not wait for the process yet, because its output is copied until the pipes are closed
		out.Close()
		errs.Close()
		<-l.done
		wg.Wait()
	}
	go func() { // This goroutine exits when the ssh process is killed.
		<-client.Done()
		if exit := client.ExitCode(); exit != 255 { // 255 means that ssh itself failed
			l.exit = exit
		}
		outW.Close()
		errW.Close()
		close(l.done)
	}()
	return l, nil
}
