package sshfront

import (
	"context"
	"net"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"moniker/sshfront/internal/proxy"
)

// A user who opens the laptop types before TCP has sent the lost bytes again. A timeout below the
// age of those bytes would make TCP close the connection.
func TestTCPTimeoutStaysRaisedUntilTheClientAnswers(t *testing.T) {
	waitsInRealTime(t)
	const asleep = 7 * time.Minute
	h := startServer(t, newWorld(t).n1, nil)
	nc, err := net.Dial("tcp", h.addr) // any socket serves, because only its option is read
	h.must(err)
	defer nc.Close()
	raw, err := nc.(*net.TCPConn).SyscallConn()
	h.must(err)
	timeout := func() time.Duration {
		var ms int
		h.must(raw.Control(func(fd uintptr) { ms, err = unix.GetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT) }))
		h.must(err)
		return time.Duration(ms) * time.Millisecond
	}
	c := &conn{srv: h.srv, net: &proxy.Conn{Conn: nc}, began: time.Now().Add(-asleep)} // the socket is below a load balancer's header
	ctx, answered := context.WithCancel(t.Context())
	var waiting sync.WaitGroup
	t.Cleanup(waiting.Wait)
	waiting.Go(func() { c.awaitClient(ctx, time.Second) })
	until(t, "the client stands still", func() bool { return c.suspended.Load() && timeout() > asleep })

	before := timeout()
	c.Heard()
	until(t, "the timeout is moved", func() bool { return timeout() != before })
	if got := timeout(); got < before {
		t.Errorf("typing has lowered the timeout from %s to %s", before, got)
	}
	answered()
	waiting.Wait()
	if got, want := timeout(), h.srv.tcpTimeout(); got != want {
		t.Errorf("after the answer the timeout is %s, want %s", got, want)
	}
}
