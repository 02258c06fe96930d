package sshclient

import (
	"io"
	"os"
)

const (
	defaultAgent = `\\.\pipe\openssh-ssh-agent`
	globalHosts  = `__PROGRAMDATA__\ssh\ssh_known_hosts`
)

// dialAgent opens the pipe of the SSH agent.
func dialAgent(pipe string) (io.ReadWriteCloser, error) { return os.OpenFile(pipe, os.O_RDWR, 0) }

// hasLoosePermissions always returns false, because this package does not inspect Windows access control lists.
func hasLoosePermissions(string) bool { return false }
