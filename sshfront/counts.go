package sshfront

import (
	"sync/atomic"
)

// Counts holds the metrics of a Server. Connections, Unproven and ClientBytes are gauges. All other fields are
// counters.
type Counts struct {
	Connections int64 // connections that are currently open
	Unproven    int64 // open connections that have not authenticated yet

	Accepted           int64 // connections admitted
	RefusedConnections int64 // connections over a limit, or with a PROXY header that is missing or not allowed
	HandshakesFailed   int64 // connections that ended before authenticating, except health checks; includes timed-out and evicted handshakes
	HandshakesLate     int64 // handshakes that took longer than Limits.Handshake
	HandshakesEvicted  int64 // handshakes that were evicted in favour of another connection
	Proven             int64 // connections that authenticated

	SessionsBegun int64 // sessions that were granted a nickname
	SessionsEnded int64 // sessions that had a nickname and ended, for any reason
	NicksRefused  int64 // nickname claims that were refused
	TurnedAway    int64 // handshakes, sessions and commands of users who are banned, or not on the allowlist
	CodesWrong    int64 // attempts to add a key with an invalid code

	LinesSaid     int64 // messages that were committed
	LinesHeldBack int64 // lines that were delayed by the rate limit
	Skipped       int64 // events that sessions skipped because they were too slow

	Evicted       int64 // connections that the server dropped; the next fields count them by reason
	EvictedSilent int64 // connections dropped because the client stopped responding
	EvictedStuck  int64 // connections dropped because a write was stuck
	EvictedIdle   int64 // connections dropped because the client did not request a session
	EvictedRekeys int64 // connections dropped for too many key exchanges
	EvictedFloods int64 // connections dropped for too many requests

	ClientBytes int64 // bytes that currently count against Config.ClientMemory
	OverBudget  int64 // times that a connection held too much memory, and lost channels or was dropped

	PushesSent    int64 // requests that the ntfy server accepted
	PushesFailed  int64 // requests that the ntfy server refused or did not answer
	PushesDropped int64 // unread messages that were given up, once for each recipient
}

// counters holds the connection-level counters that Server.Counts reports. The session-level counters are in package
// host.
type counters struct {
	accepted, refused                                  atomic.Int64
	failed, timedOut, handshakesEvicted, authenticated atomic.Int64
	evicted, silent, stuck, idle, rekeys, floods       atomic.Int64
	overBudget                                         atomic.Int64
}

// Counts returns the current metrics. The fields are not read as one atomic snapshot.
func (s *Server) Counts() Counts {
	open, unproven := s.gate.Count()
	c, in := &s.counts, s.Host.Counts()
	all := Counts{
		Connections: int64(open), Unproven: int64(unproven),
		Accepted: c.accepted.Load(), RefusedConnections: c.refused.Load(),
		HandshakesFailed: c.failed.Load(), HandshakesLate: c.timedOut.Load(), HandshakesEvicted: c.handshakesEvicted.Load(),
		Proven:        c.authenticated.Load(),
		SessionsBegun: in.Begun, SessionsEnded: in.Ended, NicksRefused: in.NicksRefused,
		TurnedAway: in.TurnedAway, CodesWrong: in.CodesWrong,
		LinesSaid: in.LinesSaid, LinesHeldBack: in.LinesHeldBack, Skipped: in.Skipped,
		Evicted: c.evicted.Load(), EvictedSilent: c.silent.Load(), EvictedStuck: c.stuck.Load(),
		EvictedIdle: c.idle.Load(), EvictedRekeys: c.rekeys.Load(), EvictedFloods: c.floods.Load(),
		ClientBytes: s.memory.Used(), OverBudget: c.overBudget.Load(),
	}
	all.PushesSent, all.PushesFailed, all.PushesDropped = s.Host.PushNode.Counts()
	return all
}
