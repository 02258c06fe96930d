package fsm

import (
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/member"
	"moniker/fsm/turn"
	"moniker/fsm/wire"
)

// LeaderStart is the first command of a new leader. It extends every node lease by a ttl,
// because renewals may have been lost with the last leader. A lease is extended once per
// renewal, so frequent elections cannot keep the names of a dead node.
type LeaderStart struct{ Node id.Node }

// Kind implements Command.
func (LeaderStart) Kind() Kind { return KindLeaderStart }

func (c LeaderStart) fields(x *wire.Coder) Command {
	wire.String(x, &c.Node, lease.MaxNode)
	return c
}

func (c LeaderStart) run(t *tx) Answer {
	t.lease.Extend(t.Turn, t.ttl())
	return done(t.Emit(turn.Event{Kind: turn.LeaderStarted, Node: c.Node}))
}

// Register starts a new incarnation of a node if Replaces is its current one
// (compare-and-swap). The replaced incarnation ends at once, because its process is gone.
// Register also updates the node's addresses and version.
type Register struct {
	Node        id.Node
	Incarnation id.Incarnation
	Replaces    id.Incarnation
	Peer        string
	SSH         string
	Version     uint64
}

// Kind implements Command.
func (Register) Kind() Kind { return KindRegister }

func (c Register) fields(x *wire.Coder) Command {
	wire.String(x, &c.Node, lease.MaxNode)
	wire.Fixed64(x, &c.Incarnation)
	wire.Fixed64(x, &c.Replaces)
	wire.String(x, &c.Peer, member.MaxAddr)
	wire.String(x, &c.SSH, member.MaxAddr)
	wire.Uint(x, &c.Version)
	return c
}

func (c Register) run(t *tx) Answer {
	m, ok := t.member(c.Node)
	switch {
	case !ok:
		return refuse(Denied)
	case c.Incarnation == 0:
		return refuse(BadName)
	case t.meta.level > 1 && c.Version < t.meta.level:
		return refuse(Outdated)
	case m.Incarnation == c.Incarnation && t.lease.Live(c.Incarnation):
		return Answer{Code: OK} // a repeat of the Register that started it
	case m.Incarnation == c.Incarnation:
		return refuse(Stale)
	case m.Incarnation != c.Replaces:
		return refuse(Superseded)
	}
	if _, used := t.lease.Incarnation(c.Incarnation); used {
		return refuse(Exists)
	}
	t.lease.End(t.Turn, c.Replaces, t.grace(), turn.NodeReplaced)
	t.lease.Begin(t.Turn, c.Incarnation, c.Node, t.ttl())
	t.streams.Open(t.Turn, c.Incarnation)
	m.Incarnation = c.Incarnation
	m.Peer = c.Peer
	m.SSH = c.SSH
	m.Version = c.Version
	t.members.NoteIncarnation(t.Turn, m)
	return done(id.Event{Index: t.Index, Sub: uint32(len(t.Events))})
}

// Exit ends an incarnation because its node stops. Its names are in grace at once.
type Exit struct{ Incarnation id.Incarnation }

// Kind implements Command.
func (Exit) Kind() Kind { return KindExit }

func (c Exit) fields(x *wire.Coder) Command {
	wire.Fixed64(x, &c.Incarnation)
	return c
}

func (c Exit) run(t *tx) Answer {
	if !t.lease.Live(c.Incarnation) {
		return refuse(Stale)
	}
	t.lease.End(t.Turn, c.Incarnation, t.grace(), turn.NodeExited)
	return Answer{Code: OK}
}

// Restless reports whether the leader should write the time to the log every second even
// if nothing else happens. It does while a lease was not renewed under this leader or is
// older than half its ttl: otherwise the time since the last entry would be lost with each
// leader, and the lease would never expire.
func (s *State) Restless() bool {
	return s.lease.AnyIncarnation(func(i lease.Incarnation) bool {
		return !i.Ended && (i.Extended || s.meta.now.Sub(i.Renewed) > i.Deadline.Sub(i.Renewed)/2)
	})
}
