//go:build !linux

package sshfront

import (
	"net"
	"time"
)

// setUserTimeout does nothing on platforms without TCP_USER_TIMEOUT. On those platforms, SSH keepalives and the write
// timeout detect a dead peer.
func setUserTimeout(*net.TCPConn, time.Duration) error { return nil }
