package sshfront

import (
	"net"

	"moniker/fsm/id"
)

// These names are exported for the tests that use package fronttest. Those tests must be external, because fronttest
// imports this package.
const (
	AnnounceHostKeys   = announceHostKeys
	ClientCloseTimeout = clientCloseTimeout
	ExitOverBudget     = exitOverBudget
	ProxyHeaderTimeout = proxyHeaderTimeout
	MaxSessions        = maxSessions
	ProveHostKeys      = proveHostKeys
	Version            = version
)

var (
	AppendString = appendString
	ServerConfig = serverConfig
)

func (s *Server) OpenConnections() int { return len(s.open.list()) }

func (s *Server) MemoryUsed() int64 { return s.memory.Used() }

func (s *Server) OpenRefusedConnCount() int {
	s.refused.mu.Lock()
	defer s.refused.mu.Unlock()
	return len(s.refused.conns)
}

// DisableFirstHangUp prevents the first channel's context from being cancelled when the channel closes.
func (s *Server) DisableFirstHangUp() { s.open.list()[0].channels[0].hangUp = func() {} }

// IdentityForAddr returns the identity of the client with that address, or "" if it is not connected.
func (s *Server) IdentityForAddr(addr net.Addr) id.Identity {
	for _, open := range s.open.list() {
		if open.net.RemoteAddr().String() == addr.String() {
			return open.key.Own()
		}
	}
	return ""
}
