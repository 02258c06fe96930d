package sshfront

import "sync/atomic"

// Counts are numbers of what has happened at a Server, for operators. All but the first two and
// ClientBytes only grow.
type Counts struct {
	Connections int64 // open now
	Unproven    int64 // of those, the ones that have not authenticated

	Accepted           int64 // connections admitted
	RefusedConnections int64 // connections over a limit, or with a PROXY header that is missing or not allowed
	HandshakesFailed   int64 // connections that ended before they had authenticated, with those of the next two and without health checks
	HandshakesLate     int64 // which took longer than Limits.Handshake
	HandshakesGaveWay  int64 // which were closed for another connection
	Proven             int64 // connections that authenticated

	SessionsBegun int64 // sessions that got a name
	SessionsEnded int64 // sessions that left their name, for whatever reason
	NamesRefused  int64 // requests for a name that were refused
	TurnedAway    int64 // sessions and commands of users who are banned, or not on the allowlist
	CodesWrong    int64 // codes for another key that are not open

	LinesSaid     int64 // messages that were committed
	LinesHeldBack int64 // lines that waited because their author was fast
	Skipped       int64 // events that a session was too slow for

	Evicted       int64 // connections that the server dropped, for these reasons:
	EvictedSilent int64 // no sign of life
	EvictedStuck  int64 // a write that did not end
	EvictedIdle   int64 // no session asked for
	EvictedRekeys int64 // too many key exchanges
	EvictedFloods int64 // too many requests

	ClientBytes int64 // that count against Config.ClientMemory now
	OverBudget  int64 // times that a connection held too much memory, and lost channels or was dropped
}

// counters are where Counts come from, beside those of the sessions.
type counters struct {
	accepted, refused                            atomic.Int64
	failed, late, gaveWay, proven                atomic.Int64
	evicted, silent, stuck, idle, rekeys, floods atomic.Int64
	overBudget                                   atomic.Int64
}

// Counts returns the numbers so far. They may be of slightly different moments.
func (s *Server) Counts() Counts {
	open, unproven := s.gate.Count()
	c, in := &s.counts, s.Host.Counts()
	return Counts{
		Connections: int64(open), Unproven: int64(unproven),
		Accepted: c.accepted.Load(), RefusedConnections: c.refused.Load(),
		HandshakesFailed: c.failed.Load(), HandshakesLate: c.late.Load(), HandshakesGaveWay: c.gaveWay.Load(),
		Proven:        c.proven.Load(),
		SessionsBegun: in.Begun, SessionsEnded: in.Ended, NamesRefused: in.NamesRefused,
		TurnedAway: in.TurnedAway, CodesWrong: in.CodesWrong,
		LinesSaid: in.LinesSaid, LinesHeldBack: in.LinesHeldBack, Skipped: in.Skipped,
		Evicted: c.evicted.Load(), EvictedSilent: c.silent.Load(), EvictedStuck: c.stuck.Load(),
		EvictedIdle: c.idle.Load(), EvictedRekeys: c.rekeys.Load(), EvictedFloods: c.floods.Load(),
		ClientBytes: s.memory.Used(), OverBudget: c.overBudget.Load(),
	}
}
