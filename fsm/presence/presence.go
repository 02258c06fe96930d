// Package presence records which users are marked as away and which sessions are idle. It does not record activity,
// so that ordinary input causes no writes to the Raft log.
package presence

import (
	"fmt"

	"moniker/fsm/id"
	"moniker/fsm/table"
	"moniker/fsm/turn"
	"moniker/fsm/wire"
)

// MaxText is the maximum length of an away message, in characters.
const MaxText = 120

// MaxBytes is the maximum length of an away message, in bytes.
const MaxBytes = 4 * MaxText

const maxIdentity = 96

// Since records when a user became away or a session became idle.
type Since struct {
	At    id.Time
	Wall  id.Wall  // the wall-clock time of the change, for display
	Index id.Index // the log entry that recorded the change
}

func (s *Since) serialize(x *wire.Coder) {
	wire.Int(x, &s.At)
	wire.Int(x, &s.Wall)
	wire.Uint(x, &s.Index)
}

// backdatedTimestamp returns a timestamp that lies the given duration before the current log entry.
func backdatedTimestamp(tn *turn.Turn, ago id.Duration) Since {
	ago = min(max(ago, 0), id.Duration(tn.Now))
	return Since{tn.Now.Add(-ago), tn.Wall - id.Wall(ago), tn.Index}
}

// AwayMark records that an identity is away.
type AwayMark struct {
	ID id.Identity
	Since
	Text string // the away message; may be empty
}

// Key returns the identity.
func (m AwayMark) Key() id.Identity { return m.ID }

func (m AwayMark) cost() int { return 200 + len(m.Text) }

// Serialize implements wire.Serializable.
func (m *AwayMark) Serialize(x *wire.Coder) {
	wire.String(x, &m.ID, maxIdentity)
	m.Since.serialize(x)
	wire.String(x, &m.Text, MaxBytes)
}

// Idle records that a session has had no recent input.
type Idle struct {
	Session id.Session
	Since
}

// Key returns the session.
func (i Idle) Key() id.Session { return i.Session }

func (i Idle) cost() int { return 100 }

// Serialize implements wire.Serializable.
func (i *Idle) Serialize(x *wire.Coder) {
	i.Session.Serialize(x)
	i.Since.serialize(x)
}

// Table holds away marks and idle sessions.
type Table struct {
	marks markMap
	idles idleMap
}

type (
	markMap table.Map[id.Identity, AwayMark]
	idleMap table.Map[id.Session, Idle]
)

// New returns an empty table.
func New() *Table {
	return &Table{
		marks: table.NewTextMap[id.Identity, AwayMark](AwayMark.cost),
		idles: table.NewMap[id.Session, Idle](func(k id.Session) uint32 { return uint32(k.Number) }, id.Session.Compare, Idle.cost),
	}
}

// Mark returns the away mark of an identity.
func (t *Table) Mark(who id.Identity) (AwayMark, bool) { return t.marks.Get(who) }

// Idle returns a session's idle record, or false if the session is not idle.
func (t *Table) Idle(s id.Session) (Idle, bool) { return t.idles.Get(s) }

// AwayMarks returns all away marks, in byte order.
func (t *Table) AwayMarks() []AwayMark { return t.marks.Sorted() }

// Idles returns all idle sessions, in order.
func (t *Table) Idles() []Idle { return t.idles.Sorted() }

// Bytes returns the approximate memory use of the table.
func (t *Table) Bytes() int { return t.marks.Bytes() + t.idles.Bytes() }

// Counts returns the numbers of away marks and idle sessions.
func (t *Table) Counts() (marks, idles int) { return t.marks.Len(), t.idles.Len() }

// SetAway marks an identity as away from now on.
func (t *Table) SetAway(tn *turn.Turn, who id.Identity, text string) {
	m := AwayMark{who, backdatedTimestamp(tn, 0), text}
	t.marks.Put(m)
	m.Serialize(tn.Journal.Put(table.Aways))
}

// ClearAway removes an away mark and reports whether there was one.
func (t *Table) ClearAway(tn *turn.Turn, who id.Identity) bool {
	if !t.marks.Has(who) {
		return false
	}
	t.marks.Delete(who)
	tn.Journal.Delete(table.Aways, string(who))
	return true
}

// SetIdle records that a session has been idle for the given duration. It returns false and changes nothing if the
// session is already marked as idle.
func (t *Table) SetIdle(tn *turn.Turn, s id.Session, ago id.Duration) bool {
	if t.idles.Has(s) {
		return false
	}
	i := Idle{s, backdatedTimestamp(tn, ago)}
	t.idles.Put(i)
	i.Serialize(tn.Journal.Put(table.Idles))
	return true
}

// ClearIdle removes a session's idle mark and reports whether there was one.
func (t *Table) ClearIdle(tn *turn.Turn, s id.Session) bool {
	if !t.idles.Has(s) {
		return false
	}
	t.idles.Delete(s)
	tn.Journal.Delete(table.Idles, s.Short())
	return true
}

// Parts returns the table's snapshot sections.
func (t *Table) Parts() []table.Part {
	return []table.Part{table.RowsPart(table.Aways, t.marks, nil), table.RowsPart(table.Idles, t.idles, nil)}
}

// Check returns an error for the first violated invariant, or nil. No mark may be newer than the given cluster time
// or the applied index.
func (t *Table) Check(at id.Time, applied id.Index) error {
	for _, m := range t.marks.Sorted() {
		if m.At > at || m.At < 0 || m.Index > applied || len(m.Text) > MaxBytes {
			return fmt.Errorf("presence: %s is away since %d, by entry %d; it is %d, after entry %d", m.ID, m.At, m.Index, at, applied)
		}
	}
	for _, i := range t.idles.Sorted() {
		if i.At > at || i.At < 0 || i.Index > applied {
			return fmt.Errorf("presence: %v is idle since %d, by entry %d; it is %d, after entry %d", i.Session, i.At, i.Index, at, applied)
		}
	}
	return nil
}
