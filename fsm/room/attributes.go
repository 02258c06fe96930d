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
	Nick string  // the author's nickname when the topic was set
	Wall id.Wall // when the topic was set, for display
}

func (c *Topic) serialize(x *wire.Coder) {
	wire.String(x, &c.Text, MaxTopic)
	wire.String(x, &c.By, maxPlace)
	wire.String(x, &c.Nick, maxPlace)
	wire.Int(x, &c.Wall)
}

// Actor is the identity that performs an action, with its current nickname.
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

// Unsign removes the remaining references to the given identities, which must not be members of any room. It clears
// the identities from Room.By and Room.Awaits. It also removes the topics that those users set, the invitations that
// they sent, and the read positions in their direct conversations.
func (t *Table) Unsign(tn *turn.Turn, all []id.Identity) {
	isErased := func(who id.Identity) bool { return slices.Contains(all, who) }
	for _, r := range t.rooms.Where(func(r Room) bool { return isErased(r.By) || isErased(r.Topic.By) || isErased(r.Awaits) }) {
		if isErased(r.By) {
			r.By = ""
		}
		if isErased(r.Topic.By) {
			r.Topic = Topic{}
		}
		t.putRoom(tn, r)
		if isErased(r.Awaits) {
			t.recordDepartedOperator(tn, r.Name, "")
		}
	}
	for _, i := range t.invitations.Where(func(i Invitation) bool { return isErased(i.By) }) {
		t.uninvite(tn, i.Participant)
	}
	for _, r := range t.reads.Where(func(r Read) bool {
		one, other, _ := Partners(r.Place)
		return isErased(one) || isErased(other)
	}) {
		t.deleteReadPosition(tn, r.Participant)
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

// SetSlow sets the minimum interval between two messages from the same user. Zero turns slow mode off. The room must
// exist.
func (t *Table) SetSlow(tn *turn.Turn, name string, interval id.Duration, by Actor) id.Event {
	r, _ := t.rooms.Get(name)
	r.Slow = interval
	t.putRoom(tn, r)
	return tn.Emit(turn.Event{Kind: turn.RoomSlowed, Place: name, Identity: by.Who, Nick: by.Nick, For: interval})
}

// SetReadOnly sets whether only room operators may post in a room. The room must exist.
func (t *Table) SetReadOnly(tn *turn.Turn, name string, on bool, by Actor) id.Event {
	r, _ := t.rooms.Get(name)
	r.ReadOnly = on
	t.rooms.Put(r)
	r.serializeReadOnly(tn.Journal.Put(table.ReadOnlyRooms))
	kind := turn.RoomWritable
	if on {
		kind = turn.RoomReadOnly
	}
	return tn.Emit(turn.Event{Kind: kind, Place: name, Identity: by.Who, Nick: by.Nick})
}

// SetRetention sets a room's retention period. The room must exist.
func (t *Table) SetRetention(tn *turn.Turn, name string, retention id.Duration, by Actor) id.Event {
	r, _ := t.rooms.Get(name)
	r.Retention = retention
	t.rooms.Put(r)
	r.serializeRetention(tn.Journal.Put(table.RoomAges))
	return tn.Emit(turn.Event{Kind: turn.RoomRetained, Place: name, Identity: by.Who, Nick: by.Nick, For: retention})
}

// SetAlerted records the current time as the time of the room's last @here alert. The room must exist.
func (t *Table) SetAlerted(tn *turn.Turn, name string) {
	r, _ := t.rooms.Get(name)
	r.Alerted = max(tn.Now, 1)
	t.rooms.Put(r)
	r.serializeAlertTime(tn.Journal.Put(table.AlertedRooms))
}

// SetCalled records the current time as the time of the room's last call by a bot or by a person. The room must exist.
func (t *Table) SetCalled(tn *turn.Turn, name string, byBot bool) {
	r, _ := t.rooms.Get(name)
	if byBot {
		r.Called.ByBot = max(tn.Now, 1)
	} else {
		r.Called.ByPerson = max(tn.Now, 1)
	}
	t.rooms.Put(r)
	r.serializeCallTimes(tn.Journal.Put(table.CalledRooms))
}

// SetLastHere records the current log index as the index of the room's last @here alert. The room must exist.
func (t *Table) SetLastHere(tn *turn.Turn, name string) {
	r, _ := t.rooms.Get(name)
	r.LastHere = tn.Index
	t.rooms.Put(r)
	r.serializeLastHereMention(tn.Journal.Put(table.RoomsLastHere))
}

// KeepHeres records which @here alerts a user received during a connection that is ending. It updates Member.LastHere
// in each of the user's rooms that had an alert since the connection began. Deferring this work until the disconnect
// means that an @here need not update every member of its room.
func (t *Table) KeepHeres(tn *turn.Turn, who id.Identity, began id.Index) {
	for _, name := range t.roomsByUser[who] {
		r, _ := t.rooms.Get(name)
		if r.LastHere < began {
			continue
		}
		if m, _ := t.members.Get(Participant{name, who}); m.LastHere < r.LastHere {
			m.LastHere = r.LastHere
			t.members.Put(m)
			m.serializeLastHereMention(tn.Journal.Put(table.MembersLastHere))
		}
	}
}

// Operators returns the operators of a room, in byte order. All of them are members of the room. The lobby has no
// operators, and neither does a room for which PartTo found no successor. A default room may have none.
func (t *Table) Operators(name string) []id.Identity { return t.operators[name] }

// IsOperator reports whether an identity is an operator of a room.
func (t *Table) IsOperator(s Participant) bool {
	m, _ := t.members.Get(s)
	return m.Operator
}

// SetOperator grants or revokes a member's room operator status.
func (t *Table) SetOperator(tn *turn.Turn, s Participant, on bool, nick string, by Actor) id.Event {
	m, _ := t.members.Get(s)
	m.Operator = on
	t.putMember(tn, m)
	kind := turn.RoomOperatorAdded
	t.operators[s.Place] = cloneAndRemove(t.operators[s.Place], s.Who)
	if on {
		t.operators[s.Place] = cloneAndInsertSorted(t.operators[s.Place], s.Who)
		t.recordDepartedOperator(tn, s.Place, "")
	} else {
		kind = turn.RoomOperatorRemoved
	}
	return tn.Emit(turn.Event{Kind: kind, Place: s.Place, Identity: s.Who, Nick: nick, By: by.Who, ByNick: by.Nick})
}

// recordDepartedOperator records the operator who left a room without a successor (Room.Awaits).
func (t *Table) recordDepartedOperator(tn *turn.Turn, name string, who id.Identity) {
	if r, _ := t.rooms.Get(name); r.Awaits != who {
		r.Awaits = who
		t.rooms.Put(r)
		r.serializeDepartedOperator(tn.Journal.Put(table.WaitingRooms))
	}
}

// appointSuccessor makes the longest-standing eligible member, if any, the operator of a room, and demotes the
// ineligible operators. It does nothing if the room still has an eligible operator.
func (t *Table) appointSuccessor(tn *turn.Turn, name string, eligible func(id.Identity) bool) {
	if slices.ContainsFunc(t.operators[name], eligible) {
		return
	}
	for _, who := range t.operators[name] {
		t.SetOperator(tn, Participant{name, who}, false, "", Actor{})
	}
	if successor, ok := t.Longest(name, eligible); ok {
		t.SetOperator(tn, Participant{name, successor}, true, "", Actor{})
	}
}

// HasMember reports whether any member of a room satisfies the predicate. The room must not be empty.
func (t *Table) HasMember(name string, matches func(id.Identity) bool) bool {
	for who := range t.byRoom[name].All() {
		if matches(who) {
			return true
		}
	}
	return false
}

// Longest returns the eligible member who has been in a room the longest. The room must not be empty.
func (t *Table) Longest(name string, eligible func(id.Identity) bool) (successor id.Identity, ok bool) {
	if first, _, _ := t.byRoom[name].First(); eligible(first) {
		return first, true
	}
	var earliest id.Event
	for who, since := range t.byRoom[name].All() {
		if (!ok || cmp.Or(since.Compare(earliest), cmp.Compare(who, successor)) < 0) && eligible(who) {
			successor = who
			earliest = since
			ok = true
		}
	}
	return successor, ok
}

// Spoke returns when a member last sent a message in slow mode.
func (t *Table) Spoke(s Participant) id.Time {
	m, _ := t.members.Get(s)
	return m.Spoke
}

// Speak records the time of a member's message, for enforcing slow mode.
func (t *Table) Speak(tn *turn.Turn, s Participant) {
	m, _ := t.members.Get(s)
	m.Spoke = tn.Now
	t.putMember(tn, m)
}
