package transport

import (
	"context"
	"net"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

func socketOption(t *testing.T, conn net.Conn, level, name int) int {
	t.Helper()
	raw, err := conn.(*net.TCPConn).SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	var value int
	raw.Control(func(fd uintptr) { value, err = unix.GetsockoptInt(int(fd), level, name) })
	if err != nil {
		t.Fatal(err)
	}
	return value
}

func TestTCPSetsKeepaliveAndUserTimeout(t *testing.T) {
	l, err := TCP{}.Listen("127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	out, err := TCP{}.Dial(t.Context(), l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer out.Close()
	in, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer in.Close()
	for name, conn := range map[string]net.Conn{"dialled": out, "accepted": in} {
		if got := socketOption(t, conn, unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT); got != 5000 {
			t.Errorf("%s: TCP_USER_TIMEOUT is %d ms, want 5000", name, got)
		}
		if got := socketOption(t, conn, unix.SOL_SOCKET, unix.SO_KEEPALIVE); got != 1 {
			t.Errorf("%s: keepalive is off", name)
		}
		if got := socketOption(t, conn, unix.IPPROTO_TCP, unix.TCP_KEEPIDLE); got != 2 {
			t.Errorf("%s: keepalive begins after %d s, want 2", name, got)
		}
	}
}

// The other side of each connection is a plain socket, which must learn the limit from the TCP handshake.
func TestTCPLimitsSegmentsInBothDirections(t *testing.T) {
	plainListen := func(addr string) (net.Listener, error) { return net.Listen("tcp", addr) }
	plainDial := func(ctx context.Context, addr string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", addr)
	}
	for name, c := range map[string]struct {
		listen func(string) (net.Listener, error)
		dial   func(context.Context, string) (net.Conn, error)
	}{
		"dialer":   {plainListen, TCP{}.Dial},
		"listener": {TCP{}.Listen, plainDial},
	} {
		t.Run(name, func(t *testing.T) {
			l, err := c.listen("127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			defer l.Close()
			out, err := c.dial(t.Context(), l.Addr().String())
			if err != nil {
				t.Fatal(err)
			}
			defer out.Close()
			in, err := l.Accept()
			if err != nil {
				t.Fatal(err)
			}
			defer in.Close()
			for side, conn := range map[string]net.Conn{"dialled": out, "accepted": in} {
				if got := socketOption(t, conn, unix.IPPROTO_TCP, unix.TCP_MAXSEG); got > 1220 {
					t.Errorf("the %s side sends segments of %d bytes, want at most 1220", side, got)
				}
			}
		})
	}
}

// The test covers a handshake, a call, joining and the end of Run on the loopback interface.
func TestPortWorksOverRealSockets(t *testing.T) {
	a := newAuthority(t, "c1", 1)
	port := func(seed byte) *Port {
		p, err := NewPort(Config{Network: TCP{}, Addr: "127.0.0.1:0", Credentials: newMemberCredentials(t, a, seed)})
		if err != nil {
			t.Fatal(err)
		}
		return p
	}
	one, two := port(2), port(3)
	two.Handle(testProto, func(ctx context.Context, conn *Conn) {
		Serve(ctx, conn, Handler{Call: echoCall}, Limits{})
	})
	token, err := NewJoinToken(seededRand(4))
	if err != nil {
		t.Fatal(err)
	}
	d := &fakeAdmitter{token: token}
	two.HandleJoin(d.lookup, d.admit)
	stop := runPorts(t, one, two)
	addr := two.Addr().String()
	peer := NewPeer(func(ctx context.Context) (*Conn, error) { return one.Dial(ctx, testProto, addr, two.ID()) })
	answer, err := peer.Call(t.Context(), 1, []byte("x"))
	if want := one.ID() + " 1 x"; err != nil || string(answer) != want {
		t.Errorf("got %q, %v, want %q", answer, err, want)
	}
	if response, _, err := Join(t.Context(), TCP{}, addr, token, newKey(t, 9), nil); err != nil || string(response) != "welcome" {
		t.Errorf("joining gave %q, %v", response, err)
	}
	stop()
	peer.Close()
}

// The remote side does not read, so a write blocks in the socket. Close must not wait for the blocked write.
func TestCloseDoesNotWaitForStuckWrite(t *testing.T) {
	a := newAuthority(t, "c1", 1)
	reading := make(chan struct{})
	two, err := NewPort(Config{Network: TCP{}, Addr: "127.0.0.1:0", Credentials: newMemberCredentials(t, a, 3)})
	if err != nil {
		t.Fatal(err)
	}
	two.Handle(testProto, func(ctx context.Context, _ *Conn) { <-ctx.Done(); close(reading) })
	one, err := NewPort(Config{Network: TCP{}, Addr: "127.0.0.1:0", Credentials: newMemberCredentials(t, a, 2)})
	if err != nil {
		t.Fatal(err)
	}
	stop := runPorts(t, one, two)
	conn, err := one.Dial(t.Context(), testProto, two.Addr().String(), "")
	if err != nil {
		t.Fatal(err)
	}
	conn.SetWriteDeadline(time.Now().Add(200 * time.Millisecond))
	for err = nil; err == nil; { // write until the socket buffer is full
		_, err = conn.Write(make([]byte, 1<<20))
	}
	began := time.Now()
	conn.Close()
	if took := time.Since(began); took > 2*time.Second {
		t.Errorf("Close took %v", took)
	}
	stop()
	<-reading
}
