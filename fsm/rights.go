package fsm

import (
	"slices"

	"moniker/fsm/ban"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/profile"
	"moniker/fsm/room"
	"moniker/fsm/setting"
)

// Runs reports whether an identity is an operator of a room. Operators of the cluster are
// operators of every room.
func (s *State) Runs(name string, who id.Identity) bool { return s.RunsFunc(name)(who) }

// RunsFunc returns a function that answers Runs for many users of one room, until the state changes. It
// looks for the deputy only once, because that visits all members.
func (s *State) RunsFunc(name string) func(id.Identity) bool {
	_, exists := s.rooms.Room(name)
	deputy, hasDeputy := s.deputy(name)
	return func(who id.Identity) bool {
		return exists && (s.operator(who) || s.rooms.Runs(room.Participant{Place: name, Who: who}) || (hasDeputy && who == deputy))
	}
}

// RoomOperators returns the members who run a room, in byte order: its deputy, or else its operators.
func (s *State) RoomOperators(name string) []id.Identity {
	if deputy, ok := s.deputy(name); ok {
		return []id.Identity{deputy}
	}
	return s.rooms.Operators(name)
}

// deputy returns the member who runs a room while the allowlist keeps all its operators out. That is the
// longest member who is fit, and a bot only if no person is. Nothing is stored,
// so an operator who is listed again has the room back.
func (s *State) deputy(name string) (id.Identity, bool) {
	operators := s.rooms.Operators(name)
	hasAccess := func(who id.Identity) bool { return !s.Unlisted(who) }
	if !s.listsKeys() || len(operators) == 0 || slices.ContainsFunc(operators, hasAccess) {
		return "", false
	}
	fit := s.fitToRun(name)
	fitPerson := func(who id.Identity) bool {
		_, isBot := s.bots.Get(who)
		return !isBot && fit(who)
	}
	if person, some := s.rooms.Longest(name, fitPerson); some {
		return person, true
	}
	return s.rooms.Longest(name, fit)
}

func (s *State) isDeputy(name string, who id.Identity) bool {
	deputy, ok := s.deputy(name)
	return ok && deputy == who
}

// Sees reports whether an identity may know that a room exists. Private rooms are visible
// to members, invited people, the operator whom they await, and operators of the cluster.
func (s *State) Sees(name string, who id.Identity) bool {
	r, exists := s.rooms.Room(name)
	return exists && (!r.Private || s.rooms.In(name, who) || s.mayJoin(name, who))
}

// mayJoin reports whether an identity may join a private room.
func (s *State) mayJoin(name string, who id.Identity) bool {
	_, invited := s.rooms.Invitation(room.Participant{Place: name, Who: who})
	return invited || s.operator(who) || s.awaits(name, who)
}

// awaits reports whether a room has had no operator since an identity left it.
func (s *State) awaits(name string, who id.Identity) bool {
	r, _ := s.rooms.Room(name)
	return r.Awaits != "" && r.Awaits == who
}

// Barred returns the ban or mute that applies to an identity: of the cluster, or else of
// the room. place is empty if no room is concerned. Nothing applies to operators of the
// cluster.
func (s *State) Barred(place string, kind ban.Kind, who id.Identity) (ban.Ban, bool) {
	if s.operator(who) {
		return ban.Ban{}, false
	}
	b, ok := s.bans.Get(ban.Key{Kind: kind, Subject: string(who)})
	if !ok && place != "" {
		b, ok = s.bans.Get(ban.Key{Place: place, Kind: kind, Subject: string(who)})
	}
	return b, ok
}

// Hushed reports whether what a user writes about themselves, such as why they are away, is kept from
// a reader in a place, because the user is muted there. place is empty for the cluster. Operators
// still read it.
func (s *State) Hushed(place string, who, reader id.Identity) bool {
	_, muted := s.Barred(place, ban.Mute, who)
	return muted && who != reader && !s.operator(reader) && !s.Runs(place, reader)
}

// Unregistered reports whether only registered users may log in, and an identity is none of them.
func (s *State) Unregistered(who id.Identity) bool {
	return s.setting.Get(setting.Registered) == 1 && !s.registered(who) && !s.operator(who)
}

// RegistersNames reports whether names are registered without KeepName. They are not while only
// registered users may log in, because operators then decide who is one.
func (s *State) RegistersNames() bool {
	return s.setting.Get(setting.RegistrationAuto) == 1 && s.setting.Get(setting.Registered) == 0
}

// registered reports whether an identity has a registered name.
func (s *State) registered(who id.Identity) bool {
	return slices.ContainsFunc(s.lease.Owned(who), func(key string) bool { return s.lease.Name(key).Registered })
}

// shutOut reports whether a room is only for registered users, and an identity is none of them.
func (s *State) shutOut(name string, who id.Identity) bool {
	return s.rooms.Registered(name) && !s.registered(who) && !s.Runs(name, who) && !s.awaits(name, who)
}

// IsOperator reports whether a user is an operator of the cluster.
func (s *State) IsOperator(who id.Identity) bool { return s.operator(who) }

func (s *State) operator(who id.Identity) bool {
	_, ok := s.members.Operator(who)
	return ok
}

// mayEnterCluster reports whether an identity may log in with one of its keys, and the refusal if not.
func (t *tx) mayEnterCluster(who id.Identity, key id.Fingerprint) (Answer, bool) {
	if b, barred := t.Barred("", ban.Out, who); barred {
		return Answer{Code: Barred, Refusal: &Refusal{Ban: b}}, false
	}
	if t.UnlistedKey(key) {
		return refuse(NotAllowed), false
	}
	if t.Unregistered(who) {
		return refuse(Unregistered), false
	}
	return Answer{}, true
}

// mayEnterRoom reports whether an identity may join a room, which may not exist yet, and
// the refusal if not.
func (t *tx) mayEnterRoom(name string, who id.Identity) (Answer, bool) {
	if b, barred := t.Barred(name, ban.Out, who); barred {
		return Answer{Code: Barred, Refusal: &Refusal{Ban: b}}, false
	}
	if r, _ := t.rooms.Room(name); r.Private && !t.mayJoin(name, who) {
		return refuse(Uninvited), false
	}
	if t.shutOut(name, who) {
		return refuse(Unregistered), false
	}
	return Answer{}, true
}

// Muted reports whether an identity may not write in a room or conversation, because it is muted or
// not registered, the room is read-only, or the other user takes no private messages from it.
func (s *State) Muted(place string, who id.Identity) bool { return s.muted(place, who, new(Answer)) }

// muted is Muted, and sets a to the refusal.
func (s *State) muted(place string, who id.Identity, a *Answer) bool {
	if one, other, private := room.Partners(place); private {
		if other == who {
			other = one
		}
		return s.silenced("", who, a) || s.unwelcome(who, other, a)
	}
	if s.silenced(place, who, a) {
		return true
	}
	if r, _ := s.rooms.Room(place); r.ReadOnly && !s.Runs(place, who) {
		*a = refuse(ReadOnly)
		return true
	}
	return false
}

// silenced reports whether an identity is muted or not registered in a room, or muted in the cluster
// if place is empty. It sets a to the refusal.
func (s *State) silenced(place string, who id.Identity, a *Answer) bool {
	b, barred := s.Barred(place, ban.Mute, who)
	switch {
	case barred:
		*a = Answer{Code: Silenced, Refusal: &Refusal{Ban: b}}
	case s.shutOut(place, who):
		*a = refuse(Unregistered)
	default:
		return false
	}
	return true
}

// unwelcome reports whether a user takes no private messages and invitations from another, and sets
// a to the refusal. Operators of the cluster reach everybody.
func (s *State) unwelcome(from, to id.Identity, a *Answer) bool {
	takes, set := s.profiles.Of(to).Own(profile.Private)
	if !set || takes == profile.Everyone || from == to || s.operator(from) ||
		(takes == profile.Registered && s.registered(from)) || s.acquainted(to, from) {
		return false
	}
	*a = Answer{Code: Unwelcome, Refusal: &Refusal{Why: takes}}
	return true
}

// acquainted reports whether a user knows another: both are in a private room, or the user has written
// in their conversation. A public room does not count, because any user can enter it.
func (s *State) acquainted(who, other id.Identity) bool {
	for _, name := range s.rooms.Of(who) {
		if r, _ := s.rooms.Room(name); r.Private && s.rooms.In(name, other) {
			return true
		}
	}
	place := room.Conversation(who, other)
	byUser := func(m history.Message) bool { return m.From == who } // messages from below level 3 have left no mark
	return s.rooms.Wrote(room.Participant{Place: place, Who: who}) || slices.ContainsFunc(s.history.After(place, id.Event{}), byUser)
}

// fitToRun returns a function that reports whether a member may be left in charge of a room. From
// level 3 on, a muted one may not, and from level 4 on, one whom the allowlist keeps out.
func (s *State) fitToRun(name string) func(id.Identity) bool {
	return func(who id.Identity) bool { return !s.mutedHeir(name, who) && !(s.listsKeys() && s.Unlisted(who)) }
}

func (s *State) mutedHeir(name string, who id.Identity) bool {
	_, muted := s.Barred(name, ban.Mute, who)
	return muted && s.meta.level >= 3
}

// fitToInherit returns a function that reports whether a room may pass to a member when another one leaves. If no
// member is fit to run it, an unlisted one will do, so that the first member who gets access again runs the room.
func (s *State) fitToInherit(leaving room.Participant) func(id.Identity) bool {
	fit := s.fitToRun(leaving.Place)
	stays := func(who id.Identity) bool { return who != leaving.Who && fit(who) }
	if !s.rooms.Runs(leaving) || s.rooms.HasMember(leaving.Place, stays) {
		return fit
	}
	return func(who id.Identity) bool { return !s.mutedHeir(leaving.Place, who) }
}

// maySpeak reports whether an identity may send a message to a room that it is in, or to a
// conversation, and the refusal if not. In slow mode it records the time of the message.
func (t *tx) maySpeak(who id.Identity, place string) (Answer, bool) {
	var a Answer
	if t.muted(place, who, &a) {
		return a, false
	}
	r, _ := t.rooms.Room(place)
	if r.Slow == 0 || t.Runs(place, who) {
		return Answer{}, true
	}
	seat := room.Participant{Place: place, Who: who}
	if spoke := t.rooms.Spoke(seat); spoke > 0 && t.Now < spoke.Add(r.Slow) {
		return Answer{Code: TooSoon, Refusal: &Refusal{Wait: spoke.Add(r.Slow).Sub(t.Now)}}, false
	}
	t.rooms.Speak(t.Turn, seat)
	return Answer{}, true
}

// roomOperator returns the operator of a room that a command comes from, or a refusal.
// Muted operators are refused too. People outside the room are not told whether it exists.
func (t *tx) roomOperator(s id.Session, token id.Token, name string) (room.Actor, Answer, bool) {
	row, a, ok := t.fenced(s, token)
	switch {
	case !ok:
		return room.Actor{}, a, false
	case t.Runs(name, row.Identity):
		if t.muted(name, row.Identity, &a) { // topics and reasons are visible to others
			return room.Actor{}, a, false
		}
		return t.actor(row), Answer{}, true
	case !t.rooms.In(name, row.Identity):
		return room.Actor{}, refuse(NotInRoom), false
	}
	return room.Actor{}, refuse(NotOperator), false
}

func (t *tx) actor(s lease.Session) room.Actor {
	return room.Actor{Who: s.Identity, Nick: t.lease.Row(s.Nick).Display}
}

// nickOf returns the last name of an identity. It is empty if the identity is not known.
func (t *tx) nickOf(who id.Identity) string {
	p, _ := t.people.Get(who)
	return p.Nick
}

// ensureInRoom puts an identity that is in no room into the lobby.
func (t *tx) ensureInRoom(who id.Identity, nick string) {
	if len(t.rooms.Of(who)) == 0 {
		t.enterRoom(room.Participant{Place: room.Lobby, Who: who}, [2]string{}, nick)
	}
}

// PartDeletes returns how many messages leave the state if an identity leaves a room.
func (s *State) PartDeletes(name string, who id.Identity) int {
	if name == room.Lobby || s.rooms.Size(name) > 1 || !s.rooms.In(name, who) {
		return 0
	}
	return len(s.history.After(name, id.Event{}))
}

// MayAlert returns whether a message of an identity with @here would alert a room now. The code is OK,
// NeedsLevel, NotAllowed if the setting here is off, NotOperator if the room has more members than
// Refusal.Limit, or TooSoon.
func (s *State) MayAlert(name string, who id.Identity) Answer {
	r, _ := s.rooms.Room(name)
	members, wait := s.setting.Get(setting.HereMembers), r.Alerted.Add(s.setting.Span(setting.HereInterval)).Sub(s.Time())
	switch {
	case s.meta.level < 3:
		return Answer{Code: NeedsLevel, Refusal: &Refusal{Limit: 3}}
	case s.setting.Get(setting.Here) == 0:
		return refuse(NotAllowed)
	case int64(s.rooms.Size(name)) > members && !s.Runs(name, who):
		return Answer{Code: NotOperator, Refusal: &Refusal{Limit: members}}
	case r.Alerted > 0 && wait > 0:
		return Answer{Code: TooSoon, Refusal: &Refusal{Wait: wait}}
	}
	return Answer{Code: OK}
}

// alert reports whether a message alerts its room, and records the time if it does.
func (t *tx) alert(c Post, who id.Identity) bool {
	if c.Form&Here == 0 || c.Room == "" || t.MayAlert(c.Room, who).Code != OK {
		return false
	}
	t.rooms.SetAlerted(t.Turn, c.Room)
	if t.meta.level >= 4 {
		t.rooms.SetLastHere(t.Turn, c.Room)
	}
	return true
}

// HereMentions reports whether the @here that alerted a room at an event mentions a member. It does if they were connected
// then. Below level 4 that ends with the connection. From level 4 on it lasts, and once the connection has ended, each
// earlier @here of the room counts too.
func (s *State) HereMentions(name string, who id.Identity, at id.Event) bool {
	if s.meta.level < 4 {
		return s.ConnectedSince(who, at)
	}
	m, _ := s.rooms.Member(room.Participant{Place: name, Who: who})
	return at.Index <= m.LastHere || s.anyConnectedSince(s.lease.AllOf(who), at)
}

// ConnectedSince reports whether an identity has a live session that began before an event and is not
// for a command.
func (s *State) ConnectedSince(who id.Identity, at id.Event) bool {
	return s.anyConnectedSince(s.lease.Of(who), at)
}

func (s *State) anyConnectedSince(sessions []id.Session, at id.Event) bool {
	for _, sid := range sessions {
		if row, _ := s.lease.Session(sid); row.For != lease.ForCommand && row.Began <= at.Index {
			return true
		}
	}
	return false
}
