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

// Row is a whole message as of an event. A deleted message leaves a row without text.
type Row struct {
	Place   string
	Version id.Event // the event that last changed the message
	history.Message
}

// Code implements wire.Coded.
func (r *Row) Code(x *wire.Coder) {
	wire.String(x, &r.Place, maxPlace)
	r.Version.Code(x)
	r.Message.Code(x)
}

// Erasure removes the messages after After, up to and including Through.
//
//	Place  Who  it removes
//	-      -    all messages: the cluster's retention, or with After, what is newer than a recovered state
//	set    -    those of a place: its retention, a deleted room, a conversation of a guest
//	set    set  those of one author in a place
//	-      set  a person: their messages, their conversations, and their traces in other messages
type Erasure struct {
	Version        id.Event // the event that has erased them; never before Through
	Place          string
	Who            id.Identity
	After, Through id.Event
}

// Code implements wire.Coded.
func (e *Erasure) Code(x *wire.Coder) {
	e.Version.Code(x)
	wire.String(x, &e.Place, maxPlace)
	wire.String(x, &e.Who, maxIdentity)
	e.After.Code(x)
	e.Through.Code(x)
}

// Valid reports whether After and Through are in order. An archive ignores any other erasure, which covers no row.
func (e Erasure) Valid() bool { return !e.After.After(e.Through) }

// endsGuest reports whether the erasure is the end of a guest's conversation. One that comes from retention ends
// before its version.
func (e Erasure) endsGuest() bool {
	one, other, private := room.Partners(e.Place)
	return private && (one.Guest() || other.Guest()) && e.Through == e.Version
}

// OfPerson reports whether the erasure is of a person in all places.
func (e Erasure) OfPerson() bool { return e.Place == "" && e.Who != "" }

// OfRecovery reports whether the erasure is of the entries that were newer than a recovered state.
func (e Erasure) OfRecovery() bool { return e.Place == "" && e.Who == "" && !e.After.IsZero() }

// Covers reports whether the erasure removes a row.
func (e Erasure) Covers(r *Row) bool {
	if !r.ID.After(e.After) || r.ID.After(e.Through) || (e.Place != "" && e.Place != r.Place) {
		return false
	}
	return e.Who == "" || e.Who == r.From || (e.OfPerson() && IsPartner(e.Who, r.Place))
}

// Apply reports whether a row stays. A row that is older than the erasure of a person loses that person's
// reactions, and the record that it answers them. Its version stays, because every archive does the same.
func (e Erasure) Apply(r *Row) (stays bool) {
	if e.Covers(r) {
		return false
	}
	if e.OfPerson() && e.Version.After(r.Version) {
		r.Message, _ = r.Without(e.Who)
	}
	return true
}

// Includes reports whether e makes another erasure needless.
func (e Erasure) Includes(o Erasure) bool {
	if o.Version.After(e.Version) || e.After.After(o.After) || o.Through.After(e.Through) {
		return false
	}
	return (e.Place == "" || e.Place == o.Place) && (e.Who == "" || e.Who == o.Who)
}

// IsPartner reports whether a place is a conversation of an identity.
func IsPartner(who id.Identity, place string) bool {
	one, other, private := room.Partners(place)
	return private && (one == who || other == who)
}

// Batch is rows and erasures, in any order.
type Batch struct {
	Rows     []Row
	Erasures []Erasure
}

// Len returns the number of rows and erasures.
func (b Batch) Len() int { return len(b.Rows) + len(b.Erasures) }

// Cost returns about how many bytes the batch takes, in memory or coded.
func (b Batch) Cost() int {
	const beside = 256 // a place, names and identities
	n := b.Len() * beside
	for i := range b.Rows {
		n += b.Rows[i].Cost()
	}
	return n
}

// Add appends another batch.
func (b *Batch) Add(o Batch) {
	b.Rows, b.Erasures = append(b.Rows, o.Rows...), append(b.Erasures, o.Erasures...)
}

// Code implements wire.Coded.
func (b *Batch) Code(x *wire.Coder) {
	wire.List(x, &b.Rows, math.MaxInt32, func(x *wire.Coder, r *Row) { r.Code(x) })
	wire.List(x, &b.Erasures, math.MaxInt32, func(x *wire.Coder, e *Erasure) { e.Code(x) })
}

// Log is the messages that the state has of a place, oldest first. It shares memory with the state,
// which never changes such a slice, so it can be read without the state's lock.
type Log struct {
	Place    string
	Messages []history.Message
}

// Changes holds the rows and erasures of one entry of the log.
type Changes struct {
	Batch

	// Begins is set for the entry that raises the cluster to feature level 3. The archive begins with Seed,
	// the messages that the state had then. The version of each is its id.
	Begins bool
	Seed   []Log
}

// Revises reports whether a batch changes or removes earlier messages.
func (b Batch) Revises() bool {
	return len(b.Erasures) > 0 || slices.ContainsFunc(b.Rows, func(r Row) bool { return r.Version != r.ID })
}

// End returns a position after all events of an entry, and before those of the next.
func End(index id.Index) id.Event { return id.Event{Index: index, Sub: math.MaxUint32} }

// MadeUpVersion returns a version after all events of an entry, for a row whose true version is not known. Further
// rows count its Sub up.
func MadeUpVersion(entry id.Index) id.Event { return id.Event{Index: entry, Sub: math.MaxUint32 / 2} }

// IsMadeUp reports whether a version comes from MadeUpVersion.
func IsMadeUp(version id.Event) bool { return !MadeUpVersion(version.Index).After(version) }
