package fsm

import (
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/fsm/turn"
)

// A message can alert a whole room in two ways. An @here mentions the members who are connected, and a call mentions
// every member. Calls of people, calls of bots and @here have separate intervals, so that neither a storm of alerts
// nor an @here can block a person's call. A closed server has no interval between calls, because it would drop the
// second alert of a night. The pusher limits how often each phone rings.
//
// A direct message can be a call too. It alerts only its recipient, so it has no interval and changes no room.

const (
	callLevel       = 6
	directCallLevel = 7
	everyCallLevel  = 8
	callInterval    = id.Minute // between two calls of people in a room
)

// MayAlert checks whether an @here from a user would currently alert a room. The answer's code is OK, NeedsLevel,
// NotAllowed (the "here" setting is off), NotOperator (the room has more than Refusal.Limit members) or TooSoon.
func (s *State) MayAlert(name string, who id.Identity) Answer {
	r, _ := s.rooms.Room(name)
	if s.meta.level < 3 {
		return Answer{Code: NeedsLevel, Refusal: &Refusal{Limit: 3}}
	}
	return s.checkAlert(name, who, r.Alerted, s.setting.Span(setting.HereInterval))
}

// MayCall checks whether a user can currently call a room. It returns the same codes as MayAlert. NotOperator without
// a Refusal means that only the room's operators can call, because the allowlist is off.
func (s *State) MayCall(name string, who id.Identity) Answer {
	r, _ := s.rooms.Room(name)
	_, isBot := s.bots.Get(who)
	switch {
	case s.meta.level < callLevel:
		return Answer{Code: NeedsLevel, Refusal: &Refusal{Limit: callLevel}}
	case s.setting.Get(setting.Allowlist) == 0 && !s.IsRoomOperator(name, who):
		return refuse(NotOperator)
	case s.setting.Get(setting.Allowlist) != 0 && s.meta.level >= everyCallLevel:
		return s.checkAlert(name, who, 0, 0)
	case isBot:
		return s.checkAlert(name, who, r.Called.ByBot, s.setting.Span(setting.HereInterval))
	}
	return s.checkAlert(name, who, r.Called.ByPerson, callInterval)
}

// MayCallUser checks whether a direct message can currently be a call. The answer's code is OK, NeedsLevel, NotAllowed
// (the "here" setting is off) or NotOperator (the allowlist is off, so the caller could be a stranger).
func (s *State) MayCallUser() Answer {
	switch {
	case s.meta.level < directCallLevel:
		return Answer{Code: NeedsLevel, Refusal: &Refusal{Limit: directCallLevel}}
	case s.setting.Get(setting.Here) == 0:
		return refuse(NotAllowed)
	case s.setting.Get(setting.Allowlist) == 0:
		return refuse(NotOperator)
	}
	return Answer{Code: OK}
}

// checkAlert applies the rules that calls and @here share. last is the time of the previous alert, or zero.
func (s *State) checkAlert(name string, who id.Identity, last id.Time, interval id.Duration) Answer {
	members := s.setting.Get(setting.HereMembers)
	wait := last.Add(interval).Sub(s.Time())
	switch {
	case s.setting.Get(setting.Here) == 0:
		return refuse(NotAllowed)
	case s.limitsAlertsBySize() && int64(s.rooms.Size(name)) > members && !s.IsRoomOperator(name, who):
		return Answer{Code: NotOperator, Refusal: &Refusal{Limit: members}}
	case last > 0 && wait > 0:
		return Answer{Code: TooSoon, Refusal: &Refusal{Wait: wait}}
	}
	return Answer{Code: OK}
}

// limitsAlertsBySize reports whether the setting here.members applies. Its default protects a public room from
// strangers. On a closed server it would only keep a team from calling, because leavers stay members of their rooms.
func (s *State) limitsAlertsBySize() bool {
	return s.meta.level < closedLevel || s.setting.Get(setting.Allowlist) == 0 || s.setting.IsSet(setting.HereMembers)
}

// tryAlerts sets Call and Here in the event of a post, as far as the post asks for them and they are allowed.
func (t *tx) tryAlerts(e *turn.Event, c Post) {
	if c.Room == "" {
		e.Call = c.Form&Call != 0 && t.MayCallUser().Code == OK
		return
	}
	e.Call = t.tryCall(c, e.Identity)
	e.Here = e.Call || t.tryAlertForHereMention(c, e.Identity)
}

// tryCall reports whether a post asks for a call of its room that is allowed. If so, it records the time of the call.
func (t *tx) tryCall(c Post, who id.Identity) bool {
	if c.Form&Call == 0 || t.MayCall(c.Room, who).Code != OK {
		return false
	}
	_, isBot := t.bots.Get(who)
	t.rooms.SetCalled(t.Turn, c.Room, isBot)
	return true
}

// tryAlertForHereMention reports whether a post contains an @here that is allowed to alert its room. If so, it
// records the time of the alert.
func (t *tx) tryAlertForHereMention(c Post, who id.Identity) bool {
	if c.Form&Here == 0 || t.MayAlert(c.Room, who).Code != OK {
		return false
	}
	t.rooms.SetAlerted(t.Turn, c.Room)
	if t.meta.level >= 4 {
		t.rooms.SetLastHere(t.Turn, c.Room)
	}
	return true
}

// HereMentions reports whether the @here message at the given event counts as a mention of a room member. The message
// is a mention if the member was connected when the message was posted. Below level 4, the mention lapses when the
// member disconnects. From level 4, the mention outlasts the disconnect, and all older @here messages in the room
// then count as mentions too.
func (s *State) HereMentions(name string, who id.Identity, at id.Event) bool {
	if s.meta.level < 4 {
		return s.ConnectedSince(who, at)
	}
	m, _ := s.rooms.Member(room.Participant{Place: name, Who: who})
	return at.Index <= m.LastHere || s.anyConnectedSince(s.lease.AllSessionsOf(who), at)
}

// ConnectedSince reports whether a user has a live session that began before the given event. Sessions of exec
// commands do not count.
func (s *State) ConnectedSince(who id.Identity, at id.Event) bool {
	return s.anyConnectedSince(s.lease.SessionsOf(who), at)
}

func (s *State) anyConnectedSince(sessions []id.Session, at id.Event) bool {
	for _, sid := range sessions {
		if row, _ := s.lease.Session(sid); row.For != lease.ForCommand && row.Began <= at.Index {
			return true
		}
	}
	return false
}
