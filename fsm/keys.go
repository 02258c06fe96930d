package fsm

import (
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/keyring"
	"moniker/fsm/lease"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/fsm/turn"
	"moniker/fsm/wire"
)

// OpenCode creates a one-time code that lets its holder add a key to the session's identity. The code expires after
// keyring.CodeLife, and replaces any pending code of the identity. The state stores only Proof, which is derived from
// the code, and never the code itself.
type OpenCode struct {
	Session id.Session
	Token   id.Token
	Proof   keyring.Proof
}

// Kind implements Command.
func (OpenCode) Kind() Kind { return KindOpenCode }

func (c OpenCode) serializeFields(x *wire.Coder) Command {
	serializeSessionAndToken(x, &c.Session, &c.Token)
	x.Raw(c.Proof[:])
	return c
}

// By returns a copy of c with the issuing session and its fencing token set.
func (c OpenCode) By(s id.Session, token id.Token) Command {
	c.Session, c.Token = s, token
	return c
}

func (c OpenCode) run(t *tx) Answer {
	s, a, ok := t.checkFencingToken(c.Session, c.Token)
	if !ok {
		return a
	}
	if s.Identity.Guest() {
		return refuse(NoKey)
	}
	// otherwise a key that is not allowlisted could add a new key, which would be allowlisted automatically
	if t.hasPerKeyAllowlist() && t.UnlistedKey(s.Print()) {
		return refuse(NotAllowed)
	}
	if _, open := t.keys.Code(c.Proof, t.Now); open {
		return refuse(Exists)
	}
	if a, ok := t.checkKeyLimits(s.Identity, t.keys.Codes()+1); !ok {
		return a
	}
	t.keys.Open(t.Turn, s.Identity, c.Proof, t.meta.level < 2) // from level 2 on, Tick removes expired codes
	return Answer{Code: OK}
}

// checkKeyLimits reports whether an identity may have one more key, and returns the refusal if not. codes is the
// number of pending one-time codes for adding a key. The check reserves space for an extra keyring row, because
// adding a second key also creates a row for the identity's original key.
func (t *tx) checkKeyLimits(who id.Identity, codes int) (Answer, bool) {
	if limit := t.setting.Get(setting.LimitKeys); int64(len(t.keys.OfUser(who))) >= limit {
		return refuseTooMany(limit), false
	}
	if limit := t.setting.Get(setting.LimitAllKeys); int64(t.keys.Len()+codes+1) > limit {
		return refuseTooMany(limit), false
	}
	if t.isUserDataFull() {
		return refuse(Full), false
	}
	return Answer{}, true
}

// AddKey redeems a code from OpenCode, and adds a key to the identity that created the code. The proposing node must
// have authenticated the key. The key's former identity is deleted, which ends its sessions and releases its
// nicknames. The command is refused if the key is banned or was removed from another identity. It is also refused if
// the key belongs to an identity with several keys, to an operator or to a team member.
type AddKey struct {
	Key   id.Fingerprint
	Proof keyring.Proof
}

// Kind implements Command.
func (AddKey) Kind() Kind { return KindAddKey }

func (c AddKey) serializeFields(x *wire.Coder) Command {
	wire.String(x, &c.Key, lease.MaxIdentity)
	x.Raw(c.Proof[:])
	return c
}

func (c AddKey) run(t *tx) Answer {
	if !room.ValidPartner(c.Key.Own()) {
		return refuse(BadName)
	}
	if c.Key.Own().Guest() {
		return refuse(NoKey)
	}
	code, open := t.keys.Code(c.Proof, t.Now)
	if !open {
		return refuse(NoSuchCode)
	}
	if a, ok := t.checkKeyAssignable(code.Who, c.Key); !ok {
		return a
	}
	if a, ok := t.checkKeyLimits(code.Who, t.keys.Codes()); !ok {
		return a
	}
	if own := c.Key.Own(); own != code.Who {
		t.dropIdentity(own)
	}
	at := t.keys.Redeem(t.Turn, code, c.Key)
	t.addNewKeyToAllowlist(code.Who, c.Key, code.Who)
	return okWithEvent(at)
}

// checkKeyAssignable reports whether a key may be added to an identity, and returns the refusal if not.
func (t *tx) checkKeyAssignable(who id.Identity, key id.Fingerprint) (Answer, bool) {
	owner, admitted := t.keys.Who(key)
	if admitted && owner == who {
		return refuse(Exists), false
	}
	_, known := t.keys.Key(key)
	_, operator := t.members.Operator(key.Own())
	_, targetIsOperator := t.members.Operator(who)
	if (known && owner != who) || (!known && operator && !targetIsOperator) {
		return refuse(KeyTaken), false
	}
	if _, onTeam := t.TeamNick(owner); onTeam && owner != who {
		return refuse(OfTeam), false
	}
	if b, banned := t.ApplicableBan("", ban.Out, key.Own()); banned {
		return Answer{Code: Banned, Refusal: &Refusal{Ban: b}}, false
	}
	return Answer{}, true
}

// dropIdentity deletes an identity whose key has been added to another identity. It releases the nicknames and
// removes the records of the deleted identity.
func (t *tx) dropIdentity(who id.Identity) {
	var nick string
	for _, key := range append([]string(nil), t.lease.Owned(who)...) {
		if n := t.lease.Nick(key); n.State != lease.Reserved {
			nick = n.Display
		}
		t.lease.Expel(t.Turn, key, turn.KeyMoved, "")
	}
	t.deleteUserRecords(who, nick)
	t.keys.Forget(t.Turn, who) // cancel the deleted identity's pending code for adding a key, if any
	if _, operator := t.members.Operator(who); operator {
		t.members.DropOperator(t.Turn, who)
	}
}

// resolveUser returns the identity that owns the key with the given fingerprint. A key that was added to a user
// belongs to that user, and any other key is its own identity. resolveUser refuses guests, and keys that were added
// to a user and later removed.
func (t *tx) resolveUser(named id.Identity) (id.Identity, Answer, bool) {
	if named.Guest() {
		return "", refuse(NoKey), false
	}
	owner, admitted := t.keys.Who(named.First())
	if !admitted && owner != named {
		return "", refuse(KeyDenied), false
	}
	return owner, Answer{}, true
}

// RemoveKey removes a key from the session's identity. Sessions that authenticated with the key end, and the key
// cannot log in until the identity adds it again. The last key cannot be removed. Removing the original key does not
// change the identity.
type RemoveKey struct {
	Session id.Session
	Token   id.Token
	Key     id.Fingerprint
}

// Kind implements Command.
func (RemoveKey) Kind() Kind { return KindRemoveKey }

func (c RemoveKey) serializeFields(x *wire.Coder) Command {
	serializeSessionAndToken(x, &c.Session, &c.Token)
	wire.String(x, &c.Key, lease.MaxIdentity)
	return c
}

// By returns a copy of c with the issuing session and its fencing token set.
func (c RemoveKey) By(s id.Session, token id.Token) Command {
	c.Session, c.Token = s, token
	return c
}

func (c RemoveKey) run(t *tx) Answer {
	s, a, ok := t.checkFencingToken(c.Session, c.Token)
	if !ok {
		return a
	}
	return t.revokeKey(s.Identity, c.Key, keyring.Change{Session: c.Session})
}

// revokeKey locks out a key of an identity together with its certificates, even if RetireKey has already removed it.
func (t *tx) revokeKey(who id.Identity, key id.Fingerprint, by keyring.Change) Answer {
	k, _ := t.keys.Key(key)
	if retired := k.Who == who && k.Removed && !k.IsRevoked(); !retired {
		if a, ok := t.checkKeyRemovable(who, key); !ok {
			return a
		}
	}
	return t.removeKey(key, keyring.Revoked, by)
}

// checkKeyRemovable reports whether an identity has the key and another key, and returns the refusal if not.
func (t *tx) checkKeyRemovable(who id.Identity, key id.Fingerprint) (Answer, bool) {
	if owner, admitted := t.keys.Who(key); !admitted || owner != who {
		return refuse(NotThere), false
	}
	if len(t.keys.OfUser(who)) == 1 {
		return refuse(LastKey), false
	}
	return Answer{}, true
}

// removeKey removes a key from its identity. From level 3 it also cancels the identity's pending code for adding a
// key, because the code may have been created with a stolen key.
func (t *tx) removeKey(key id.Fingerprint, cause keyring.Cause, by keyring.Change) Answer {
	k, _ := t.keys.Key(key)
	k.Cause = cause
	if t.meta.level >= 3 {
		t.keys.Close(t.Turn, k.Who)
	}
	at := t.keys.Remove(t.Turn, k, int(t.setting.Get(setting.LimitKeys)), by)
	t.endKeyAccess(k, by.By)
	return okWithEvent(at)
}

// endKeyAccess ends the sessions that authenticated with a key. From level 4 it also removes the key from the
// allowlist, and from level 5 it distrusts the user's push topic.
func (t *tx) endKeyAccess(k keyring.Key, by id.Identity) {
	t.lease.Drop(t.Turn, k.Who, k.Print, t.nickExpiryPeriods())
	if t.hasPerKeyAllowlist() && t.isAllowlisted(k.Print) {
		t.removeFromAllowlist(k.Print, k.Who, by)
	}
	t.distrustPushTopic(k.Who)
}

// AssignKey adds a key to a known identity on behalf of an operator, so that a user who lost their key can log in
// again. It refuses the same keys as AddKey. It is also refused if the key's current identity has a registered
// nickname, because that identity would be deleted.
type AssignKey struct {
	Who id.Identity
	Key id.Fingerprint
	By  id.Identity // the operator; empty if the command came through the node's admin socket
}

// Kind implements Command.
func (AssignKey) Kind() Kind { return KindAssignKey }

func (c AssignKey) serializeFields(x *wire.Coder) Command {
	wire.String(x, &c.Who, lease.MaxIdentity)
	wire.String(x, &c.Key, lease.MaxIdentity)
	wire.String(x, &c.By, lease.MaxIdentity)
	return c
}

func (c AssignKey) run(t *tx) Answer {
	own := c.Key.Own()
	if !room.ValidPartner(own) {
		return refuse(BadName)
	}
	if own.Guest() || c.Who.Guest() {
		return refuse(NoKey)
	}
	if _, known := t.users.Get(c.Who); !known {
		return refuse(NoSuchNick)
	}
	if a, ok := t.checkKeyAssignable(c.Who, c.Key); !ok {
		return a
	}
	if a, ok := t.checkKeyLimits(c.Who, t.keys.Codes()+1); !ok {
		return a
	}
	if own != c.Who {
		for _, name := range t.lease.Owned(own) {
			if n := t.lease.Nick(name); n.Registered {
				return Answer{Code: Taken, Refusal: &Refusal{Conflict: n}}
			}
		}
		t.dropIdentity(own)
	}
	at := t.keys.Add(t.Turn, c.Who, c.Key, keyring.Change{Cause: turn.ByOperator, By: c.By, NoLogin: t.meta.level >= 3})
	t.addNewKeyToAllowlist(c.Who, c.Key, c.By)
	return okWithEvent(at)
}

// RevokeKey removes a key from a user on behalf of an operator. It has the same effect as RemoveKey.
type RevokeKey struct {
	Who id.Identity
	Key id.Fingerprint
	By  id.Identity // the operator; empty if the command came through the node's admin socket
}

// Kind implements Command.
func (RevokeKey) Kind() Kind { return KindRevokeKey }

func (c RevokeKey) serializeFields(x *wire.Coder) Command {
	wire.String(x, &c.Who, lease.MaxIdentity)
	wire.String(x, &c.Key, lease.MaxIdentity)
	wire.String(x, &c.By, lease.MaxIdentity)
	return c
}

func (c RevokeKey) run(t *tx) Answer {
	return t.revokeKey(c.Who, c.Key, keyring.Change{Cause: turn.ByOperator, By: c.By})
}
