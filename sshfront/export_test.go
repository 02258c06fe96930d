package sshfront

import (
	"net"

	"moniker/fsm/id"
)

// The tests that use package fronttest are external, because it imports this package. They need these names.
const (
	AnnounceHostKeys = announceHostKeys
	CloseTime        = closeTime
	ExitOverBudget   = exitOverBudget
	HeaderTime       = headerTime
	MaxSessions      = maxSessions
	ProveHostKeys    = proveHostKeys
	Version          = version
)

var (
	AppendString = appendString
	ServerConfig = serverConfig
)

func (s *Server) OpenConnections() int { return len(s.open.list()) }

func (s *Server) MemoryUsed() int64 { return s.memory.Used() }

func (s *Server) LingeringRefusals() int {
	s.refused.mu.Lock()
	defer s.refused.mu.Unlock()
	return len(s.refused.conns)
}

// DisableFirstHangUp lets the context of the first channel outlast the channel.
func (s *Server) DisableFirstHangUp() { s.open.list()[0].channels[0].hangUp = func() {} }

// IdentityAt returns the identity of the client with that address, or "" if it is not connected.
func (s *Server) IdentityAt(addr net.Addr) id.Identity {
	for _, open := range s.open.list() {
		if open.net.RemoteAddr().String() == addr.String() {
			return open.key.Own()
		}
	}
	return ""
}
