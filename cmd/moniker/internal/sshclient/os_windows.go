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

// othersMayRead reports false, because access control lists are not read.
func othersMayRead(string) bool { return false }
