package typists

import (
	"fmt"
	"slices"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/fsm/turn"
	"moniker/test/support/fake"
)

var (
	defaultRoomNames = []string{"#news", "#help"}
	publicRoomNames  = []string{"#ops", "#web", "#food", "#chess"}
	privateRoomNames = []string{"#pay", "#legal", "#audit"}
	entryRoomNames   = slices.Concat([]string{room.Lobby}, defaultRoomNames, publicRoomNames, privateRoomNames)
)

// authors returns the users who post. The first moderates the rooms, and the user may ignore the second.
func (e *entrySim) authors() []*actor { return []*actor{e.d.roomOperator, e.d.backgroundUsers[0]} }

// createRoom creates a room and fills it with messages.
func (e *entrySim) createRoom(name string) {
	d := e.d
	r := &entryRoom{
		name: name, isReopened: e.rooms[name] != nil,
		isDefault: slices.Contains(defaultRoomNames, name), isPrivate: slices.Contains(privateRoomNames, name),
	}
	e.rooms[name] = r
	skeletons := fake.Name(name[1:]).Skeletons
	for _, a := range e.authors() {
		d.commit(a, fsm.Join{Room: name, Skeletons: skeletons})
	}
	if r.isDefault {
		d.cluster.MustApply(d.nodes["n3"].Inc, fsm.SetDefaultRoom{Room: name, Skeletons: skeletons, On: true})
	}
	if r.isPrivate {
		d.commit(d.roomOperator, fsm.SetPrivate{Room: name, On: true})
		if d.chance(70) {
			e.invite(r)
		}
	}
	size := oneOf(d, boundarySizes...)
	if d.chance(30) {
		size = oneOf(d, 22+d.rand.IntN(80), 222+d.rand.IntN(60))
	}
	e.post(r, size, oneOf(d, 0, 2, 2, 2, 5, 5, 5, 5, 30, 30, 100))
	if d.chance(20) {
		e.deleteMention(r)
	}
}

// post adds messages to a room. Apart from the given percentage, most messages next to a bound are mentions.
func (e *entrySim) post(r *entryRoom, count, mentionPercent int) {
	d := e.d
	authors := e.authors()[:oneOf(d, 1, 1, 2)]
	mentions := 0
	for left := count; left > 0; left-- {
		m := &roomMessage{word: fmt.Sprintf("w%04dz", len(e.messages)), room: r, index: len(r.messages), author: oneOf(d, authors...)}
		post := fsm.Post{Room: r.name, Text: m.word}
		m.forUser = d.chance(mentionPercent) || slices.Contains(boundarySizes, left) && d.chance(70)
		switch {
		case !m.forUser:
		case !r.hasCall && r.name != room.Lobby && m.author == d.roomOperator && d.chance(20): // a room takes one call a minute
			r.hasCall = true
			m.isCall = true
			post.Text = "@all " + m.word
			post.Form = fsm.Here | fsm.Call
		default:
			post.Text = e.user.name + ": " + m.word
		}
		d.cluster.Advance(id.Millisecond)
		m.id = e.mustApply(m.author, post.By).Event
		if m.isCall {
			e.requireCall(m)
		}
		if m.forUser {
			mentions++
		}
		e.messages[m.word] = m
		r.messages = append(r.messages, m)
	}
	e.record("%s gets %d messages with %d mentions, and has %d", r.name, count, mentions, len(r.messages))
}

func (e *entrySim) requireCall(m *roomMessage) {
	events, _, _ := e.d.cluster.Events.Next(e.d.cursor, 1<<20)
	if !slices.ContainsFunc(events, func(ev turn.Event) bool { return ev.Call && ev.Text == "@all "+m.word }) {
		e.d.t.Errorf("seed %d: invalid run, because %s was not accepted as a call", e.d.seed, m)
	}
}

func (e *entrySim) mustApply(a *actor, by func(id.Session, id.Token) fsm.Command) fsm.Answer {
	d := e.d
	return d.cluster.MustApply(d.nodes["n3"].Inc, by(d.sessions[a], d.cluster.NickStatus(a.name).Token))
}

func (e *entrySim) deleteMention(r *entryRoom) {
	mentions := slices.DeleteFunc(slices.Clone(r.messages), func(m *roomMessage) bool { return !m.forUser || m.deleted })
	if len(mentions) == 0 {
		return
	}
	m := oneOf(e.d, mentions...)
	e.record("%s is deleted", m)
	m.deleted = true
	e.mustApply(m.author, fsm.DeleteMessage{Place: r.name, Of: m.id, Wall: 1, From: m.author.who, Nick: m.author.name}.By)
}

func (e *entrySim) invite(r *entryRoom) {
	e.record("the user is invited to %s", r.name)
	e.d.commit(e.d.roomOperator, fsm.Invite{Room: r.name, Who: e.user.who})
}

func (e *entrySim) kick(r *entryRoom) {
	e.record("the user is kicked from %s", r.name)
	e.d.commit(e.d.roomOperator, fsm.RoomKick{Room: r.name, Who: e.user.who})
}

// reopen closes a room by removing its members, which leaves its messages in the archive. It then creates a room with
// the same name.
func (e *entrySim) reopen(r *entryRoom) {
	e.kick(r)
	e.finishStep()
	e.record("%s is closed and created again", r.name)
	for _, a := range slices.Backward(e.authors()) {
		e.mustApply(a, fsm.Part{Room: r.name}.By)
	}
	r.isClosed = true
	e.createRoom(r.name)
}

// updateMemberships follows the joins and departures of the current step. No step both posts and joins.
func (e *entrySim) updateMemberships() {
	for name, r := range e.rooms {
		switch {
		case !e.user.rooms[name]:
			r.membership = nil
		case r.membership == nil:
			r.membership = &membership{since: len(r.messages)}
		}
	}
}
