// Package history keeps the newest messages of every room and conversation. It does not
// know who may read them.
package history

import (
	"math"

	"moniker/fsm/boundedlog"
	"moniker/fsm/id"
	"moniker/fsm/table"
	"moniker/fsm/turn"
	"moniker/fsm/wire"
)

// MaxText bounds a message's text, in bytes.
const (
	MaxText  = 16_000
	maxName  = 128
	overhead = 96 // bytes that a message costs beside its text
)

// Message is a message. It never changes; an edited one replaces it.
type Message struct {
	ID     id.Event
	Wall   id.Wall
	From   id.Identity
	Nick   string // the author's name at that time
	To     id.Identity
	ToNick string
	Emote  bool
	Text   string // empty if it was deleted
	Edited bool   // the text was changed

	Verbatim bool // the text is drawn without markup; from level 3 on

	Reactions []Reaction // replaced, never modified
}

// Deleted reports whether the message was deleted.
func (m Message) Deleted() bool { return m.Text == "" }

// Event implements boundedlog.Entry.
func (m Message) Event() id.Event { return m.ID }

// Cost implements boundedlog.Entry.
func (m Message) Cost() int {
	n := overhead + len(m.Text)
	for _, r := range m.Reactions {
		n += r.cost()
	}
	return n
}

func (m *Message) code(x *wire.Coder) {
	m.ID.Code(x)
	wire.Int(x, &m.Wall)
	wire.String(x, &m.From, maxName)
	wire.String(x, &m.Nick, maxName)
	wire.String(x, &m.To, maxName)
	wire.String(x, &m.ToNick, maxName)
	x.Flags(&m.Emote, &m.Verbatim)
	wire.String(x, &m.Text, MaxText)
	x.Bool(&m.Edited)
	wire.List(x, &m.Reactions, MaxReactions, func(x *wire.Coder, r *Reaction) {
		wire.String(x, &r.Text, MaxReaction)
		wire.List(x, &r.Who, MaxReactors, func(x *wire.Coder, who *id.Identity) { wire.String(x, who, maxName) })
	})
}

// Limits bound the history.
type Limits struct {
	PlaceMessages, PlaceBytes, AllMessages int
	AllBytes                               int // zero: no limit
	Drops                                  int // as in boundedlog.Limits
}

// Table holds the messages of every place.
type Table struct{ boundedlog.Log[Message] }

// New returns an empty table.
func New() *Table {
	return &Table{boundedlog.New(table.Histories, func(x *wire.Coder, m *Message) { m.code(x) })}
}

// Append adds a message to a place and drops the oldest ones over the limits. It returns
// the places that have no messages left.
func (t *Table) Append(tn *turn.Turn, place string, m Message, lim Limits) (emptied []string) {
	return t.Log.Append(tn, place, m, lim.log())
}

func (l Limits) log() boundedlog.Limits {
	return boundedlog.Limits{PerKey: l.PlaceMessages, BytesPerKey: l.PlaceBytes, All: l.AllMessages, AllBytes: l.AllBytes, Drops: l.Drops}
}

// Over reports whether there are more messages in all than the limits allow.
func (t *Table) Over(lim Limits) bool { return t.Log.Over(lim.log()) }

// Trim drops up to drops of the oldest messages while there are too many in all. It returns
// the places that have no messages left, and how many more may be dropped.
func (t *Table) Trim(tn *turn.Turn, lim Limits, drops int) (emptied []string, left int) {
	return t.Log.Trim(tn, lim.log(), drops)
}

// Replace replaces the message with the same ID and reports whether there was one. If there
// are too many bytes then, the oldest messages are dropped. It returns the places that have
// no messages left.
func (t *Table) Replace(tn *turn.Turn, place string, m Message, lim Limits) (emptied []string, ok bool) {
	return t.Log.Replace(tn, place, m, lim.log())
}

// Said returns how many messages of an identity in a place are not deleted.
func (t *Table) Said(place string, who id.Identity) (n int) {
	for _, m := range t.Last(place, math.MaxInt) {
		if m.From == who && !m.Deleted() {
			n++
		}
	}
	return n
}

// Clear deletes up to most messages of an identity in a place, the newest first, and returns how
// many it has deleted.
func (t *Table) Clear(tn *turn.Turn, place string, who id.Identity, most int) int {
	return t.Revise(tn, place, most, func(m *Message) bool {
		if m.From != who || m.Deleted() {
			return false
		}
		m.Text, m.Edited, m.Reactions = "", true, nil
		return true
	})
}
