package transport

import (
	"net"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// setMaxSegmentSize sets TCP_MAXSEG before a socket connects or listens. Accepted connections inherit the option.
func setMaxSegmentSize(fd uintptr, size int) error {
	return unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_MAXSEG, size)
}

// setUserTimeout limits how long sent data may stay unacknowledged.
func setUserTimeout(conn net.Conn, d time.Duration) error {
	tcp, ok := conn.(*net.TCPConn)
	if !ok {
		return nil
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return err
	}
	var failed error
	err = raw.Control(func(fd uintptr) {
		failed = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, int(d.Milliseconds()))
	})
	if err != nil {
		return err
	}
	return os.NewSyscallError("setsockopt TCP_USER_TIMEOUT", failed)
}
