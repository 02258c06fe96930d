package fsm

import (
	"unicode/utf8"

	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/presence"
	"moniker/fsm/profile"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/fsm/turn"
	"moniker/fsm/wire"
)

// SetOwn sets one of the user's preferences, for all their terminals. An empty value restores the default. The
// proposer must check that the text is printable, and that a time zone value names an existing zone. The "push"
// preference needs SetPush.
type SetOwn struct {
	Session id.Session
	Token   id.Token
	Name    profile.Name
	Value   string
}

// Kind implements Command.
func (SetOwn) Kind() Kind { return KindSetOwn }

func (c SetOwn) serializeFields(x *wire.Coder) Command {
	serializeSessionAndToken(x, &c.Session, &c.Token)
	wire.String(x, &c.Name, maxShortString)
	wire.String(x, &c.Value, profile.MaxValue)
	return c
}

// By returns a copy of c with the issuing session and its fencing token set.
func (c SetOwn) By(s id.Session, token id.Token) Command {
	c.Session, c.Token = s, token
	return c
}

func (c SetOwn) run(t *tx) Answer {
	s, a, ok := t.checkFencingToken(c.Session, c.Token)
	if !ok {
		return a
	}
	d, known := profile.Define(c.Name)
	switch {
	case !known || d.Level > t.meta.level || c.Name == profile.Push:
		return Answer{Code: BadValue, Refusal: &Refusal{Reason: "nothing of this name can be set"}}
	case !d.Fits(c.Value):
		return Answer{Code: TooLong, Refusal: &Refusal{Limit: d.Max}}
	case !d.Allows(c.Value):
		return Answer{Code: BadValue, Refusal: &Refusal{Reason: string(c.Name) + " cannot be this"}}
	case c.Value != "" && t.isUserDataFull():
		return refuse(Full)
	}
	if !t.profiles.Set(t.Turn, s.Identity, profile.Value{Name: c.Name, Text: c.Value}) {
		return Answer{Code: OK}
	}
	return okWithEvent(t.Emit(turn.Event{
		Kind: turn.ProfileChanged, Identity: s.Identity, Session: s.ID, Token: c.Token, Key: string(c.Name), Text: c.Value,
	}))
}

// SetIgnored adds an identity to the user's ignore list, or removes it. The ignored user can still post. Their
// messages are filtered out when they are read.
type SetIgnored struct {
	Session id.Session
	Token   id.Token
	Who     id.Identity
	On      bool
}

// Kind implements Command.
func (SetIgnored) Kind() Kind { return KindSetIgnored }

func (c SetIgnored) serializeFields(x *wire.Coder) Command {
	serializeSessionAndToken(x, &c.Session, &c.Token)
	wire.String(x, &c.Who, lease.MaxIdentity)
	x.Bool(&c.On)
	return c
}

// By returns a copy of c with the issuing session and its fencing token set.
func (c SetIgnored) By(s id.Session, token id.Token) Command {
	c.Session, c.Token = s, token
	return c
}

func (c SetIgnored) run(t *tx) Answer {
	s, a, ok := t.checkFencingToken(c.Session, c.Token)
	if !ok {
		return a
	}
	if !room.ValidPartner(c.Who) || c.Who == s.Identity {
		return refuse(BadName)
	}
	if _, known := t.users.Get(c.Who); c.Who.Guest() && !known {
		return refuse(NoSuchNick)
	}
	mine := t.profiles.OfUser(s.Identity)
	if limit := t.setting.Get(setting.LimitIgnored); c.On && !mine.Ignoring(c.Who) && int64(len(mine.Ignores)) >= limit {
		return refuseTooMany(limit)
	}
	if c.On && t.isUserDataFull() {
		return refuse(Full)
	}
	if !t.profiles.Ignore(t.Turn, s.Identity, c.Who, c.On) {
		return Answer{Code: OK}
	}
	return okWithEvent(t.Emit(turn.Event{Kind: turn.IgnoresChanged, Identity: s.Identity, Session: s.ID, Token: c.Token, To: c.Who}))
}

// SetAway sets or clears the user's away status. The status is also cleared once the user has no nickname that is
// held or in its grace period.
type SetAway struct {
	Session id.Session
	Token   id.Token
	Away    bool
	Text    string // the reason; may be empty
}

// Kind implements Command.
func (SetAway) Kind() Kind { return KindSetAway }

func (c SetAway) serializeFields(x *wire.Coder) Command {
	serializeSessionAndToken(x, &c.Session, &c.Token)
	x.Bool(&c.Away)
	wire.String(x, &c.Text, presence.MaxBytes)
	return c
}

// By returns a copy of c with the issuing session and its fencing token set.
func (c SetAway) By(s id.Session, token id.Token) Command {
	c.Session, c.Token = s, token
	return c
}

func (c SetAway) run(t *tx) Answer {
	s, a, ok := t.checkFencingToken(c.Session, c.Token)
	if !ok {
		return a
	}
	if utf8.RuneCountInString(c.Text) > presence.MaxText {
		return Answer{Code: TooLong, Refusal: &Refusal{Limit: presence.MaxText}}
	}
	if c.Text != "" && t.isUserDataFull() {
		return refuse(Full)
	}
	if !c.Away && !t.presence.ClearAway(t.Turn, s.Identity) {
		return Answer{Code: OK}
	}
	if c.Away {
		t.presence.SetAway(t.Turn, s.Identity, c.Text)
	}
	return okWithEvent(t.Emit(turn.Event{Kind: turn.PresenceChanged, Identity: s.Identity, Session: s.ID, Token: c.Token, Text: c.Text}))
}

// SetIdle marks a session as idle after a period without input, or as active again. Nodes propose it only when the
// status changes. It needs no fencing token, because it affects the session and not its nickname.
type SetIdle struct {
	Session id.Session
	Idle    bool
	For     id.Duration // the time without input, by the node's clock
}

// Kind implements Command.
func (SetIdle) Kind() Kind { return KindSetIdle }

func (c SetIdle) serializeFields(x *wire.Coder) Command {
	c.Session.Serialize(x)
	x.Bool(&c.Idle)
	wire.Int(x, &c.For)
	return c
}

// By returns a copy of c with the issuing session set. It ignores the fencing token.
func (c SetIdle) By(s id.Session, _ id.Token) Command {
	c.Session = s
	return c
}

func (c SetIdle) run(t *tx) Answer {
	s, ok := t.liveSession(c.Session)
	if !ok {
		return refuse(NoSession)
	}
	changed := (c.Idle && t.presence.SetIdle(t.Turn, s.ID, c.For)) || (!c.Idle && t.presence.ClearIdle(t.Turn, s.ID))
	if !changed {
		return Answer{Code: OK}
	}
	return okWithEvent(t.emitPresence(s.Identity, s.ID))
}

// emitPresence emits the event for a change of a session's idle status.
func (t *tx) emitPresence(who id.Identity, s id.Session) id.Event {
	return t.Emit(turn.Event{Kind: turn.PresenceChanged, Identity: who, Session: s})
}

// Away describes when and why a user went away.
type Away struct {
	presence.Since
	Marked bool   // true if the user set the status with SetAway; false if their sessions are idle
	Text   string // the reason that the user gave
}

// Away reports whether a user is away, either because they set the away status or because all their live sessions are
// idle. Sessions of exec commands are ignored. A user who has only exec sessions, or no live session, is offline
// rather than away.
func (s *State) Away(who id.Identity) (Away, bool) {
	live := s.lease.Connections(s.lease.SessionsOf(who))
	if len(live) == 0 {
		return Away{}, false
	}
	if m, ok := s.presence.Mark(who); ok {
		return Away{m.Since, true, m.Text}, true
	}
	var last presence.Since // when the most recently active session became idle
	for _, sid := range live {
		i, idle := s.presence.Idle(sid)
		if !idle {
			return Away{}, false
		}
		if last.Index == 0 || i.At > last.At {
			last = i.Since
		}
	}
	return Away{Since: last}, true
}

// hasActiveNick reports whether an identity owns a nickname that is held or in its grace period.
func (t *tx) hasActiveNick(who id.Identity) bool {
	for _, key := range t.lease.Owned(who) {
		if st := t.lease.Nick(key).State; st == lease.Held || st == lease.Grace {
			return true
		}
	}
	return false
}
