package fsm

import (
	"slices"

	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/room"
	"moniker/fsm/setting"
)

// Runs reports whether an identity is an operator of a room. Operators of the cluster are
// operators of every room.
func (s *State) Runs(name string, who id.Identity) bool {
	_, exists := s.rooms.Room(name)
	return exists && (s.operator(who) || s.rooms.Runs(room.Participant{Place: name, Who: who}))
}

// Sees reports whether an identity may know that a room exists. Private rooms are visible
// to members, invited people and operators of the cluster.
func (s *State) Sees(name string, who id.Identity) bool {
	r, exists := s.rooms.Room(name)
	return exists && (!r.Private || s.rooms.In(name, who) || s.mayJoin(name, who))
}

// mayJoin reports whether an identity may join a private room.
func (s *State) mayJoin(name string, who id.Identity) bool {
	_, invited := s.rooms.Invitation(room.Participant{Place: name, Who: who})
	return invited || s.operator(who)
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

// Unlisted reports whether the allowlist is in force and keeps an identity out.
func (s *State) Unlisted(who id.Identity) bool {
	_, allowed := s.bans.Allowance(who)
	return s.setting.Get(setting.Allowlist) == 1 && !allowed && !s.operator(who)
}

// Unregistered reports whether only registered users may log in, and an identity is none of them.
func (s *State) Unregistered(who id.Identity) bool {
	return s.setting.Get(setting.Registered) == 1 && !s.registered(who) && !s.operator(who)
}

// registered reports whether an identity has a registered name.
func (s *State) registered(who id.Identity) bool {
	return slices.ContainsFunc(s.lease.Owned(who), func(key string) bool { return s.lease.Name(key).Registered })
}

// shutOut reports whether a room is only for registered users, and an identity is none of them.
func (s *State) shutOut(name string, who id.Identity) bool {
	return s.rooms.Registered(name) && !s.registered(who) && !s.Runs(name, who)
}

func (s *State) operator(who id.Identity) bool {
	_, ok := s.members.Operator(who)
	return ok
}

// mayEnterCluster reports whether an identity may log in, and the refusal if not.
func (t *tx) mayEnterCluster(who id.Identity) (Answer, bool) {
	if b, barred := t.Barred("", ban.Out, who); barred {
		return Answer{Code: Barred, Refusal: &Refusal{Ban: b}}, false
	}
	if t.Unlisted(who) {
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

// Muted reports whether an identity may not write in a room or conversation, because it is muted
// or not registered.
func (s *State) Muted(place string, who id.Identity) bool { return s.muted(place, who, new(Answer)) }

// muted is Muted, and sets a to the refusal.
func (s *State) muted(place string, who id.Identity, a *Answer) bool {
	if _, _, private := room.Partners(place); private {
		place = ""
	}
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

// maySpeak reports whether an identity may send a message to a room that it is in, or in
// private if place is empty, and the refusal if not. In slow mode it records the time of
// the message.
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
