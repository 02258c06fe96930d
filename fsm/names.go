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

// autoRegister registers a newly claimed nickname if RegistersNicks is true. It skips exec sessions, because they
// claim whichever nickname is available. A user who already has a registered nickname gets another registration only
// if they stay below limit.names, because a user at that limit could not rename.
//
// A failover claims the nickname again, so it also registers a nickname that its owner had unregistered.
func (t *tx) autoRegister(who id.Identity, key string, p lease.Purpose) {
	if !t.RegistersNicks() || who.Guest() || p == lease.ForCommand {
		return
	}
	var registered int64
	for _, key := range t.lease.Owned(who) {
		if t.lease.Row(key).Registered {
			registered++
		}
	}
	if registered == 0 || registered+1 < t.setting.Get(setting.LimitNames) {
		t.lease.Register(t.Turn, key, true, "")
	}
}

// KeepNick registers or unregisters the session's nickname. When the grace period of a registered nickname ends, the
// nickname stays reserved for its owner instead of becoming free.
type KeepNick struct {
	Session id.Session
	Token   id.Token
	Keep    bool
}

// Kind implements Command.
func (KeepNick) Kind() Kind { return KindKeepNick }

func (c KeepNick) serializeFields(x *wire.Coder) Command {
	serializeSessionAndToken(x, &c.Session, &c.Token)
	x.Bool(&c.Keep)
	return c
}

// By returns a copy of c with the issuing session and its fencing token set.
func (c KeepNick) By(s id.Session, token id.Token) Command {
	c.Session, c.Token = s, token
	return c
}

func (c KeepNick) run(t *tx) Answer {
	s, a, ok := t.checkFencingToken(c.Session, c.Token)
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
	return okWithEvent(at)
}

// ReleaseUnusedNick releases one of the user's nicknames that is reserved or in its grace period. To release a nickname
// that has a live session, use Release.
type ReleaseUnusedNick struct {
	Session id.Session
	Token   id.Token // the fencing token of the session's current nickname
	Key     string
}

// Kind implements Command.
func (ReleaseUnusedNick) Kind() Kind { return KindReleaseUnusedNick }

func (c ReleaseUnusedNick) serializeFields(x *wire.Coder) Command {
	serializeSessionAndToken(x, &c.Session, &c.Token)
	wire.String(x, &c.Key, lease.MaxNick)
	return c
}

// By returns a copy of c with the issuing session and its fencing token set.
func (c ReleaseUnusedNick) By(s id.Session, token id.Token) Command {
	c.Session, c.Token = s, token
	return c
}

func (c ReleaseUnusedNick) run(t *tx) Answer {
	s, a, ok := t.checkFencingToken(c.Session, c.Token)
	if !ok {
		return a
	}
	n := t.lease.Nick(c.Key)
	switch {
	case n.State == lease.Free || n.Owner != s.Identity:
		return refuse(NoSuchNick)
	case n.Team:
		return refuse(OfTeam)
	case n.State == lease.Held:
		return refuse(InUse)
	}
	at, _ := t.lease.Expel(t.Turn, c.Key, turn.Quit, "")
	return okWithEvent(at)
}

// ReserveNick registers a nickname for an identity on behalf of an operator, even if the identity has never logged
// in. It is refused if another identity owns the nickname or a look-alike, or if the identity owns too many
// nicknames.
type ReserveNick struct {
	Nick  lease.Nick
	Owner id.Identity
	By    id.Identity // the operator; empty if the command came through the node's admin socket
}

// Kind implements Command.
func (ReserveNick) Kind() Kind { return KindReserveNick }

func (c ReserveNick) serializeFields(x *wire.Coder) Command {
	c.Nick.Serialize(x)
	wire.String(x, &c.Owner, lease.MaxIdentity)
	wire.String(x, &c.By, lease.MaxIdentity)
	return c
}

func (c ReserveNick) run(t *tx) Answer {
	if !room.ValidPartner(c.Owner) || !c.Nick.Valid() {
		return refuse(BadName)
	}
	owner, a, ok := t.resolveUser(c.Owner)
	if !ok {
		return a
	}
	c.Owner = owner
	if a, ok := t.checkOwnership(c.Owner, c.Nick, ""); !ok {
		return a
	}
	if t.lease.Nick(c.Nick.Key).State != lease.Free { // the identity already owns the nickname
		at, _ := t.lease.Register(t.Turn, c.Nick.Key, true, c.By)
		return okWithEvent(at)
	}
	if a, ok := t.evictForNewUser(c.Owner); !ok {
		return a
	}
	t.users.RecordOnline(t.Turn, c.Owner, c.Nick.Display)
	t.refused.Lift(t.Turn, refused.ID{Key: c.Nick.Key, Who: c.Owner})
	return okWithEvent(t.lease.Reserve(t.Turn, c.Nick, c.Owner, t.nickExpiryPeriods(), c.By))
}

// SetKept registers or unregisters a nickname for its current owner, on behalf of an operator.
type SetKept struct {
	Key  string
	Keep bool
	By   id.Identity // the operator; empty if the command came through the node's admin socket
}

// Kind implements Command.
func (SetKept) Kind() Kind { return KindSetKept }

func (c SetKept) serializeFields(x *wire.Coder) Command {
	wire.String(x, &c.Key, lease.MaxNick)
	x.Bool(&c.Keep)
	wire.String(x, &c.By, lease.MaxIdentity)
	return c
}

func (c SetKept) run(t *tx) Answer {
	if c.Keep && t.lease.Nick(c.Key).Owner.Guest() {
		return refuse(NoKey)
	}
	if !c.Keep && t.lease.Row(c.Key).Team {
		return refuse(OfTeam)
	}
	at, ok := t.lease.Register(t.Turn, c.Key, c.Keep, c.By)
	if !ok {
		return refuse(NoSuchNick)
	}
	return okWithEvent(at)
}

// FreeNick forcibly releases a nickname on behalf of an operator. The nickname's sessions end, and it becomes free
// even if it was registered.
type FreeNick struct {
	Key string
	By  id.Identity // the operator; empty if the command came through the node's admin socket
}

// Kind implements Command.
func (FreeNick) Kind() Kind { return KindFreeNick }

func (c FreeNick) serializeFields(x *wire.Coder) Command {
	wire.String(x, &c.Key, lease.MaxNick)
	wire.String(x, &c.By, lease.MaxIdentity)
	return c
}

func (c FreeNick) run(t *tx) Answer {
	if t.lease.Row(c.Key).Team {
		return refuse(OfTeam)
	}
	at, ok := t.lease.Expel(t.Turn, c.Key, turn.ByOperator, c.By)
	if !ok {
		return refuse(NoSuchNick)
	}
	return okWithEvent(at)
}

// RenameNick moves all sessions of a nickname to another nickname on behalf of an operator. The old nickname is
// released, and from level 2 its user may not claim it again. A registration moves to the new nickname. The command
// is refused if the old nickname has no live session, or if another identity owns the new nickname or a look-alike.
type RenameNick struct {
	Key string
	To  lease.Nick
	By  id.Identity // the operator; empty if the command came through the node's admin socket
}

// Kind implements Command.
func (RenameNick) Kind() Kind { return KindRenameNick }

func (c RenameNick) serializeFields(x *wire.Coder) Command {
	wire.String(x, &c.Key, lease.MaxNick)
	c.To.Serialize(x)
	wire.String(x, &c.By, lease.MaxIdentity)
	return c
}

func (c RenameNick) run(t *tx) Answer {
	old := t.lease.Nick(c.Key)
	switch {
	case !c.To.Valid():
		return refuse(BadName)
	case old.State == lease.Free:
		return refuse(NoSuchNick)
	case old.Team && c.To.Key != c.Key:
		return refuse(OfTeam)
	case old.State != lease.Held:
		return refuse(NotThere)
	}
	if a, ok := t.checkOwnership(old.Owner, c.To, c.Key); !ok {
		return a
	}
	token, at := t.lease.Rename(t.Turn, old, c.To, t.nickExpiryPeriods(), c.By)
	t.refused.Lift(t.Turn, refused.ID{Key: c.To.Key, Who: old.Owner})
	if t.meta.level >= 2 && old.Nick.Key != c.To.Key && !old.Owner.Guest() && t.refused.Len() < refused.Max {
		t.refused.Put(t.Turn, newBlockedNickRow(old.Nick, old.Owner, c.By)) // prevent the user from claiming the old nickname again
	}
	t.users.RecordOnline(t.Turn, old.Owner, c.To.Display)
	return Answer{Code: OK, Event: at, Token: token}
}

// RefuseNick blocks a nickname and its look-alikes for all users, on behalf of an operator. A user who already owns
// the nickname retains it.
type RefuseNick struct {
	Nick lease.Nick
	By   id.Identity // the operator; empty if the command came through the node's admin socket
}

// Kind implements Command.
func (RefuseNick) Kind() Kind { return KindRefuseNick }

func (c RefuseNick) serializeFields(x *wire.Coder) Command {
	c.Nick.Serialize(x)
	wire.String(x, &c.By, lease.MaxIdentity)
	return c
}

func (c RefuseNick) run(t *tx) Answer {
	row := newBlockedNickRow(c.Nick, "", c.By)
	switch {
	case !c.Nick.Valid():
		return refuse(BadName)
	case t.refused.Has(row.ID):
		return Answer{Code: OK}
	case t.refused.Len() >= refused.Max:
		return refuseTooMany(refused.Max)
	}
	return okWithEvent(t.refused.Put(t.Turn, row))
}

// PermitNick unblocks a nickname that was blocked by RefuseNick or RenameNick.
type PermitNick struct {
	Key string
	By  id.Identity // the operator; empty if the command came through the node's admin socket
}

// Kind implements Command.
func (PermitNick) Kind() Kind { return KindPermitNick }

func (c PermitNick) serializeFields(x *wire.Coder) Command {
	wire.String(x, &c.Key, lease.MaxNick)
	wire.String(x, &c.By, lease.MaxIdentity)
	return c
}

func (c PermitNick) run(t *tx) Answer {
	at, ok := t.refused.Drop(t.Turn, c.Key, c.By)
	if !ok {
		return refuse(NotThere)
	}
	return okWithEvent(at)
}

// newBlockedNickRow returns a row that blocks a nickname for one identity, or for all users if the identity is empty.
func newBlockedNickRow(n lease.Nick, who, by id.Identity) refused.Nick {
	return refused.Nick{ID: refused.ID{Key: n.Key, Who: who}, Display: n.Display, Skeletons: n.Skeletons, By: by}
}

// MayReserve checks whether a conflicting owner or a nickname limit would prevent ReserveNick. It returns the
// refusal, or an answer with the code OK.
func (s *State) MayReserve(who id.Identity, n lease.Nick) Answer {
	t := &tx{State: s}
	if a, ok := t.checkOwnership(who, n, ""); !ok {
		return a
	}
	return Answer{Code: OK}
}

// checkNickLimits reports whether an identity may own one more nickname, and returns the refusal if not. The vacated
// argument is the old nickname in a rename, and empty otherwise. From feature level 2 on, nicknames in their grace
// period do not count, because their owner did not choose to keep them.
func (t *tx) checkNickLimits(who id.Identity, vacated string) (Answer, bool) {
	owned := int64(len(t.lease.Owned(who)))
	if t.meta.level >= 2 {
		owned -= int64(len(t.nicksInGracePeriod(who)))
	}
	if vacated != "" {
		owned--
	}
	if limit := t.setting.Get(setting.LimitNames); owned >= limit {
		return refuseTooMany(limit), false
	}
	names, _ := t.lease.Counts()
	if vacated != "" && t.meta.level < 2 {
		names--
	}
	if limit := t.setting.Get(setting.LimitAllNames); int64(names) >= limit {
		return refuseTooMany(limit), false
	}
	return Answer{}, true
}

// nicksInGracePeriod returns an identity's unregistered nicknames that are in their grace period, earliest expiry
// first.
func (t *tx) nicksInGracePeriod(who id.Identity) (all []lease.Status) {
	for _, key := range t.lease.Owned(who) {
		if n := t.lease.Nick(key); n.State == lease.Grace && !n.Registered {
			all = append(all, n)
		}
	}
	slices.SortStableFunc(all, func(a, b lease.Status) int { return cmp.Compare(a.Until, b.Until) })
	return all
}

// expireExcessGracePeriods ends a user's oldest grace periods early, until at most limit.names of their unregistered
// nicknames are in a grace period.
func (t *tx) expireExcessGracePeriods(who id.Identity) {
	if t.meta.level < 2 {
		return
	}
	all := t.nicksInGracePeriod(who)
	for _, n := range all[:max(0, len(all)-int(t.setting.Get(setting.LimitNames)))] {
		t.lease.Expel(t.Turn, n.Nick.Key, turn.GraceOver, "")
	}
}
