package transport

import (
	"context"
	"net"
	"syscall"
	"time"
)

// Network is the network that a Port uses, either TCP or an in-memory simulation.
type Network interface {
	Listen(addr string) (net.Listener, error)
	Dial(ctx context.Context, addr string) (net.Conn, error)
}

// deadPeerTimeout is how long another machine may leave data or keepalives unanswered before the
// connection fails.
const deadPeerTimeout = 5 * time.Second

// maxSegmentSize keeps packets within 1,280 bytes, the minimum MTU of IPv6. It leaves room for the fixed headers of
// IPv6 and TCP. The kernel subtracts TCP options, such as timestamps and SACK blocks, from each segment.
const maxSegmentSize = 1280 - 40 - 20

// LimitSegmentSize is a Control function for a net.Dialer or net.ListenConfig. On Linux, it makes a TCP connection work
// over a path that silently drops packets above 1,280 bytes, such as a tunnel with a wrong MTU. The TCP handshake
// announces the segment size, so the limit holds in both directions. It never fails, because most paths work without
// the limit. A listener must turn Multipath TCP off, because many kernels refuse the option on such a socket.
func LimitSegmentSize(_, _ string, raw syscall.RawConn) error {
	_ = raw.Control(func(fd uintptr) { _ = setMaxSegmentSize(fd, maxSegmentSize) })
	return nil
}

// TCP is the Network used in production. A connection fails within about 5 s if the remote machine stops responding.
// On an idle connection, TCP keepalives detect the failure. The kernel sends no keepalives while data is
// unacknowledged, so TCP_USER_TIMEOUT covers that case on systems that support the option.
// All connections use LimitSegmentSize.
type TCP struct{}

// Listen opens a TCP address.
func (TCP) Listen(addr string) (net.Listener, error) {
	config := net.ListenConfig{KeepAliveConfig: keepAliveConfig(), Control: LimitSegmentSize}
	config.SetMultipathTCP(false)
	l, err := config.Listen(context.Background(), "tcp", addr)
	if err != nil {
		return nil, err
	}
	return tcpListener{l}, nil
}

// Dial connects to a TCP address.
func (TCP) Dial(ctx context.Context, addr string) (net.Conn, error) {
	dialer := net.Dialer{KeepAliveConfig: keepAliveConfig(), Control: LimitSegmentSize}
	conn, err := dialer.DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	if err := setUserTimeout(conn, deadPeerTimeout); err != nil {
		conn.Close()
		return nil, err
	}
	return conn, nil
}

type tcpListener struct{ net.Listener }

// SetDeadline sets the deadline of the underlying net.TCPListener.
func (l tcpListener) SetDeadline(t time.Time) error {
	return l.Listener.(*net.TCPListener).SetDeadline(t)
}

// Accept returns the next connection, with TCP_USER_TIMEOUT set. It skips connections on which setting the option
// fails, because they are already closed.
func (l tcpListener) Accept() (net.Conn, error) {
	for {
		conn, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		if err := setUserTimeout(conn, deadPeerTimeout); err == nil {
			return conn, nil
		}
		conn.Close()
	}
}

func keepAliveConfig() net.KeepAliveConfig {
	return net.KeepAliveConfig{Enable: true, Idle: 2 * time.Second, Interval: time.Second, Count: 3}
}
