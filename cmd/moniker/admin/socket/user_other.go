//go:build !linux

package socket

import (
	"net"
	"os"
)

// peerUID approximates the client's OS user ID with this process's own user ID. Only that user and root can open the
// socket.
func peerUID(net.Conn) uint32 { return uint32(os.Getuid()) }
