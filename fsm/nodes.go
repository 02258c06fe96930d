package fsm

import (
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/member"
	"moniker/fsm/room"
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

// MaxReads is the number of read positions that a command can carry. With the longest
// place names they fit MaxCommand.
const MaxReads = 128

const maxPlace = 200 // a conversation: two identities and two separators

// Position says how far a session has read a place.
type Position struct {
	Session uint64 // its number under the incarnation that proposes this
	Place   string
	At      id.Event
}

func codeReads(x *wire.Coder, ps *[]Position) {
	wire.List(x, ps, MaxReads, func(x *wire.Coder, p *Position) {
		wire.Uint(x, &p.Session)
		wire.String(x, &p.Place, maxPlace)
		p.At.Code(x)
	})
}

// readTo applies the read positions of an incarnation's sessions. It skips those for
// places that the identity is not in, and those beyond the newest entry, because they are
// hints that may be outdated.
func (t *tx) readTo(inc id.Incarnation, ps []Position) {
	var last id.Session
	for _, p := range ps {
		s, ok := t.lease.Session(id.Session{Incarnation: inc, Number: p.Session})
		if !ok || p.At.Index >= t.Index || !t.Advances(s.Identity, p) {
			continue
		}
		t.rooms.ReadTo(t.Turn, room.Read{Participant: room.Participant{Place: p.Place, Who: s.Identity}, At: p.At})
		if s.ID != last {
			last = s.ID
			t.overtake(s)
		}
	}
}

// overtake adds the other terminals of a session's user to Outcome.Overtaken.
func (t *tx) overtake(by lease.Session) {
	for _, sid := range t.lease.Of(by.Identity) {
		if other, _ := t.lease.Session(sid); sid != by.ID && !other.For.Program() {
			t.overtaken = append(t.overtaken, sid)
		}
	}
}

// Advances reports whether the state would accept a position of an identity, and does not have it yet.
func (s *State) Advances(who id.Identity, p Position) bool {
	return p.At.Index <= s.meta.applied && s.mayRead(who, p.Place) && p.At.After(s.rooms.ReadAt(room.Participant{Place: p.Place, Who: who}))
}

func (s *State) mayRead(who id.Identity, place string) bool {
	if a, b, private := room.Partners(place); private {
		archived := s.HasArchive() && s.rooms.ReadAt(room.Participant{Place: place, Who: who}) != id.Event{}
		return (who == a || who == b) && (archived || len(s.history.Last(place, 1)) > 0)
	}
	return s.rooms.In(place, who)
}

// Renew extends the lease of an incarnation to a ttl from now, and reports read positions.
// A node sends one per third of a ttl for all its sessions, and more while positions wait.
// Renew stands outside the stream, so that it never waits behind other commands. Counter
// rises with each, so that a delayed copy has no effect.
type Renew struct {
	Incarnation id.Incarnation
	Counter     uint64
	Reads       []Position
}

// Kind implements Command.
func (Renew) Kind() Kind { return KindRenew }

func (c Renew) fields(x *wire.Coder) Command {
	wire.Fixed64(x, &c.Incarnation)
	wire.Uint(x, &c.Counter)
	codeReads(x, &c.Reads)
	return c
}

func (c Renew) run(t *tx) Answer {
	if !t.lease.Live(c.Incarnation) {
		return refuse(Stale)
	}
	if t.lease.Renew(t.Turn, c.Incarnation, c.Counter, t.ttl()) {
		t.readTo(c.Incarnation, c.Reads)
	}
	return Answer{Code: OK}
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

// TickBudget is the number of rows that one Tick cleans up, so that it does not hold up
// the log.
const TickBudget = 1000

// Tick ends what has expired: node leases, then their sessions, graces and bans, up to
// TickBudget rows. Nothing else ends because time passes. From level 2 on, it also removes
// expired codes and drafts, and what is over a limit that was lowered. The leader puts it last in a
// batch, so that renewals in the same batch count.
type Tick struct{}

// Kind implements Command.
func (Tick) Kind() Kind { return KindTick }

func (c Tick) fields(*wire.Coder) Command { return c }

func (Tick) run(t *tx) Answer {
	budget := t.bans.Tick(t.Turn, t.lease.Tick(t.Turn, t.keep(), TickBudget))
	if t.meta.level >= 2 {
		t.trim(t.drafts.Tick(t.Turn, t.keys.Tick(t.Turn, budget)))
	}
	return Answer{Code: OK}
}

// Due returns the cluster time at which a Tick has something to do, or false if nothing
// will expire.
func (s *State) Due() (id.Time, bool) {
	due, some := s.lease.Due()
	if over, ends := s.bans.Due(); ends && (!some || over < due) {
		due, some = over, true
	}
	if s.meta.level < 2 {
		return due, some
	}
	if s.overLimits() {
		return 0, true
	}
	if over, ends := s.keys.Due(); ends && (!some || over < due) {
		due, some = over, true
	}
	if over, ends := s.drafts.Due(); ends && (!some || over < due) {
		due, some = over, true
	}
	return due, some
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
