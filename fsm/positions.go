package fsm

import (
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/room"
	"moniker/fsm/wire"
)

// MaxReads is the maximum number of read positions in one command. That many positions fit within MaxCommand even
// with the longest place names.
const MaxReads = 128

const maxPlace = 200 // long enough for the name of a direct conversation, which consists of two identities and two separators

// Position is a session's read position in a room or direct conversation.
type Position struct {
	Session uint64 // the session's number within the proposing incarnation
	Place   string
	At      id.Event
}

func serializeReadPositions(x *wire.Coder, ps *[]Position) {
	wire.List(x, ps, MaxReads, func(x *wire.Coder, p *Position) {
		wire.Uint(x, &p.Session)
		wire.String(x, &p.Place, maxPlace)
		p.At.Serialize(x)
	})
}

// applyReadPositions stores the read positions of an incarnation's sessions. Positions are hints that may be stale,
// so it silently skips any that are beyond the newest entry or in a place that the user cannot read.
func (t *tx) applyReadPositions(inc id.Incarnation, ps []Position) {
	var last id.Session
	for _, p := range ps {
		s, ok := t.lease.Session(id.Session{Incarnation: inc, Number: p.Session})
		if !ok || p.At.Index >= t.Index || !t.Advances(s.Identity, p) {
			continue
		}
		t.rooms.AdvanceReadPosition(t.Turn, room.Read{Participant: room.Participant{Place: p.Place, Who: s.Identity}, At: p.At})
		if s.ID != last {
			last = s.ID
			t.markOtherTerminalsBehind(s)
		}
	}
}

// markOtherTerminalsBehind adds the other terminal sessions of reader's user to Outcome.Overtaken, because reader has
// advanced the user's read position.
func (t *tx) markOtherTerminalsBehind(reader lease.Session) {
	for _, sid := range t.lease.SessionsOf(reader.Identity) {
		if other, _ := t.lease.Session(sid); sid != reader.ID && !other.For.Program() {
			t.overtaken = append(t.overtaken, sid)
		}
	}
}

// Advances reports whether p is a valid read position for a user and is ahead of their stored position.
func (s *State) Advances(who id.Identity, p Position) bool {
	return p.At.Index <= s.meta.applied && s.canRead(who, p.Place) && p.At.After(s.rooms.ReadAt(room.Participant{Place: p.Place, Who: who}))
}

func (s *State) canRead(who id.Identity, place string) bool {
	if a, b, direct := room.Partners(place); direct {
		archived := s.HasArchive() && !s.rooms.ReadAt(room.Participant{Place: place, Who: who}).IsZero()
		return (who == a || who == b) && (archived || len(s.history.Last(place, 1)) > 0)
	}
	return s.rooms.In(place, who)
}
