// Package history keeps the newest messages of every room and conversation. It does not
// know who may read them.
package history

import (
	"math"
	"slices"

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
	Here     bool // its @here has alerted the room; likewise

	// A reply has the id of an earlier message of its place, and no copy of the text. From level 3 on.
	ReplyTo id.Event
	Answers id.Identity // the author of that message

	Reactions []Reaction // replaced, never modified
}

// Sentence returns the text, after the author's name if the message is an emote.
func (m Message) Sentence() string {
	if m.Emote && !m.Deleted() {
		return m.Nick + " " + m.Text
	}
	return m.Text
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

// Code implements wire.Coded.
func (m *Message) Code(x *wire.Coder) {
	m.ID.Code(x)
	wire.Int(x, &m.Wall)
	wire.String(x, &m.From, maxName)
	wire.String(x, &m.Nick, maxName)
	wire.String(x, &m.To, maxName)
	wire.String(x, &m.ToNick, maxName)
	reply := !m.ReplyTo.IsZero()
	x.Flags(&m.Emote, &m.Verbatim, &m.Here, &reply)
	wire.String(x, &m.Text, MaxText)
	x.Bool(&m.Edited)
	wire.List(x, &m.Reactions, MaxReactions, func(x *wire.Coder, r *Reaction) {
		wire.String(x, &r.Text, MaxReaction)
		wire.List(x, &r.Who, MaxReactors, func(x *wire.Coder, who *id.Identity) { wire.String(x, who, maxName) })
	})
	if reply {
		m.ReplyTo.Code(x)
		wire.String(x, &m.Answers, maxName)
		if m.ReplyTo.IsZero() {
			x.Fail(wire.ErrCanonical)
		}
	}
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
	return &Table{boundedlog.New(table.Histories, func(x *wire.Coder, m *Message) { m.Code(x) })}
}

// Append adds a message to a place and drops the oldest ones over the limits. It returns
// the places that have no messages left.
func (t *Table) Append(tn *turn.Turn, place string, m Message, lim Limits) (emptied []string) {
	return t.Log.Append(tn, place, m, lim.log())
}

func (l Limits) log() boundedlog.Limits {
	return boundedlog.Limits{PerKey: l.PlaceMessages, BytesPerKey: l.PlaceBytes, All: l.AllMessages, AllBytes: l.AllBytes, Drops: l.Drops}
}

// Find returns a message of a place. If it is not kept, the result is zero, which counts as deleted.
func (t *Table) Find(place string, at id.Event) (m Message, kept bool) {
	if from := t.From(place, at); len(from) > 0 && from[0].ID == at {
		return from[0], true
	}
	return Message{}, false
}

// Over reports whether there are more messages in all than the limits allow.
func (t *Table) Over(lim Limits) bool { return t.Log.Over(lim.log()) }

// Cut reports whether the limits may have dropped messages of a place that came after an event. It is
// false for a place without messages: see Begins.
func (t *Table) Cut(place string, after id.Event, lim Limits) bool {
	kept := t.Last(place, math.MaxInt)
	if len(kept) == 0 || !kept[0].ID.After(after) {
		return false
	}
	oldest, full := t.Begins(lim)
	return t.Full(place, lim.log(), lim.maxCost()) || (full && oldest.ID.After(after))
}

// Begins returns the oldest message of all places, and whether the limits for all places may have dropped
// older ones.
func (t *Table) Begins(lim Limits) (oldest Message, full bool) {
	return t.Oldest(lim.log(), lim.maxCost())
}

// maxCost is how much of a limit in bytes can be free just after it has dropped a message.
func (l Limits) maxCost() int { return overhead + min(MaxText, l.PlaceBytes/4) }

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
		m.Text = ""
		m.Edited = true
		m.Reactions = nil
		return true
	})
}

// Forget removes the messages from and to some identities, and their traces in the others (see
// Message.Without). It returns the places that have no messages left.
func (t *Table) Forget(tn *turn.Turn, all []id.Identity) (emptied []string) {
	is := func(who id.Identity) bool { return slices.Contains(all, who) }
	theirs := func(m *Message) bool { return is(m.From) || is(m.To) }
	traced := func(m *Message) bool {
		return is(m.Answers) || slices.ContainsFunc(m.Reactions, func(r Reaction) bool { return slices.ContainsFunc(r.Who, is) })
	}
	for _, place := range t.KeysWith(theirs) {
		t.Remove(tn, place, theirs)
		if len(t.Last(place, 1)) == 0 {
			emptied = append(emptied, place)
		}
	}
	for _, place := range t.KeysWith(traced) {
		t.Revise(tn, place, math.MaxInt, func(m *Message) bool {
			if !traced(m) {
				return false
			}
			for _, who := range all {
				*m, _ = m.Without(who)
			}
			return true
		})
	}
	return emptied
}
