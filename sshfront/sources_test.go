package sshfront_test

import (
	"net"
	"sync"
	"syscall"
	"testing"

	"moniker/sshfront"
	"moniker/test/support/fake"
	"moniker/test/support/fakecluster"
	"moniker/test/support/fronttest"
)

// sourceServer is a test server whose clients choose the IP address that it sees. All connections really come from
// 127.0.0.1, because macOS has no other IPv4 address on loopback.
type sourceServer struct {
	*fronttest.Server
	ln *sourceListener
}

func startSourceServer(t *testing.T, node *fakecluster.Node, configure func(*sshfront.Config)) *sourceServer {
	ln := &sourceListener{Listener: fronttest.Listen(t)}
	return &sourceServer{fronttest.StartServerOnListener(t, ln, node, configure), ln}
}

// dialFrom opens a TCP connection that the server attributes to the given IP address.
func dialFrom(h *sourceServer, ip string) (net.Conn, error) {
	d := net.Dialer{Timeout: fake.Patience}
	if ip == "127.0.0.1" {
		return d.Dial("tcp", h.Addr)
	}
	port := 0
	d.Control = func(_, _ string, raw syscall.RawConn) (err error) {
		port, err = bindFreePort(raw) // The listener must know the port before the connection arrives.
		h.ln.sources.Store(port, net.ParseIP(ip))
		return err
	}
	nc, err := d.Dial("tcp", h.Addr)
	if err != nil {
		h.ln.sources.Delete(port)
	}
	return nc, err
}

// bindFreePort binds a socket to a free port of 127.0.0.1, and returns the port.
func bindFreePort(raw syscall.RawConn) (port int, err error) {
	var local syscall.Sockaddr
	if err := raw.Control(func(fd uintptr) {
		err = syscall.Bind(int(fd), &syscall.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}})
		if err == nil {
			local, err = syscall.Getsockname(int(fd))
		}
	}); err != nil {
		return 0, err
	}
	if err != nil {
		return 0, err
	}
	return local.(*syscall.SockaddrInet4).Port, nil
}

// sourceListener reports the chosen IP address as the remote address of a connection.
type sourceListener struct {
	net.Listener
	sources sync.Map // the net.IP for each client port whose connection is not accepted yet
}

func (l *sourceListener) Accept() (net.Conn, error) {
	nc, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	port := nc.RemoteAddr().(*net.TCPAddr).Port
	if ip, ok := l.sources.LoadAndDelete(port); ok {
		return sourceConn{nc.(*net.TCPConn), &net.TCPAddr{IP: ip.(net.IP), Port: port}}, nil
	}
	return nc, nil
}

type sourceConn struct {
	*net.TCPConn
	remote net.Addr
}

func (c sourceConn) RemoteAddr() net.Addr { return c.remote }
