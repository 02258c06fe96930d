package socket

import (
	"net"

	"golang.org/x/sys/unix"
)

// peerUID returns the user ID of the process at the other end of conn.
func peerUID(conn net.Conn) uint32 {
	uid := ^uint32(0) // an invalid user ID, returned if the lookup fails
	if c, ok := conn.(*net.UnixConn); ok {
		if raw, err := c.SyscallConn(); err == nil {
			raw.Control(func(fd uintptr) {
				if peer, err := unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED); err == nil {
					uid = peer.Uid
				}
			})
		}
	}
	return uid
}
