//go:build !linux

package transport

import (
	"net"
	"time"
)

// setMaxSegmentSize does nothing on other systems than Linux. Before a socket is connected, macOS and FreeBSD accept
// only sizes up to their default of about 512 bytes.
func setMaxSegmentSize(uintptr, int) error { return nil }

// setUserTimeout does nothing on systems without TCP_USER_TIMEOUT. There, the deadlines of the
// protocols detect a dead peer.
func setUserTimeout(net.Conn, time.Duration) error { return nil }
