package session

import (
	"moniker/sshfront/chat/host"
	"moniker/sshfront/terminal/screen"
)

// Host holds the state that all sessions of a node share. Its methods are safe for concurrent use.
type Host struct {
	*host.Host
	screens *screen.Shared
	workers workerPool // runs the iterations of all session loops
}

// NewHost returns a new Host. c must be valid.
func NewHost(c host.Config) *Host {
	h := host.New(c)
	return &Host{Host: h, screens: screen.NewShared(h.Now, h.Limits.Stall, h.Limits.Gather)}
}
