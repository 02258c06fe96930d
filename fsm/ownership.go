package fsm

import (
	"cmp"

	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/origin"
	"moniker/fsm/room"
	"moniker/fsm/turn"
	"moniker/fsm/wire"
)

// This file holds the commands for each stage in the life of a nickname:
//
//	claim    Attach at a login, Claim at a rename. checkOwnership refuses a second owner.
//	renew    Renew
//	release  Release at once, Detach after a grace period
//	expiry   Tick
//
// docs/design.md traces each stage through the other layers.

// Attach claims a nickname for a new session. A free nickname is granted with a new fencing token. If the identity
// already owns the nickname, the session is added to it and the token does not change.
//
// The claim is refused if another identity owns the nickname or a look-alike, if the user may not log in, or if a
// limit is reached. At limit.sessions, older sessions of the identity may be evicted instead.
type Attach struct {
	Session  id.Session
	Identity id.Identity
	Nick     lease.Nick
	By       id.Fingerprint // the key that authenticated; empty means the identity's first key
	Address  string         // the network address of the client; requires level 2
	For      Purpose
}

// run checks the nickname claim and grants it if all checks pass. The order of the checks must not change, because
// replaying a stored log entry must produce the same refusal.
func (c Attach) run(t *tx) Answer {
	if refusal, ok := c.checkLogin(t); !ok {
		return refusal
	}
	if refusal, ok := t.checkClaim(c.Identity, c.Nick, ""); !ok {
		return refusal
	}
	if refusal, ok := t.evictForSession(c.Identity, c.For.toLeasePurpose(t.meta.level)); !ok {
		return refusal
	}
	answer := c.grant(t)
	c.recordLogin(t)
	return answer
}

// checkClaim reports whether an identity may claim a nickname, and returns the refusal if not. In a rename, the
// vacated argument is the old nickname, which does not count against the limits.
func (t *tx) checkClaim(who id.Identity, nick lease.Nick, vacated string) (Answer, bool) {
	if t.lease.Nick(nick.Key).Owner != who && !t.isClusterOperator(who) && t.refused.Refuses(nick.Skeletons, who) {
		return refuse(Unwanted), false // an operator has blocked the nickname
	}
	if refusal, ok := t.checkOwnership(who, nick, vacated); !ok {
		return refusal, false
	}
	if t.isTooFullForNewNick(who, nick) {
		return refuse(Full), false
	}
	return Answer{}, true
}

// checkOwnership reports whether an identity may own a nickname, and returns the refusal if not. Claims call it, and
// so do the commands with which an operator reserves or renames a nickname.
func (t *tx) checkOwnership(who id.Identity, nick lease.Nick, vacated string) (Answer, bool) {
	// One owner: this check refuses a second owner of a nickname or of its look-alikes. Every replica applies claims
	// in log order, so all of them let the same claim win.
	if conflict, found := t.lease.Conflict(nick, who); found {
		return Answer{Code: Taken, Refusal: &Refusal{Conflict: conflict}}, false
	}
	if t.lease.Nick(nick.Key).State != lease.Free {
		return Answer{}, true // the identity already owns the nickname
	}
	return t.checkNickLimits(who, vacated)
}

// checkLogin reports whether the Attach is valid and its user may log in, and returns the refusal if not. It repeats
// the proposing node's check of the login key, because the key may have moved to another identity in the meantime.
func (c Attach) checkLogin(t *tx) (Answer, bool) {
	if c.Session.Incarnation != t.from || !room.ValidPartner(c.Identity) || !c.Nick.Valid() {
		return refuse(BadName), false
	}
	if t.hasSession(c.Session) {
		return refuse(Exists), false
	}
	if refusal, ok := t.checkLoginKey(c.By, c.Identity); !ok {
		return refusal, false
	}
	if refusal, ok := t.checkGuestLogin(c.Identity); !ok {
		return refusal, false
	}
	return t.checkClusterAccess(c.Identity, c.loginKey())
}

// loginKey returns the key with which the user has authenticated.
func (c Attach) loginKey() id.Fingerprint { return cmp.Or(c.By, c.Identity.First()) }

// grant creates the session and gives it the nickname. The answer carries the fencing token.
func (c Attach) grant(t *tx) Answer {
	if t.meta.level >= 2 {
		t.lease.Compare(t.Turn, c.Nick)
	}
	purpose := c.For.toLeasePurpose(t.meta.level)
	token, at := t.lease.Attach(t.Turn, lease.Attachment{
		Session: c.Session, Identity: c.Identity, By: c.By, Nick: c.Nick, Command: c.For == ForCommand, For: purpose,
	})
	t.autoRegister(c.Identity, c.Nick.Key, purpose)
	t.expireExcessGracePeriods(c.Identity)
	return Answer{Code: OK, Event: at, Token: token}
}

// recordLogin records the user, key and address of the login, and makes sure that the user is in a room.
func (c Attach) recordLogin(t *tx) {
	if c.For == ForCommand {
		t.users.RecordExec(t.Turn, c.Identity, c.Nick.Display)
	} else {
		t.users.RecordOnline(t.Turn, c.Identity, c.Nick.Display)
	}
	t.keys.Use(t.Turn, c.loginKey())
	if c.Address != "" && t.meta.level >= 2 {
		t.origins.Note(t.Turn, c.Identity, origin.Login{Session: c.Session, Address: c.Address}, t.hasSession)
	}
	t.enterFirstRooms(c.Identity, c.Nick.Display)
}

// Kind implements Command.
func (Attach) Kind() Kind { return KindAttach }

func (c Attach) serializeFields(x *wire.Coder) Command {
	c.Session.Serialize(x)
	wire.String(x, &c.Identity, lease.MaxIdentity)
	c.Nick.Serialize(x)
	wire.String(x, &c.By, lease.MaxIdentity)
	wire.AddedBoth(x, &c.Address, origin.MaxAddress, &c.For)
	return c
}

// Claim claims another nickname for an existing session, as /nick does. A refused claim changes nothing. If the old
// nickname has no other session, its grace period begins. Below feature level 2 it is released at once.
type Claim struct {
	Session id.Session
	Nick    lease.Nick
}

func (c Claim) run(t *tx) Answer {
	s, ok := t.liveSession(c.Session)
	if !ok {
		return refuse(NoSession)
	}
	if !c.Nick.Valid() {
		return refuse(BadName)
	}
	vacated := ""
	if old := t.lease.Nick(s.Nick); len(old.Live) == 1 && !old.Registered && s.Nick != c.Nick.Key {
		vacated = s.Nick
	}
	if refusal, ok := t.checkClaim(s.Identity, c.Nick, vacated); !ok {
		return refusal
	}
	token, at := t.lease.Move(t.Turn, s, c.Nick, t.nickExpiryPeriods(), t.meta.level < 2)
	t.autoRegister(s.Identity, c.Nick.Key, s.For)
	t.expireExcessGracePeriods(s.Identity)
	t.users.RecordOnline(t.Turn, s.Identity, c.Nick.Display)
	return Answer{Code: OK, Event: at, Token: token}
}

// Kind implements Command.
func (Claim) Kind() Kind { return KindClaim }

func (c Claim) serializeFields(x *wire.Coder) Command {
	c.Session.Serialize(x)
	c.Nick.Serialize(x)
	return c
}

// Renew renews the nicknames of all sessions on a node, by extending the node's lease to one TTL from now. A node
// proposes Renew RenewalsPerTTL times per TTL. The command also carries the sessions' read positions, and a node
// proposes extra renewals to deliver those positions.
//
// Renew bypasses the node's stream, so that it never waits for other commands. Counter increases with each renewal,
// so that a delayed duplicate has no effect.
type Renew struct {
	Incarnation id.Incarnation
	Counter     uint64
	Reads       []Position
}

// RenewalsPerTTL is the number of times that a node renews its lease within one TTL. Renewing several times lets the
// lease survive a lost renewal.
const RenewalsPerTTL = 3

func (c Renew) run(t *tx) Answer {
	if !t.lease.Live(c.Incarnation) {
		return refuse(Stale)
	}
	if t.lease.Renew(t.Turn, c.Incarnation, c.Counter, t.leaseTTL()) {
		t.applyReadPositions(c.Incarnation, c.Reads)
	}
	return Answer{Code: OK}
}

// Kind implements Command.
func (Renew) Kind() Kind { return KindRenew }

func (c Renew) serializeFields(x *wire.Coder) Command {
	wire.Fixed64(x, &c.Incarnation)
	wire.Uint(x, &c.Counter)
	serializeReadPositions(x, &c.Reads)
	return c
}

// Release ends a session and releases its nickname without a grace period, as /release does. A nickname that has other
// sessions stays held.
//
// A released nickname is free, or reserved for its owner if it is registered. While State.RegistersNicks is true, a
// release also ends the registration, because the registration was automatic. A team nickname stays reserved.
type Release struct {
	Session id.Session
	Reads   []Position // the final read positions of this session
}

func (c Release) run(t *tx) Answer {
	s, ok := t.liveSession(c.Session)
	if !ok {
		return refuse(NoSession)
	}
	t.applyReadPositions(c.Session.Incarnation, c.Reads)
	if n := t.lease.Nick(s.Nick); t.RegistersNicks() && len(n.Live) == 1 && !n.Team {
		t.lease.Register(t.Turn, s.Nick, false, "")
	}
	return okWithEvent(t.lease.Release(t.Turn, s, t.nickExpiryPeriods(), turn.Quit))
}

// Kind implements Command.
func (Release) Kind() Kind { return KindRelease }

func (c Release) serializeFields(x *wire.Coder) Command {
	c.Session.Serialize(x)
	serializeReadPositions(x, &c.Reads)
	return c
}

// Detach ends a session whose user has quit or lost the connection. If the nickname has no other session, its grace
// period begins, in which only the owner can claim it.
//
// When a connection ends, its node proposes Detach even if the session's Attach was never answered. Detach changes
// nothing if the session does not exist.
type Detach struct {
	Session id.Session
	Reads   []Position
	How     EndReason // why the session ends; values other than LinkLost (SaidBye and Finished) require level 2
}

func (c Detach) run(t *tx) Answer {
	s, ok := t.liveSession(c.Session)
	if !ok {
		return refuse(NoSession)
	}
	t.applyReadPositions(c.Session.Incarnation, c.Reads)
	reason := turn.LinkEnded
	switch c.How {
	case SaidBye:
		reason = turn.Quit
	case Finished:
		reason = turn.ForCommand
	}
	return okWithEvent(t.lease.Detach(t.Turn, s, t.nickExpiryPeriods(), reason))
}

// Kind implements Command.
func (Detach) Kind() Kind { return KindDetach }

func (c Detach) serializeFields(x *wire.Coder) Command {
	c.Session.Serialize(x)
	serializeReadPositions(x, &c.Reads)
	wire.Added(x, &c.How)
	return c
}

// Tick expires node leases, their sessions, grace periods and bans. It compares their deadlines with
// the leader's timestamp on its entry, and nothing expires without a Tick.
// From feature level 2 on, it also removes expired pairing codes and drafts, and rows that exceed a lowered limit.
//
// The leader puts Tick last in a batch, so that renewals in the same batch extend their leases before Tick checks the
// deadlines.
type Tick struct{}

// TickBudget is the maximum number of rows that one Tick cleans up, so that it does not delay other commands.
const TickBudget = 1000

func (Tick) run(t *tx) Answer {
	budget := t.bans.Tick(t.Turn, t.lease.Tick(t.Turn, t.nickExpiryPeriods(), TickBudget))
	if t.meta.level >= 2 {
		t.trimToLimits(t.drafts.Tick(t.Turn, t.keys.Tick(t.Turn, budget)))
	}
	return Answer{Code: OK}
}

// Kind implements Command.
func (Tick) Kind() Kind { return KindTick }

func (c Tick) serializeFields(*wire.Coder) Command { return c }

// Due returns the cluster time at which a Tick has something to do, or false if nothing
// will expire.
func (s *State) Due() (id.Time, bool) {
	due, found := s.lease.Due()
	if deadline, ok := s.bans.Due(); ok && (!found || deadline < due) {
		due, found = deadline, true
	}
	if s.meta.level < 2 {
		return due, found
	}
	if s.isOverLimits() {
		return 0, true
	}
	if deadline, ok := s.keys.Due(); ok && (!found || deadline < due) {
		due, found = deadline, true
	}
	if deadline, ok := s.drafts.Due(); ok && (!found || deadline < due) {
		due, found = deadline, true
	}
	return due, found
}
