package fsm

import (
	"cmp"
	"slices"

	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/refused"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/fsm/turn"
	"moniker/fsm/wire"
)

// autoRegister registers the name that a session has taken, if RegistersNames says so. A command
// registers none, because it takes whichever name it can get. A further name is registered only if
// limit.names then has room for another, so that the user can still change names.
func (t *tx) autoRegister(who id.Identity, key string, p lease.Purpose) {
	if !t.RegistersNames() || who.Guest() || p == lease.ForCommand {
		return
	}
	var has int64
	for _, key := range t.lease.Owned(who) {
		if t.lease.Row(key).Registered {
			has++
		}
	}
	if has == 0 || has+1 < t.setting.Get(setting.LimitNames) {
		t.lease.Register(t.Turn, key, true, "")
	}
}

// KeepName registers the name that a session is on, or ends the registration. A registered
// name is reserved for its owner after its grace, instead of free.
type KeepName struct {
	Session id.Session
	Token   id.Token
	Keep    bool
}

// Kind implements Command.
func (KeepName) Kind() Kind { return KindKeepName }

func (c KeepName) fields(x *wire.Coder) Command {
	speaker(x, &c.Session, &c.Token)
	x.Bool(&c.Keep)
	return c
}

// By returns c with the session that it comes from, and the token of its name.
func (c KeepName) By(s id.Session, token id.Token) Command {
	c.Session, c.Token = s, token
	return c
}

func (c KeepName) run(t *tx) Answer {
	s, a, ok := t.fenced(c.Session, c.Token)
	if !ok {
		return a
	}
	if s.Identity.Guest() {
		return refuse(NoKey)
	}
	if !c.Keep && t.lease.Row(s.Nick).Team {
		return refuse(OfTeam)
	}
	at, _ := t.lease.Register(t.Turn, s.Nick, c.Keep, "")
	return done(at)
}

// GiveUp frees a name of the session's identity that is in grace or reserved. A name with
// a live session is left by Release.
type GiveUp struct {
	Session id.Session
	Token   id.Token // the token of the session's name
	Key     string
}

// Kind implements Command.
func (GiveUp) Kind() Kind { return KindGiveUp }

func (c GiveUp) fields(x *wire.Coder) Command {
	speaker(x, &c.Session, &c.Token)
	wire.String(x, &c.Key, lease.MaxNick)
	return c
}

// By returns c with the session that it comes from, and the token of its name.
func (c GiveUp) By(s id.Session, token id.Token) Command {
	c.Session, c.Token = s, token
	return c
}

func (c GiveUp) run(t *tx) Answer {
	s, a, ok := t.fenced(c.Session, c.Token)
	if !ok {
		return a
	}
	n := t.lease.Name(c.Key)
	switch {
	case n.State == lease.Free || n.Owner != s.Identity:
		return refuse(NoSuchName)
	case n.Team:
		return refuse(OfTeam)
	case n.State == lease.Held:
		return refuse(InUse)
	}
	at, _ := t.lease.Expel(t.Turn, c.Key, turn.Quit, "")
	return done(at)
}

// ReserveName registers a name for an identity on behalf of an operator, even if the
// identity was never here. It is refused if another identity has the name or one that
// looks like it, or if the identity has too many names.
type ReserveName struct {
	Nick  lease.Nick
	Owner id.Identity
	By    id.Identity // empty if it came through the node's socket
}

// Kind implements Command.
func (ReserveName) Kind() Kind { return KindReserveName }

func (c ReserveName) fields(x *wire.Coder) Command {
	c.Nick.Code(x)
	wire.String(x, &c.Owner, lease.MaxIdentity)
	wire.String(x, &c.By, lease.MaxIdentity)
	return c
}

func (c ReserveName) run(t *tx) Answer {
	if !room.Sound(c.Owner) || !c.Nick.Whole() {
		return refuse(BadName)
	}
	owner, a, ok := t.person(c.Owner)
	if !ok {
		return a
	}
	c.Owner = owner
	if a, ok := t.checkOwnership(c.Owner, c.Nick, ""); !ok {
		return a
	}
	if t.lease.Name(c.Nick.Key).State != lease.Free { // the identity has the name
		at, _ := t.lease.Register(t.Turn, c.Nick.Key, true, c.By)
		return done(at)
	}
	if a, ok := t.makeRoomForPerson(c.Owner); !ok {
		return a
	}
	t.people.See(t.Turn, c.Owner, c.Nick.Display)
	t.refused.Lift(t.Turn, refused.ID{Key: c.Nick.Key, Who: c.Owner})
	return done(t.lease.Reserve(t.Turn, c.Nick, c.Owner, t.keep(), c.By))
}

// SetKept registers a name for its owner on behalf of an operator, or ends the
// registration.
type SetKept struct {
	Key  string
	Keep bool
	By   id.Identity // empty if it came through the node's socket
}

// Kind implements Command.
func (SetKept) Kind() Kind { return KindSetKept }

func (c SetKept) fields(x *wire.Coder) Command {
	wire.String(x, &c.Key, lease.MaxNick)
	x.Bool(&c.Keep)
	wire.String(x, &c.By, lease.MaxIdentity)
	return c
}

func (c SetKept) run(t *tx) Answer {
	if c.Keep && t.lease.Name(c.Key).Owner.Guest() {
		return refuse(NoKey)
	}
	if !c.Keep && t.lease.Row(c.Key).Team {
		return refuse(OfTeam)
	}
	at, ok := t.lease.Register(t.Turn, c.Key, c.Keep, c.By)
	if !ok {
		return refuse(NoSuchName)
	}
	return done(at)
}

// FreeName takes a name from its owner on behalf of an operator. Its sessions end, and the
// name is free even if it was registered.
type FreeName struct {
	Key string
	By  id.Identity // empty if it came through the node's socket
}

// Kind implements Command.
func (FreeName) Kind() Kind { return KindFreeName }

func (c FreeName) fields(x *wire.Coder) Command {
	wire.String(x, &c.Key, lease.MaxNick)
	wire.String(x, &c.By, lease.MaxIdentity)
	return c
}

func (c FreeName) run(t *tx) Answer {
	if t.lease.Row(c.Key).Team {
		return refuse(OfTeam)
	}
	at, ok := t.lease.Expel(t.Turn, c.Key, turn.ByOperator, c.By)
	if !ok {
		return refuse(NoSuchName)
	}
	return done(at)
}

// RenameName moves all sessions of a name to another name on behalf of an operator. The
// old name is free, but from level 2 on its user may not take it again. A registration moves to
// the new name. The command is refused if the old name has no live session, or if another
// identity has the new name or one that looks like it.
type RenameName struct {
	Key string
	To  lease.Nick
	By  id.Identity // empty if it came through the node's socket
}

// Kind implements Command.
func (RenameName) Kind() Kind { return KindRenameName }

func (c RenameName) fields(x *wire.Coder) Command {
	wire.String(x, &c.Key, lease.MaxNick)
	c.To.Code(x)
	wire.String(x, &c.By, lease.MaxIdentity)
	return c
}

func (c RenameName) run(t *tx) Answer {
	was := t.lease.Name(c.Key)
	switch {
	case !c.To.Whole():
		return refuse(BadName)
	case was.State == lease.Free:
		return refuse(NoSuchName)
	case was.Team && c.To.Key != c.Key:
		return refuse(OfTeam)
	case was.State != lease.Held:
		return refuse(NotThere)
	}
	if a, ok := t.checkOwnership(was.Owner, c.To, c.Key); !ok {
		return a
	}
	token, at := t.lease.Rename(t.Turn, was, c.To, t.keep(), c.By)
	t.refused.Lift(t.Turn, refused.ID{Key: c.To.Key, Who: was.Owner})
	if t.meta.level >= 2 && was.Nick.Key != c.To.Key && !was.Owner.Guest() && t.refused.Len() < refused.Max {
		t.refused.Put(t.Turn, refusedNameRow(was.Nick, was.Owner, c.By)) // so that the user stays renamed
	}
	t.people.See(t.Turn, was.Owner, c.To.Display)
	return Answer{Code: OK, Event: at, Token: token}
}

// RefuseName refuses a name to everybody on behalf of an operator, with those that look like it. A
// user who has it keeps it.
type RefuseName struct {
	Nick lease.Nick
	By   id.Identity // empty if it came through the node's socket
}

// Kind implements Command.
func (RefuseName) Kind() Kind { return KindRefuseName }

func (c RefuseName) fields(x *wire.Coder) Command {
	c.Nick.Code(x)
	wire.String(x, &c.By, lease.MaxIdentity)
	return c
}

func (c RefuseName) run(t *tx) Answer {
	row := refusedNameRow(c.Nick, "", c.By)
	switch {
	case !c.Nick.Whole():
		return refuse(BadName)
	case t.refused.Has(row.ID):
		return Answer{Code: OK}
	case t.refused.Len() >= refused.Max:
		return tooMany(refused.Max)
	}
	return done(t.refused.Put(t.Turn, row))
}

// PermitName permits a name again that was refused to everybody, or to users who were renamed.
type PermitName struct {
	Key string
	By  id.Identity // empty if it came through the node's socket
}

// Kind implements Command.
func (PermitName) Kind() Kind { return KindPermitName }

func (c PermitName) fields(x *wire.Coder) Command {
	wire.String(x, &c.Key, lease.MaxNick)
	wire.String(x, &c.By, lease.MaxIdentity)
	return c
}

func (c PermitName) run(t *tx) Answer {
	at, ok := t.refused.Drop(t.Turn, c.Key, c.By)
	if !ok {
		return refuse(NotThere)
	}
	return done(at)
}

// refusedNameRow returns the row that refuses a name to an identity, or to everybody if who is empty.
func refusedNameRow(n lease.Nick, who, by id.Identity) refused.Name {
	return refused.Name{ID: refused.ID{Key: n.Key, Who: who}, Display: n.Display, Skeletons: n.Skeletons, By: by}
}

// MayReserve returns the refusal of ReserveName because of a rival or a limit of names, or the code OK.
func (s *State) MayReserve(who id.Identity, n lease.Nick) Answer {
	t := &tx{State: s}
	if a, ok := t.checkOwnership(who, n, ""); !ok {
		return a
	}
	return Answer{Code: OK}
}

// checkNickLimits reports whether an identity may own one more nickname, and returns the refusal if not. vacated is a
// nickname that the identity is about to leave, or "". From feature level 2 on, nicknames in their grace period do not
// count, because their owner did not choose to keep them.
func (t *tx) checkNickLimits(who id.Identity, vacated string) (Answer, bool) {
	owned := int64(len(t.lease.Owned(who)))
	if t.meta.level >= 2 {
		owned -= int64(len(t.inGrace(who)))
	}
	if vacated != "" {
		owned--
	}
	if limit := t.setting.Get(setting.LimitNames); owned >= limit {
		return tooMany(limit), false
	}
	names, _ := t.lease.Counts()
	if vacated != "" && t.meta.level < 2 {
		names--
	}
	if limit := t.setting.Get(setting.LimitAllNames); int64(names) >= limit {
		return tooMany(limit), false
	}
	return Answer{}, true
}

// inGrace returns the names of an identity that are in grace and not registered, those that
// end first in front.
func (t *tx) inGrace(who id.Identity) (all []lease.Status) {
	for _, key := range t.lease.Owned(who) {
		if n := t.lease.Name(key); n.State == lease.Grace && !n.Registered {
			all = append(all, n)
		}
	}
	slices.SortStableFunc(all, func(a, b lease.Status) int { return cmp.Compare(a.Until, b.Until) })
	return all
}

// endOldestGraces frees names of an identity in grace, the oldest first, while there are more
// than it may have names.
func (t *tx) endOldestGraces(who id.Identity) {
	if t.meta.level < 2 {
		return
	}
	all := t.inGrace(who)
	for _, n := range all[:max(0, len(all)-int(t.setting.Get(setting.LimitNames)))] {
		t.lease.Expel(t.Turn, n.Nick.Key, turn.GraceOver, "")
	}
}
