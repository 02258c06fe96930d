//go:build !linux

package socket

import (
	"net"
	"os"
)

// peerUID returns this process's own user ID as an approximation, because only that user and root can open the
// socket.
func peerUID(net.Conn) uint32 { return uint32(os.Getuid()) }
