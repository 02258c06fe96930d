package fsm

import (
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/member"
	"moniker/fsm/turn"
	"moniker/fsm/wire"
)

// LeaderStart is the first command of a new leader. It extends every node lease by one TTL, because renewals may have
// been lost with the previous leader. A lease is extended at most once between renewals, so that frequent elections
// cannot stop a dead node's nicknames from expiring.
type LeaderStart struct{ Node id.Node }

// Kind implements Command.
func (LeaderStart) Kind() Kind { return KindLeaderStart }

func (c LeaderStart) serializeFields(x *wire.Coder) Command {
	wire.String(x, &c.Node, lease.MaxNode)
	return c
}

func (c LeaderStart) run(t *tx) Answer {
	t.lease.Extend(t.Turn, t.leaseTTL())
	return okWithEvent(t.Emit(turn.Event{Kind: turn.LeaderStarted, Node: c.Node}))
}

// Register starts a new incarnation of a node. It is a compare-and-swap that succeeds only if the Replaces field
// names the node's current incarnation. The replaced incarnation ends at once, because its process is gone. Register
// also updates the node's addresses and version.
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

func (c Register) serializeFields(x *wire.Coder) Command {
	wire.String(x, &c.Node, lease.MaxNode)
	wire.Fixed64(x, &c.Incarnation)
	wire.Fixed64(x, &c.Replaces)
	wire.String(x, &c.Peer, member.MaxAddr)
	wire.String(x, &c.SSH, member.MaxAddr)
	wire.Uint(x, &c.Version)
	return c
}

func (c Register) run(t *tx) Answer {
	m, ok := t.activeMember(c.Node)
	switch {
	case !ok:
		return refuse(Denied)
	case c.Incarnation == 0:
		return refuse(BadName)
	case t.meta.level > 1 && c.Version < t.meta.level:
		return refuse(Outdated)
	case m.Incarnation == c.Incarnation && t.lease.Live(c.Incarnation):
		return Answer{Code: OK} // a retry of the Register that started this incarnation
	case m.Incarnation == c.Incarnation:
		return refuse(Stale)
	case m.Incarnation != c.Replaces:
		return refuse(Superseded)
	}
	if _, used := t.lease.Incarnation(c.Incarnation); used {
		return refuse(Exists)
	}
	t.lease.End(t.Turn, c.Replaces, t.gracePeriod(), turn.NodeReplaced)
	t.lease.Begin(t.Turn, c.Incarnation, c.Node, t.leaseTTL())
	t.streams.Open(t.Turn, c.Incarnation)
	m.Incarnation = c.Incarnation
	m.Peer = c.Peer
	m.SSH = c.SSH
	m.Version = c.Version
	t.members.NoteIncarnation(t.Turn, m)
	return okWithEvent(id.Event{Index: t.Index, Sub: uint32(len(t.Events))})
}

// Exit ends an incarnation when its node shuts down. The nicknames of its sessions enter their grace period
// immediately.
type Exit struct{ Incarnation id.Incarnation }

// Kind implements Command.
func (Exit) Kind() Kind { return KindExit }

func (c Exit) serializeFields(x *wire.Coder) Command {
	wire.Fixed64(x, &c.Incarnation)
	return c
}

func (c Exit) run(t *tx) Answer {
	if !t.lease.Live(c.Incarnation) {
		return refuse(Stale)
	}
	t.lease.End(t.Turn, c.Incarnation, t.gracePeriod(), turn.NodeExited)
	return Answer{Code: OK}
}

// NeedsTimestamps reports whether the leader should write a timestamp to the log every second, even when idle. It
// returns true while any node lease has not been renewed under the current leader or is past half its TTL. A new leader
// resumes cluster time from the last log entry. Without these writes, repeated leader changes could therefore stop
// cluster time, and the lease would never expire.
func (s *State) NeedsTimestamps() bool {
	return s.lease.AnyIncarnation(func(i lease.Incarnation) bool {
		return !i.Ended && (i.Extended || s.meta.now.Sub(i.Renewed) > i.Deadline.Sub(i.Renewed)/2)
	})
}
