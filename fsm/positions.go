package fsm

import (
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/room"
	"moniker/fsm/wire"
)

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
		archived := s.HasArchive() && !s.rooms.ReadAt(room.Participant{Place: place, Who: who}).IsZero()
		return (who == a || who == b) && (archived || len(s.history.Last(place, 1)) > 0)
	}
	return s.rooms.In(place, who)
}
