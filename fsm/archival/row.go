package archival

import (
	"math"
	"slices"

	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/fsm/wire"
)

const (
	maxPlace    = 200
	maxIdentity = 128
)

// Row is the complete state of a message as of the event Version. A deleted message leaves a row without text.
type Row struct {
	Place   string
	Version id.Event // the event that last changed the message
	history.Message
}

// Serialize implements wire.Serializable.
func (r *Row) Serialize(x *wire.Coder) {
	wire.String(x, &r.Place, maxPlace)
	r.Version.Serialize(x)
	r.Message.Serialize(x)
}

// Erasure removes messages whose IDs are in the interval (After, Through]. The Place and Who fields select the
// messages:
//
//	Place  Who  Removes
//	-      -    all messages (cluster retention or, with After, messages newer than a recovered state)
//	set    -    the messages of a place (its retention, a deleted room, a guest's conversation)
//	set    set  the messages of one author in a place
//	-      set  a user's messages, direct conversations, and traces in other messages
type Erasure struct {
	Version        id.Event // the event that caused the erasure; never earlier than the end of the erased interval
	Place          string
	Who            id.Identity
	After, Through id.Event
}

// Serialize implements wire.Serializable.
func (e *Erasure) Serialize(x *wire.Coder) {
	e.Version.Serialize(x)
	wire.String(x, &e.Place, maxPlace)
	wire.String(x, &e.Who, maxIdentity)
	e.After.Serialize(x)
	e.Through.Serialize(x)
}

// Valid reports whether e.After is at or before e.Through. An invalid erasure covers no row, and an archive ignores
// it.
func (e Erasure) Valid() bool { return !e.After.After(e.Through) }

// endsGuestConversation reports whether the erasure marks the end of a direct conversation with a guest. In such an
// erasure Through equals Version, whereas in an erasure caused by retention Through is earlier.
func (e Erasure) endsGuestConversation() bool {
	one, other, isDirect := room.Partners(e.Place)
	return isDirect && (one.Guest() || other.Guest()) && e.Through == e.Version
}

// OfUser reports whether the erasure removes a user's data from all places.
func (e Erasure) OfUser() bool { return e.Place == "" && e.Who != "" }

// OfRecovery reports whether the erasure results from a cluster recovery. Such an erasure removes the messages that
// are newer than the recovered state.
func (e Erasure) OfRecovery() bool { return e.Place == "" && e.Who == "" && !e.After.IsZero() }

// Covers reports whether the erasure removes a row.
func (e Erasure) Covers(r *Row) bool {
	if !r.ID.After(e.After) || r.ID.After(e.Through) || (e.Place != "" && e.Place != r.Place) {
		return false
	}
	return e.Who == "" || e.Who == r.From || (e.OfUser() && IsPartner(e.Who, r.Place))
}

// Apply applies the erasure to r and reports whether the row survives. If the erasure is of a user, Apply also edits
// a surviving row that predates the erasure. It removes the user's reactions, and any record that the message is a
// reply to that user. The row's version does not change, because every archive makes the same edit.
func (e Erasure) Apply(r *Row) (stays bool) {
	if e.Covers(r) {
		return false
	}
	if e.OfUser() && e.Version.After(r.Version) {
		r.Message, _ = r.Without(e.Who)
	}
	return true
}

// Includes reports whether e removes everything that o removes, which makes o redundant.
func (e Erasure) Includes(o Erasure) bool {
	if o.Version.After(e.Version) || e.After.After(o.After) || o.Through.After(e.Through) {
		return false
	}
	return (e.Place == "" || e.Place == o.Place) && (e.Who == "" || e.Who == o.Who)
}

// IsPartner reports whether place is a direct conversation in which the identity takes part.
func IsPartner(who id.Identity, place string) bool {
	one, other, isDirect := room.Partners(place)
	return isDirect && (one == who || other == who)
}

// Batch is an unordered collection of rows and erasures.
type Batch struct {
	Rows     []Row
	Erasures []Erasure
}

// Len returns the number of rows and erasures.
func (b Batch) Len() int { return len(b.Rows) + len(b.Erasures) }

// Cost returns the approximate size of the batch in bytes, in memory or encoded.
func (b Batch) Cost() int {
	const overhead = 256 // bytes per item for the place, nicknames and identities
	n := b.Len() * overhead
	for i := range b.Rows {
		n += b.Rows[i].Cost()
	}
	return n
}

// Add appends another batch.
func (b *Batch) Add(o Batch) {
	b.Rows, b.Erasures = append(b.Rows, o.Rows...), append(b.Erasures, o.Erasures...)
}

// Serialize implements wire.Serializable.
func (b *Batch) Serialize(x *wire.Coder) {
	wire.List(x, &b.Rows, math.MaxInt32, func(x *wire.Coder, r *Row) { r.Serialize(x) })
	wire.List(x, &b.Erasures, math.MaxInt32, func(x *wire.Coder, e *Erasure) { e.Serialize(x) })
}

// Log holds the in-memory messages of a place, oldest first. The slice is shared with the state, which never modifies
// it, so it can be read without the state's lock.
type Log struct {
	Place    string
	Messages []history.Message
}

// Changes holds the rows and erasures of one entry of the log.
type Changes struct {
	Batch

	// Begins is true for the log entry that starts the archive by raising the cluster to feature level 3. Seed then
	// holds the archive's initial content, which is the messages in memory at that entry. The version of each seed
	// message is its ID.
	Begins bool
	Seed   []Log
}

// Revises reports whether a batch changes or removes earlier messages.
func (b Batch) Revises() bool {
	return len(b.Erasures) > 0 || slices.ContainsFunc(b.Rows, func(r Row) bool { return r.Version != r.ID })
}

// End returns a position that sorts after all events of a log entry and before the events of the next entry.
func End(index id.Index) id.Event { return id.Event{Index: index, Sub: math.MaxUint32} }

// MadeUpVersion returns a synthetic version for a row whose real version is unknown. The version sorts after all
// events of the given log entry. Callers increment Sub for each additional row.
func MadeUpVersion(entry id.Index) id.Event { return id.Event{Index: entry, Sub: math.MaxUint32 / 2} }

// IsMadeUp reports whether a version comes from MadeUpVersion.
func IsMadeUp(version id.Event) bool { return !MadeUpVersion(version.Index).After(version) }
