package app

import (
	"net"
	"testing"

	"golang.org/x/sys/unix"
)

func TestPushesUseSmallSegments(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer l.Close()
	conn, err := newPushTransport(net.DefaultResolver).DialContext(t.Context(), "tcp", l.Addr().String())
	must(t, err)
	defer conn.Close()
	raw, err := conn.(*net.TCPConn).SyscallConn()
	must(t, err)
	var size int
	must(t, raw.Control(func(fd uintptr) { size, err = unix.GetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_MAXSEG) }))
	if err != nil || size > 1220 {
		t.Errorf("a segment has %d bytes, want at most 1220: %v", size, err)
	}
}
