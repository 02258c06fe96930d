package fsm

import (
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/presence"
	"moniker/fsm/profile"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/fsm/turn"
	"moniker/fsm/wire"
	"unicode/utf8"
)

// SetOwn sets a preference of the session's identity, for all its terminals. An empty
// value restores the default. The proposer has checked that the text can be shown and that
// a time zone exists.
type SetOwn struct {
	Session id.Session
	Token   id.Token
	Name    profile.Name
	Value   string
}

// Kind implements Command.
func (SetOwn) Kind() Kind { return KindSetOwn }

func (c SetOwn) fields(x *wire.Coder) Command {
	speaker(x, &c.Session, &c.Token)
	wire.String(x, &c.Name, maxShort)
	wire.String(x, &c.Value, profile.MaxValue)
	return c
}

// By returns c with the session that it comes from, and the token of its name.
func (c SetOwn) By(s id.Session, token id.Token) Command {
	c.Session, c.Token = s, token
	return c
}

func (c SetOwn) run(t *tx) Answer {
	s, a, ok := t.fenced(c.Session, c.Token)
	if !ok {
		return a
	}
	d, known := profile.Define(c.Name)
	switch {
	case !known || d.Level > t.meta.level:
		return Answer{Code: BadValue, Refusal: &Refusal{Why: "nothing of this name can be set"}}
	case !d.Fits(c.Value):
		return Answer{Code: TooLong, Refusal: &Refusal{Limit: d.Most}}
	case !d.Allows(c.Value):
		return Answer{Code: BadValue, Refusal: &Refusal{Why: string(c.Name) + " cannot be this"}}
	case c.Value != "" && t.full():
		return refuse(Full)
	}
	if !t.profiles.Set(t.Turn, s.Identity, profile.Value{Name: c.Name, Text: c.Value}) {
		return Answer{Code: OK}
	}
	return done(t.Emit(turn.Event{
		Kind: turn.ProfileChanged, Identity: s.Identity, Session: s.ID, Token: c.Token, Key: string(c.Name), Text: c.Value,
	}))
}

// SetIgnored adds an identity to the ignore list of the session's identity, or removes it.
// It does not restrict the ignored identity. Readers leave out its messages.
type SetIgnored struct {
	Session id.Session
	Token   id.Token
	Who     id.Identity
	On      bool
}

// Kind implements Command.
func (SetIgnored) Kind() Kind { return KindSetIgnored }

func (c SetIgnored) fields(x *wire.Coder) Command {
	speaker(x, &c.Session, &c.Token)
	wire.String(x, &c.Who, lease.MaxIdentity)
	x.Bool(&c.On)
	return c
}

// By returns c with the session that it comes from, and the token of its name.
func (c SetIgnored) By(s id.Session, token id.Token) Command {
	c.Session, c.Token = s, token
	return c
}

func (c SetIgnored) run(t *tx) Answer {
	s, a, ok := t.fenced(c.Session, c.Token)
	if !ok {
		return a
	}
	if !room.Sound(c.Who) || c.Who == s.Identity {
		return refuse(BadName)
	}
	if _, here := t.people.Get(c.Who); c.Who.Guest() && !here {
		return refuse(NoSuchName)
	}
	mine := t.profiles.Of(s.Identity)
	if limit := t.setting.Get(setting.LimitIgnored); c.On && !mine.Ignoring(c.Who) && int64(len(mine.Ignores)) >= limit {
		return tooMany(limit)
	}
	if c.On && t.full() {
		return refuse(Full)
	}
	if !t.profiles.Ignore(t.Turn, s.Identity, c.Who, c.On) {
		return Answer{Code: OK}
	}
	return done(t.Emit(turn.Event{Kind: turn.IgnoresChanged, Identity: s.Identity, Session: s.ID, Token: c.Token, To: c.Who}))
}

// SetAway marks the session's identity as away, or as back. The mark ends when the last
// name of the identity that is held or in grace is gone.
type SetAway struct {
	Session id.Session
	Token   id.Token
	Away    bool
	Text    string // the reason; may be empty
}

// Kind implements Command.
func (SetAway) Kind() Kind { return KindSetAway }

func (c SetAway) fields(x *wire.Coder) Command {
	speaker(x, &c.Session, &c.Token)
	x.Bool(&c.Away)
	wire.String(x, &c.Text, presence.MaxBytes)
	return c
}

// By returns c with the session that it comes from, and the token of its name.
func (c SetAway) By(s id.Session, token id.Token) Command {
	c.Session, c.Token = s, token
	return c
}

func (c SetAway) run(t *tx) Answer {
	s, a, ok := t.fenced(c.Session, c.Token)
	if !ok {
		return a
	}
	if utf8.RuneCountInString(c.Text) > presence.MaxText {
		return Answer{Code: TooLong, Refusal: &Refusal{Limit: presence.MaxText}}
	}
	if c.Text != "" && t.full() {
		return refuse(Full)
	}
	if !c.Away && !t.presence.ClearAway(t.Turn, s.Identity) {
		return Answer{Code: OK}
	}
	if c.Away {
		t.presence.SetAway(t.Turn, s.Identity, c.Text)
	}
	return done(t.Emit(turn.Event{Kind: turn.PresenceChanged, Identity: s.Identity, Session: s.ID, Token: c.Token, Text: c.Text}))
}

// SetIdle reports that nothing was typed at a session for a while, or that its user is
// back. Nodes propose it only when this changes. It needs no token, because it concerns
// the session and not its name.
type SetIdle struct {
	Session id.Session
	Idle    bool
	For     id.Duration // the time without input, by the node's clock
}

// Kind implements Command.
func (SetIdle) Kind() Kind { return KindSetIdle }

func (c SetIdle) fields(x *wire.Coder) Command {
	c.Session.Code(x)
	x.Bool(&c.Idle)
	wire.Int(x, &c.For)
	return c
}

// By returns c with the session that it comes from, and the token of its name.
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
	return done(t.emitPresence(s.Identity, s.ID))
}

// emitPresence reports that a session's idle mark has changed.
func (t *tx) emitPresence(who id.Identity, s id.Session) id.Event {
	return t.Emit(turn.Event{Kind: turn.PresenceChanged, Identity: who, Session: s})
}

// Away says since when and why an identity is away.
type Away struct {
	presence.Since
	Marked bool   // set by SetAway, not by idle sessions
	Text   string // the reason
}

// Away reports whether an identity is away: it is marked as away, or all its live sessions
// are idle. Commands do not count, and an identity without another live session is offline, not away.
func (s *State) Away(who id.Identity) (Away, bool) {
	live := s.lease.Connections(s.lease.Of(who))
	if len(live) == 0 {
		return Away{}, false
	}
	if m, ok := s.presence.Mark(who); ok {
		return Away{m.Since, true, m.Text}, true
	}
	var last presence.Since // of the session with the latest input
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

// hasName reports whether an identity has a name that is held or in grace.
func (t *tx) hasName(who id.Identity) bool {
	for _, key := range t.lease.Owned(who) {
		if st := t.lease.Name(key).State; st == lease.Held || st == lease.Grace {
			return true
		}
	}
	return false
}
