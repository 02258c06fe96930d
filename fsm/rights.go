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

// IsRoomOperator reports whether a user is an operator of a room. Cluster operators are operators of every room.
func (s *State) IsRoomOperator(name string, who id.Identity) bool {
	return s.IsRoomOperatorFunc(name)(who)
}

// IsRoomOperatorFunc returns a predicate that reports whether a user is an operator of the room. The predicate is valid
// until the state changes. It is faster than calling IsRoomOperator for many users, because it scans the members for an
// acting operator only once.
func (s *State) IsRoomOperatorFunc(name string) func(id.Identity) bool {
	_, exists := s.rooms.Room(name)
	acting, hasActing := s.actingOperator(name)
	return func(who id.Identity) bool {
		return exists && (s.isClusterOperator(who) || s.rooms.IsOperator(room.Participant{Place: name, Who: who}) || (hasActing && who == acting))
	}
}

// RoomOperators returns the operators of a room in byte order. If the allowlist locks out all of the operators and
// another member acts as operator, RoomOperators returns only the acting operator.
func (s *State) RoomOperators(name string) []id.Identity {
	if acting, ok := s.actingOperator(name); ok {
		return []id.Identity{acting}
	}
	return s.rooms.Operators(name)
}

// actingOperator returns the member who acts as room operator while the allowlist locks out all of the room's
// operators. It selects the longest-standing eligible member, and prefers humans to bots. The selection is not
// stored, so an operator regains the room as soon as they are allowlisted again. A permanent room has no acting
// operator.
func (s *State) actingOperator(name string) (id.Identity, bool) {
	operators := s.rooms.Operators(name)
	hasAccess := func(who id.Identity) bool { return !s.Unlisted(who) }
	r, _ := s.rooms.Room(name)
	if !s.hasPerKeyAllowlist() || r.Permanent() || len(operators) == 0 || slices.ContainsFunc(operators, hasAccess) {
		return "", false
	}
	eligible := s.eligibleOperatorFilter(name)
	eligibleHuman := func(who id.Identity) bool {
		_, isBot := s.bots.Get(who)
		return !isBot && eligible(who)
	}
	if human, found := s.rooms.Longest(name, eligibleHuman); found {
		return human, true
	}
	return s.rooms.Longest(name, eligible)
}

func (s *State) isActingOperator(name string, who id.Identity) bool {
	acting, ok := s.actingOperator(name)
	return ok && acting == who
}

// CanSee reports whether a room is visible to a user. A private room is visible to its members, invited users and
// cluster operators. If the room has no operator, it is also visible to the last operator who left.
func (s *State) CanSee(name string, who id.Identity) bool {
	r, exists := s.rooms.Room(name)
	return exists && (!r.Private || s.rooms.In(name, who) || s.canJoinPrivateRoom(name, who))
}

// canJoinPrivateRoom reports whether an identity may join a private room.
func (s *State) canJoinPrivateRoom(name string, who id.Identity) bool {
	_, invited := s.rooms.Invitation(room.Participant{Place: name, Who: who})
	return invited || s.isClusterOperator(who) || s.wasLastRoomOperator(name, who)
}

// wasLastRoomOperator reports whether a user was the last operator of a room, and the room has had no operator since
// they left.
func (s *State) wasLastRoomOperator(name string, who id.Identity) bool {
	r, _ := s.rooms.Room(name)
	return r.Awaits != "" && r.Awaits == who
}

// ApplicableBan returns the ban or mute that applies to a user in a room. A cluster-wide entry takes precedence over the
// room's entry. If place is empty, only cluster-wide entries are checked. Cluster operators are exempt.
func (s *State) ApplicableBan(place string, kind ban.Kind, who id.Identity) (ban.Ban, bool) {
	if s.isClusterOperator(who) {
		return ban.Ban{}, false
	}
	b, ok := s.bans.Get(ban.Key{Kind: kind, Subject: string(who)})
	if !ok && place != "" {
		b, ok = s.bans.Get(ban.Key{Place: place, Kind: kind, Subject: string(who)})
	}
	return b, ok
}

// HidesStatusTexts reports whether a user's status texts, such as their away message, are hidden from a reader because
// the user is muted in a place. An empty place means the whole cluster. The texts are never hidden from operators or
// from the user themselves.
func (s *State) HidesStatusTexts(place string, who, reader id.Identity) bool {
	_, muted := s.ApplicableBan(place, ban.Mute, who)
	return muted && who != reader && !s.isClusterOperator(reader) && !s.IsRoomOperator(place, reader)
}

// Unregistered reports whether a user is denied login because the cluster requires a registered nickname and they
// have none.
func (s *State) Unregistered(who id.Identity) bool {
	return s.setting.Get(setting.Registered) == 1 && !s.hasRegisteredNick(who) && !s.isClusterOperator(who)
}

// MayLogIn reports whether the bans, the allowlist and the "registered" setting admit a user with at least one key.
func (s *State) MayLogIn(who id.Identity) bool {
	_, banned := s.ApplicableBan("", ban.Out, who)
	return !banned && !s.Unlisted(who) && !s.Unregistered(who)
}

// RegistersNicks reports whether nicknames are registered automatically when they are claimed. It returns false while
// only registered users may log in, because in that mode operators decide who is registered.
func (s *State) RegistersNicks() bool {
	return s.setting.Get(setting.RegistrationAuto) == 1 && s.setting.Get(setting.Registered) == 0
}

// hasRegisteredNick reports whether an identity owns a registered nickname.
func (s *State) hasRegisteredNick(who id.Identity) bool {
	return slices.ContainsFunc(s.lease.Owned(who), func(key string) bool { return s.lease.Nick(key).Registered })
}

// isExcludedAsUnregistered reports whether a room requires a registered nickname and the user has none. Room
// operators are exempt.
func (s *State) isExcludedAsUnregistered(name string, who id.Identity) bool {
	return s.rooms.Registered(name) && !s.hasRegisteredNick(who) && !s.IsRoomOperator(name, who) && !s.wasLastRoomOperator(name, who)
}

// IsOperator reports whether a user is an operator of the cluster.
func (s *State) IsOperator(who id.Identity) bool { return s.isClusterOperator(who) }

func (s *State) isClusterOperator(who id.Identity) bool {
	_, ok := s.members.Operator(who)
	return ok
}

// checkClusterAccess reports whether an identity may log in with the given key, and returns the refusal if not.
func (t *tx) checkClusterAccess(who id.Identity, key id.Fingerprint) (Answer, bool) {
	if b, found := t.ApplicableBan("", ban.Out, who); found {
		return Answer{Code: Banned, Refusal: &Refusal{Ban: b}}, false
	}
	if t.UnlistedKey(key) {
		return refuse(NotAllowed), false
	}
	if t.Unregistered(who) {
		return refuse(Unregistered), false
	}
	return Answer{}, true
}

// checkRoomAccess reports whether an identity may join a room, and returns the refusal if not. The room need not
// exist yet.
func (t *tx) checkRoomAccess(name string, who id.Identity) (Answer, bool) {
	if b, found := t.ApplicableBan(name, ban.Out, who); found {
		return Answer{Code: Banned, Refusal: &Refusal{Ban: b}}, false
	}
	if r, _ := t.rooms.Room(name); r.Private && !t.canJoinPrivateRoom(name, who) {
		return refuse(Uninvited), false
	}
	if t.isExcludedAsUnregistered(name, who) {
		return refuse(Unregistered), false
	}
	return Answer{}, true
}

// CannotPost reports whether a user is prevented from posting in a room or direct conversation. This is the case if the
// user is muted or lacks a required registration, if the room is read-only, or if the recipient does not accept their
// direct messages.
func (s *State) CannotPost(place string, who id.Identity) bool {
	return s.isPostingDenied(place, who, new(Answer))
}

// isPostingDenied reports whether a user is prevented from posting in a place. If so, it stores the refusal in *a.
func (s *State) isPostingDenied(place string, who id.Identity, a *Answer) bool {
	if one, other, direct := room.Partners(place); direct {
		if other == who {
			other = one
		}
		return s.isMutedOrUnregistered("", who, a) || s.isDirectMessageDenied(who, other, a)
	}
	if s.isMutedOrUnregistered(place, who, a) {
		return true
	}
	if r, _ := s.rooms.Room(place); r.ReadOnly && !s.IsRoomOperator(place, who) {
		*a = refuse(ReadOnly)
		return true
	}
	return false
}

// isMutedOrUnregistered reports whether a user is muted in a room or lacks the registration that the room requires.
// If so, it stores the refusal in *a. If place is empty, it checks only for a cluster-wide mute.
func (s *State) isMutedOrUnregistered(place string, who id.Identity, a *Answer) bool {
	b, found := s.ApplicableBan(place, ban.Mute, who)
	switch {
	case found:
		*a = Answer{Code: Muted, Refusal: &Refusal{Ban: b}}
	case s.isExcludedAsUnregistered(place, who):
		*a = refuse(Unregistered)
	default:
		return false
	}
	return true
}

// isDirectMessageDenied reports whether the recipient's preferences reject direct messages and invitations from the
// sender. If so, it stores the refusal in *a. Cluster operators can contact every user.
func (s *State) isDirectMessageDenied(from, to id.Identity, a *Answer) bool {
	policy, set := s.profiles.OfUser(to).Own(profile.Private)
	if !set || policy == profile.Everyone || from == to || s.isClusterOperator(from) ||
		(policy == profile.Registered && s.hasRegisteredNick(from)) || s.hasPrivateContactWith(to, from) {
		return false
	}
	*a = Answer{Code: Unwelcome, Refusal: &Refusal{Reason: policy}}
	return true
}

// hasPrivateContactWith reports whether a user shares a private room with another user or has sent them a direct
// message. A shared public room does not count, because any user can join it. A room that was made private
// later does count. An old direct message stops counting once the state has dropped its record to save memory.
func (s *State) hasPrivateContactWith(who, other id.Identity) bool {
	for _, name := range s.rooms.OfUser(who) {
		if r, _ := s.rooms.Room(name); r.Private && s.rooms.In(name, other) {
			return true
		}
	}
	place := room.Conversation(who, other)
	byUser := func(m history.Message) bool { return m.From == who } // search the history too, because messages sent below level 3 did not set room.Read.Wrote
	return s.rooms.Wrote(room.Participant{Place: place, Who: who}) || slices.ContainsFunc(s.history.After(place, id.Event{}), byUser)
}

// eligibleOperatorFilter returns a predicate that reports whether a member may be left in charge of a room. From
// level 3 it rejects muted members. From level 4 it also rejects members who are locked out by the allowlist.
func (s *State) eligibleOperatorFilter(name string) func(id.Identity) bool {
	return func(who id.Identity) bool {
		return !s.isDisqualifiedByMute(name, who) && !(s.hasPerKeyAllowlist() && s.Unlisted(who))
	}
}

func (s *State) isDisqualifiedByMute(name string, who id.Identity) bool {
	_, muted := s.ApplicableBan(name, ban.Mute, who)
	return muted && s.meta.level >= 3
}

// eligibleSuccessorFilter returns a predicate that reports whether a member may succeed a departing room operator. If
// no remaining member is eligible, the predicate also accepts members who are locked out by the allowlist. The room
// then has an operator as soon as any such member regains access.
func (s *State) eligibleSuccessorFilter(leaving room.Participant) func(id.Identity) bool {
	eligible := s.eligibleOperatorFilter(leaving.Place)
	stays := func(who id.Identity) bool { return who != leaving.Who && eligible(who) }
	if !s.rooms.IsOperator(leaving) || s.rooms.HasMember(leaving.Place, stays) {
		return eligible
	}
	return func(who id.Identity) bool { return !s.isDisqualifiedByMute(leaving.Place, who) }
}

// admitPost reports whether a user may post in a direct conversation or in a room that they have joined, and returns
// the refusal if not. In slow mode it also records the time of the post.
func (t *tx) admitPost(who id.Identity, place string) (Answer, bool) {
	var a Answer
	if t.isPostingDenied(place, who, &a) {
		return a, false
	}
	r, _ := t.rooms.Room(place)
	if r.Slow == 0 || t.IsRoomOperator(place, who) {
		return Answer{}, true
	}
	seat := room.Participant{Place: place, Who: who}
	if lastPost := t.rooms.Spoke(seat); lastPost > 0 && t.Now < lastPost.Add(r.Slow) {
		return Answer{Code: TooSoon, Refusal: &Refusal{Wait: lastPost.Add(r.Slow).Sub(t.Now)}}, false
	}
	t.rooms.Speak(t.Turn, seat)
	return Answer{}, true
}

// authorizeRoomOperator checks that a session belongs to an operator of the room, and returns that operator or a
// refusal. Muted operators are refused. The refusal does not reveal to non-members whether the room exists.
func (t *tx) authorizeRoomOperator(s id.Session, token id.Token, name string) (room.Actor, Answer, bool) {
	row, a, ok := t.checkFencingToken(s, token)
	switch {
	case !ok:
		return room.Actor{}, a, false
	case t.IsRoomOperator(name, row.Identity):
		if t.isPostingDenied(name, row.Identity, &a) { // a muted operator could otherwise publish text in topics and kick reasons
			return room.Actor{}, a, false
		}
		return t.sessionActor(row), Answer{}, true
	case !t.rooms.In(name, row.Identity):
		return room.Actor{}, refuse(NotInRoom), false
	}
	return room.Actor{}, refuse(NotOperator), false
}

func (t *tx) sessionActor(s lease.Session) room.Actor {
	return room.Actor{Who: s.Identity, Nick: t.lease.Row(s.Nick).Display}
}

// lastNick returns the nickname that an identity used most recently, or "" if the identity is unknown.
func (t *tx) lastNick(who id.Identity) string {
	p, _ := t.users.Get(who)
	return p.Nick
}

// ensureInRoom adds a user to the lobby if they are not in any room.
func (t *tx) ensureInRoom(who id.Identity, nick string) {
	if len(t.rooms.OfUser(who)) == 0 {
		t.enterRoom(room.Participant{Place: room.Lobby, Who: who}, [2]string{}, nick)
	}
}

// PartDeletes returns the number of in-memory messages that would be deleted if a user left a room.
func (s *State) PartDeletes(name string, who id.Identity) int {
	if r, _ := s.rooms.Room(name); r.Permanent() || s.rooms.Size(name) > 1 || !s.rooms.In(name, who) {
		return 0
	}
	return len(s.history.After(name, id.Event{}))
}
