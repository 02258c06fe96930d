//go:build !windows

package socket

import "golang.org/x/sys/unix"

// isReadable reports whether this process may list dir and access its entries.
func isReadable(dir string) bool { return unix.Access(dir, unix.R_OK|unix.X_OK) == nil }

// setPrivate sets mode 0600 on a socket that is not bound yet.
func setPrivate(fd uintptr) { _ = unix.Fchmod(int(fd), 0o600) }
