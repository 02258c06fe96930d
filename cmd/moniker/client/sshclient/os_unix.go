//go:build !windows

package sshclient

import (
	"io"
	"net"
	"os"
	"syscall"
)

const (
	defaultAgent = ""
	globalHosts  = "/etc/ssh/ssh_known_hosts"
)

// dialAgent connects to the SSH agent.
func dialAgent(socket string) (io.ReadWriteCloser, error) {
	if socket == "" {
		return nil, os.ErrNotExist
	}
	return net.Dial("unix", socket)
}

// hasLoosePermissions reports whether a file belongs to the current user and is accessible to other users.
func hasLoosePermissions(path string) bool {
	var info syscall.Stat_t
	return syscall.Stat(path, &info) == nil && int(info.Uid) == os.Getuid() && info.Mode&0o077 != 0
}
