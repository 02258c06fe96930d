package room

import (
	"cmp"
	"slices"

	"moniker/fsm/id"
	"moniker/fsm/table"
	"moniker/fsm/turn"
	"moniker/fsm/wire"
)

// MaxTopic is the longest topic, in bytes.
const MaxTopic = 1200

// Topic is the topic of a room, and who set it.
type Topic struct {
	Text string
	By   id.Identity
	Nick string  // the name of By at that time
	Wall id.Wall // for display
}

func (c *Topic) code(x *wire.Coder) {
	wire.String(x, &c.Text, MaxTopic)
	wire.String(x, &c.By, maxPlace)
	wire.String(x, &c.Nick, maxPlace)
	wire.Int(x, &c.Wall)
}

// Actor is the identity that does something, with its current name.
type Actor struct {
	Who  id.Identity
	Nick string
}

// SetTopic sets the topic of a room, which must exist. An empty text removes it.
func (t *Table) SetTopic(tn *turn.Turn, name, text string, by Actor) id.Event {
	r, _ := t.rooms.Get(name)
	r.Topic = Topic{Text: text, By: by.Who, Nick: by.Nick, Wall: tn.Wall}
	t.putRoom(tn, r)
	return tn.Emit(turn.Event{Kind: turn.TopicSet, Place: name, Identity: by.Who, Nick: by.Nick, Text: text})
}

// Unsign removes what rooms have of some identities that are in none: that they made a room or are awaited
// in it, their topics, the invitations that they have sent, and the read positions of their conversations.
func (t *Table) Unsign(tn *turn.Turn, all []id.Identity) {
	is := func(who id.Identity) bool { return slices.Contains(all, who) }
	for _, r := range t.rooms.Where(func(r Room) bool { return is(r.By) || is(r.Topic.By) || is(r.Awaits) }) {
		if is(r.By) {
			r.By = ""
		}
		if is(r.Topic.By) {
			r.Topic = Topic{}
		}
		t.putRoom(tn, r)
		if is(r.Awaits) {
			t.await(tn, r.Name, "")
		}
	}
	for _, i := range t.invited.Where(func(i Invitation) bool { return is(i.By) }) {
		t.uninvite(tn, i.Participant)
	}
	for _, r := range t.reads.Where(func(r Read) bool {
		one, other, _ := Partners(r.Place)
		return is(one) || is(other)
	}) {
		t.forget(tn, r.Participant)
	}
}

// SetPrivate makes a room private or public. The room must exist and not be the lobby.
func (t *Table) SetPrivate(tn *turn.Turn, name string, on bool, by Actor) id.Event {
	r, _ := t.rooms.Get(name)
	r.Private = on
	t.putRoom(tn, r)
	kind := turn.RoomOpened
	if on {
		kind = turn.RoomHidden
	}
	return tn.Emit(turn.Event{Kind: kind, Place: name, Identity: by.Who, Nick: by.Nick})
}

// SetSlow sets the shortest interval between two messages of one person. Zero ends slow
// mode. The room must exist.
func (t *Table) SetSlow(tn *turn.Turn, name string, span id.Duration, by Actor) id.Event {
	r, _ := t.rooms.Get(name)
	r.Slow = span
	t.putRoom(tn, r)
	return tn.Emit(turn.Event{Kind: turn.RoomSlowed, Place: name, Identity: by.Who, Nick: by.Nick, For: span})
}

// SetReadOnly lets only the operators of a room write in it, or ends that. The room must exist.
func (t *Table) SetReadOnly(tn *turn.Turn, name string, on bool, by Actor) id.Event {
	r, _ := t.rooms.Get(name)
	r.ReadOnly = on
	t.rooms.Put(r)
	r.codeReadOnly(tn.Journal.Put(table.ReadOnlyRooms))
	kind := turn.RoomWritable
	if on {
		kind = turn.RoomReadOnly
	}
	return tn.Emit(turn.Event{Kind: kind, Place: name, Identity: by.Who, Nick: by.Nick})
}

// SetKeeps sets how long a room keeps its messages. The room must exist.
func (t *Table) SetKeeps(tn *turn.Turn, name string, keeps id.Duration, by Actor) id.Event {
	r, _ := t.rooms.Get(name)
	r.Keeps = keeps
	t.rooms.Put(r)
	r.codeKeeps(tn.Journal.Put(table.RoomAges))
	return tn.Emit(turn.Event{Kind: turn.RoomRetained, Place: name, Identity: by.Who, Nick: by.Nick, For: keeps})
}

// SetAlerted records that a message with @here alerts a room now. The room must exist.
func (t *Table) SetAlerted(tn *turn.Turn, name string) {
	r, _ := t.rooms.Get(name)
	r.Alerted = max(tn.Now, 1)
	t.rooms.Put(r)
	r.codeAlerted(tn.Journal.Put(table.AlertedRooms))
}

// SetLastHere records that this entry alerts a room with @here. The room must exist.
func (t *Table) SetLastHere(tn *turn.Turn, name string) {
	r, _ := t.rooms.Get(name)
	r.LastHere = tn.Index
	t.rooms.Put(r)
	r.codeLastHere(tn.Journal.Put(table.RoomsLastHere))
}

// KeepHeres sets Member.LastHere in each room of an identity that was alerted since a connection began. It is called when
// the connection ends, so that an @here need not visit the members of its room.
func (t *Table) KeepHeres(tn *turn.Turn, who id.Identity, began id.Index) {
	for _, name := range t.roomsOf[who] {
		r, _ := t.rooms.Get(name)
		if r.LastHere < began {
			continue
		}
		if m, _ := t.members.Get(Participant{name, who}); m.LastHere < r.LastHere {
			m.LastHere = r.LastHere
			t.members.Put(m)
			m.codeLastHere(tn.Journal.Put(table.MembersLastHere))
		}
	}
}

// Operators returns the operators of a room, in byte order. They are members of it. The lobby
// has none, and neither has a room for which PartTo found no heir.
func (t *Table) Operators(name string) []id.Identity { return t.operators[name] }

// Runs reports whether an identity is an operator of a room.
func (t *Table) Runs(s Participant) bool {
	m, _ := t.members.Get(s)
	return m.Operator
}

// SetOperator makes a member an operator of the room, or ends that.
func (t *Table) SetOperator(tn *turn.Turn, s Participant, on bool, nick string, by Actor) id.Event {
	m, _ := t.members.Get(s)
	m.Operator = on
	t.putMember(tn, m)
	kind := turn.RoomGiven
	t.operators[s.Place] = without(t.operators[s.Place], s.Who)
	if on {
		t.operators[s.Place] = with(t.operators[s.Place], s.Who)
		t.await(tn, s.Place, "")
	} else {
		kind = turn.RoomTaken
	}
	return tn.Emit(turn.Event{Kind: kind, Place: s.Place, Identity: s.Who, Nick: nick, By: by.Who, ByNick: by.Nick})
}

// await sets Room.Awaits.
func (t *Table) await(tn *turn.Turn, name string, who id.Identity) {
	if r, _ := t.rooms.Get(name); r.Awaits != who {
		r.Awaits = who
		t.rooms.Put(r)
		r.codeAwaits(tn.Journal.Put(table.WaitingRooms))
	}
}

// inherit passes a room on if it has no operator who is fit. The others stop being operators, and
// the longest member who is fit becomes one, if there is such a member.
func (t *Table) inherit(tn *turn.Turn, name string, fit func(id.Identity) bool) {
	if slices.ContainsFunc(t.operators[name], fit) {
		return
	}
	for _, who := range t.operators[name] {
		t.SetOperator(tn, Participant{name, who}, false, "", Actor{})
	}
	if heir, some := t.Longest(name, fit); some {
		t.SetOperator(tn, Participant{name, heir}, true, "", Actor{})
	}
}

// HasMember reports whether a member of a room matches. The room must have a member.
func (t *Table) HasMember(name string, matches func(id.Identity) bool) bool {
	for who := range t.byRoom[name].All() {
		if matches(who) {
			return true
		}
	}
	return false
}

// Longest returns the member of a room who has been there longest, of those who are fit. The room must have a member.
func (t *Table) Longest(name string, fit func(id.Identity) bool) (heir id.Identity, some bool) {
	if first, _, _ := t.byRoom[name].First(); fit(first) {
		return first, true
	}
	var earliest id.Event
	for who, since := range t.byRoom[name].All() {
		if (!some || cmp.Or(since.Compare(earliest), cmp.Compare(who, heir)) < 0) && fit(who) {
			heir = who
			earliest = since
			some = true
		}
	}
	return heir, some
}

// Spoke returns when a member last sent a message in slow mode.
func (t *Table) Spoke(s Participant) id.Time {
	m, _ := t.members.Get(s)
	return m.Spoke
}

// Speak records that a member sends a message in slow mode.
func (t *Table) Speak(tn *turn.Turn, s Participant) {
	m, _ := t.members.Get(s)
	m.Spoke = tn.Now
	t.putMember(tn, m)
}
