package sshfront

import (
	"context"
	"net"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"moniker/sshfront/limit/gate"
	"moniker/test/support/fakecluster"
	"moniker/test/support/long"
)

// A user wakes the laptop and types before TCP has retransmitted the bytes lost during sleep. The server must not
// lower the TCP timeout yet, because those bytes are older than the normal timeout and TCP would close the
// connection.
func TestTCPTimeoutStaysRaisedUntilTheClientAnswers(t *testing.T) {
	long.Only(t, "it waits for a timeout in real time")
	t.Parallel()
	const asleep = 7 * time.Minute
	srv := newServer(t)
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer ln.Close()
	nc, err := net.Dial("tcp", ln.Addr().String()) // any socket will do, because the test only reads a socket option
	must(t, err)
	defer nc.Close()
	raw, err := nc.(*net.TCPConn).SyscallConn()
	must(t, err)
	timeout := func() time.Duration {
		var ms int
		must(t, raw.Control(func(fd uintptr) { ms, err = unix.GetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT) }))
		must(t, err)
		return time.Duration(ms) * time.Millisecond
	}
	c := &conn{srv: srv, net: &gate.ProxiedConn{Conn: nc}, startTime: time.Now().Add(-asleep)} // the socket is wrapped, as it is behind a load balancer
	ctx, answered := context.WithCancel(t.Context())
	var waiting sync.WaitGroup
	t.Cleanup(waiting.Wait)
	waiting.Go(func() { c.waitForSilentClient(ctx, time.Second) })
	fakecluster.WaitUntil(t, "the client stands still", func() bool { return c.suspended.Load() && timeout() > asleep })

	before := timeout()
	c.Heard()
	fakecluster.WaitUntil(t, "the timeout is moved", func() bool { return timeout() != before })
	if got := timeout(); got < before {
		t.Errorf("typing has lowered the timeout from %s to %s", before, got)
	}
	answered()
	waiting.Wait()
	if got, want := timeout(), srv.tcpTimeout(); got != want {
		t.Errorf("after the answer the timeout is %s, want %s", got, want)
	}
}
