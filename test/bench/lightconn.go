package main

import (
	"cmp"
	"errors"
	"math/rand/v2"
	"net"
	"os"
	"sync/atomic"
	"syscall"
	"time"
)

// Mean pauses of a lightConn whose socket is empty.
const (
	loginReadPause = 3 * time.Millisecond
	lightReadPause = 250 * time.Millisecond
)

// lightConn is a TCP connection that Go's poller does not watch, so that a packet wakes no thread. Read sleeps while
// the socket is empty, and Write fails if it is full. Deadlines are not supported.
type lightConn struct {
	net.Conn // closed, and used only for its addresses
	file     *os.File
	loggedIn atomic.Bool
}

// newLightConn takes the socket of conn, and closes conn.
func newLightConn(conn *net.TCPConn) (*lightConn, error) {
	defer conn.Close()
	raw, err := conn.SyscallConn()
	if err != nil {
		return nil, err
	}
	var fd int
	var dupErr error
	err = raw.Control(func(original uintptr) { fd, dupErr = syscall.Dup(int(original)) })
	if err := cmp.Or(err, dupErr); err != nil {
		return nil, err
	}
	syscall.CloseOnExec(fd)
	err = syscall.SetNonblock(fd, false) // NewFile adds a non-blocking descriptor to the poller
	file := os.NewFile(uintptr(fd), "socket")
	if err := errors.Join(err, syscall.SetNonblock(fd, true)); err != nil {
		file.Close()
		return nil, err
	}
	return &lightConn{Conn: conn, file: file}, nil
}

func (c *lightConn) Read(p []byte) (int, error) {
	for {
		n, err := c.file.Read(p)
		if !errors.Is(err, syscall.EAGAIN) {
			return n, err
		}
		pause := loginReadPause
		if c.loggedIn.Load() {
			pause = lightReadPause
		}
		<-time.After(pause*4/5 + rand.N(pause*2/5)) // the jitter keeps the clients from reading together
	}
}

func (c *lightConn) Write(p []byte) (int, error) { return c.file.Write(p) }
func (c *lightConn) Close() error                { return c.file.Close() }
