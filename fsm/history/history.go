// Package history holds the newest messages of every room and direct conversation in memory. It does not check who
// may read them.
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
	MaxText         = 16_000
	maxName         = 128
	messageOverhead = 96 // bytes per message, excluding its text
)

// Message is a chat message. It is immutable, so an edit replaces the whole value.
type Message struct {
	ID     id.Event
	Wall   id.Wall
	From   id.Identity
	Nick   string // the author's nickname when the message was sent
	To     id.Identity
	ToNick string
	Emote  bool
	Text   string // empty if the message was deleted
	Edited bool   // the text was changed

	Verbatim bool // the text is rendered without markup; requires feature level 3
	Here     bool // the message alerted the room with @here; requires feature level 3
	Call     bool // the message calls its room, and Here is set too; requires feature level 6. From level 7, it can call To instead

	// ReplyTo is the ID of the earlier message, in the same place, to which this message replies. The earlier text is
	// not copied. Replies require feature level 3.
	ReplyTo id.Event
	Answers id.Identity // the author of the message that this message replies to

	Reactions []Reaction // the slice is copy-on-write
}

// Sentence returns the message text. For an emote, the text is prefixed with the author's nickname.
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
	n := messageOverhead + len(m.Text)
	for _, r := range m.Reactions {
		n += r.cost()
	}
	return n
}

// Serialize implements wire.Serializable.
func (m *Message) Serialize(x *wire.Coder) {
	m.ID.Serialize(x)
	wire.Int(x, &m.Wall)
	wire.String(x, &m.From, maxName)
	wire.String(x, &m.Nick, maxName)
	wire.String(x, &m.To, maxName)
	wire.String(x, &m.ToNick, maxName)
	reply := !m.ReplyTo.IsZero()
	x.Flags(&m.Emote, &m.Verbatim, &m.Here, &reply, &m.Call)
	wire.String(x, &m.Text, MaxText)
	x.Bool(&m.Edited)
	wire.List(x, &m.Reactions, MaxReactions, func(x *wire.Coder, r *Reaction) {
		wire.String(x, &r.Text, MaxReaction)
		wire.List(x, &r.Who, MaxReactors, func(x *wire.Coder, who *id.Identity) { wire.String(x, who, maxName) })
	})
	if reply {
		m.ReplyTo.Serialize(x)
		wire.String(x, &m.Answers, maxName)
		if m.ReplyTo.IsZero() {
			x.Fail(wire.ErrCanonical)
		}
	}
}

// Limits bound the history.
type Limits struct {
	PlaceMessages, PlaceBytes, AllMessages int
	AllBytes                               int // zero means no limit
	Drops                                  int // maximum evictions per change; see boundedlog.Limits
}

// Table holds the messages of every place.
type Table struct{ boundedlog.Log[Message] }

// New returns an empty table.
func New() *Table {
	return &Table{boundedlog.New(table.Histories, func(x *wire.Coder, m *Message) { m.Serialize(x) })}
}

// Append adds a message to a place and drops the oldest ones over the limits. It returns
// the places that have no messages left.
func (t *Table) Append(tn *turn.Turn, place string, m Message, lim Limits) (emptied []string) {
	return t.Log.Append(tn, place, m, lim.logLimits())
}

func (l Limits) logLimits() boundedlog.Limits {
	return boundedlog.Limits{PerKey: l.PlaceMessages, BytesPerKey: l.PlaceBytes, All: l.AllMessages, AllBytes: l.AllBytes, Drops: l.Drops}
}

// Find returns the message with the given ID in a place. If the message is not in memory, Find returns false and the
// zero Message, which counts as deleted.
func (t *Table) Find(place string, at id.Event) (m Message, ok bool) {
	if from := t.From(place, at); len(from) > 0 && from[0].ID == at {
		return from[0], true
	}
	return Message{}, false
}

// Over reports whether the messages of all places together exceed the limits.
func (t *Table) Over(lim Limits) bool { return t.Log.Over(lim.logLimits()) }

// MayHaveEvicted reports whether the history limits may have evicted any of the place's messages that are newer than
// the given event. It always returns false for a place that has no messages. To learn whether such a place may have
// lost messages, use Table.OldestMessage.
func (t *Table) MayHaveEvicted(place string, after id.Event, lim Limits) bool {
	inMemory := t.Last(place, math.MaxInt)
	if len(inMemory) == 0 || !inMemory[0].ID.After(after) {
		return false
	}
	oldest, full := t.OldestMessage(lim)
	return t.Full(place, lim.logLimits(), lim.maxCost()) || (full && oldest.ID.After(after))
}

// OldestMessage returns the oldest message across all places, and reports whether the total limits may have evicted
// older messages.
func (t *Table) OldestMessage(lim Limits) (oldest Message, full bool) {
	return t.Oldest(lim.logLimits(), lim.maxCost())
}

// maxCost returns the assumed maximum size of one message, in bytes. If usage is within this distance of a byte
// limit, the limit may already have evicted a message.
func (l Limits) maxCost() int { return messageOverhead + min(MaxText, l.PlaceBytes/4) }

// Trim evicts the oldest messages, at most maxDrops of them, while the total limits are exceeded. It returns the
// places that became empty and the unused part of maxDrops.
func (t *Table) Trim(tn *turn.Turn, lim Limits, maxDrops int) (emptied []string, left int) {
	return t.Log.Trim(tn, lim.logLimits(), maxDrops)
}

// Replace replaces the message with the same ID and reports whether it existed. If a byte limit is exceeded as a
// result, the oldest messages are evicted. Replace also returns the places that became empty.
func (t *Table) Replace(tn *turn.Turn, place string, m Message, lim Limits) (emptied []string, ok bool) {
	return t.Log.Replace(tn, place, m, lim.logLimits())
}

// CountFrom returns the number of undeleted in-memory messages that an identity has posted in a place.
func (t *Table) CountFrom(place string, who id.Identity) (n int) {
	for _, m := range t.Last(place, math.MaxInt) {
		if m.From == who && !m.Deleted() {
			n++
		}
	}
	return n
}

// Clear deletes at most limit of an identity's messages in a place, newest first, and returns the number deleted.
func (t *Table) Clear(tn *turn.Turn, place string, who id.Identity, limit int) int {
	return t.Revise(tn, place, limit, func(m *Message) bool {
		if m.From != who || m.Deleted() {
			return false
		}
		m.Text = ""
		m.Edited = true
		m.Reactions = nil
		return true
	})
}

// Forget removes the messages sent by or to the given identities, and removes their traces from other messages (see
// Message.Without). It returns the places that became empty.
func (t *Table) Forget(tn *turn.Turn, all []id.Identity) (emptied []string) {
	isErased := func(who id.Identity) bool { return slices.Contains(all, who) }
	isFromOrToErased := func(m *Message) bool { return isErased(m.From) || isErased(m.To) }
	hasTraceOfErased := func(m *Message) bool {
		return isErased(m.Answers) || slices.ContainsFunc(m.Reactions, func(r Reaction) bool { return slices.ContainsFunc(r.Who, isErased) })
	}
	for _, place := range t.KeysWith(isFromOrToErased) {
		t.Remove(tn, place, isFromOrToErased)
		if len(t.Last(place, 1)) == 0 {
			emptied = append(emptied, place)
		}
	}
	for _, place := range t.KeysWith(hasTraceOfErased) {
		t.Revise(tn, place, math.MaxInt, func(m *Message) bool {
			if !hasTraceOfErased(m) {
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
