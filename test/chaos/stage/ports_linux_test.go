package stage

import (
	"errors"
	"net"
	"testing"

	"golang.org/x/sys/unix"
)

// TestPortStaysReservedAcrossNodeRestarts checks that no other socket can bind the port before the node listens or
// while it restarts.
func TestPortStaysReservedAcrossNodeRestarts(t *testing.T) {
	addr, free, err := reservePort()
	if err != nil {
		t.Fatal(err)
	}
	take := func() error {
		at, err := net.ResolveTCPAddr("tcp", addr)
		if err != nil {
			t.Fatal(err)
		}
		fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
		if err != nil {
			t.Fatal(err)
		}
		defer unix.Close(fd)
		return unix.Bind(fd, &unix.SockaddrInet4{Port: at.Port, Addr: [4]byte{127, 0, 0, 1}})
	}
	for range 3 {
		if err := take(); !errors.Is(err, unix.EADDRINUSE) {
			t.Errorf("another socket can bind the reserved port: %v", err)
		}
		if c, err := net.Dial("tcp", addr); err == nil {
			c.Close()
			t.Error("the reserved port accepts connections without the node")
		}
		l, err := net.Listen("tcp", addr)
		if err != nil {
			t.Fatalf("the node cannot listen: %v", err)
		}
		l.Close()
	}
	free()
	if err := take(); err != nil {
		t.Errorf("the port is still reserved after free: %v", err)
	}
}
