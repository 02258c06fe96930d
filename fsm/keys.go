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

// OpenCode lets the holder of a code add one key to the session's identity within
// keyring.CodeLife. It replaces a code that is open. The state never holds the code, only
// Proof, which is derived from it.
type OpenCode struct {
	Session id.Session
	Token   id.Token
	Proof   keyring.Proof
}

// Kind implements Command.
func (OpenCode) Kind() Kind { return KindOpenCode }

func (c OpenCode) fields(x *wire.Coder) Command {
	speaker(x, &c.Session, &c.Token)
	x.Raw(c.Proof[:])
	return c
}

// By returns c with the session that it comes from, and the token of its name.
func (c OpenCode) By(s id.Session, token id.Token) Command {
	c.Session, c.Token = s, token
	return c
}

func (c OpenCode) run(t *tx) Answer {
	s, a, ok := t.fenced(c.Session, c.Token)
	if !ok {
		return a
	}
	if s.Identity.Guest() {
		return refuse(NoKey)
	}
	if t.listsKeys() && t.UnlistedKey(s.Print()) { // it could get a new key listed
		return refuse(NotAllowed)
	}
	if _, open := t.keys.Code(c.Proof, t.Now); open {
		return refuse(Exists)
	}
	if a, ok := t.roomForKey(s.Identity, t.keys.Codes()+1); !ok {
		return a
	}
	t.keys.Open(t.Turn, s.Identity, c.Proof, t.meta.level < 2) // from level 2 on, Tick removes expired codes
	return Answer{Code: OK}
}

// roomForKey reports whether an identity may have one more key, and the refusal if not.
// codes is the number of open codes. The first added key takes two rows, because the
// identity's first key gets one then.
func (t *tx) roomForKey(who id.Identity, codes int) (Answer, bool) {
	if limit := t.setting.Get(setting.LimitKeys); int64(len(t.keys.Of(who))) >= limit {
		return tooMany(limit), false
	}
	if limit := t.setting.Get(setting.LimitAllKeys); int64(t.keys.Len()+codes+1) > limit {
		return tooMany(limit), false
	}
	if t.full() {
		return refuse(Full), false
	}
	return Answer{}, true
}

// AddKey adds a key to the identity that opened the code. The key has authenticated on the
// node that proposes this. The identity that the key had by itself is dissolved: its
// sessions end and its names are free. The command is refused if the key was removed from
// another identity, belongs to one with several keys, belongs to an operator or a user of the team, or is
// banned.
type AddKey struct {
	Key   id.Fingerprint
	Proof keyring.Proof
}

// Kind implements Command.
func (AddKey) Kind() Kind { return KindAddKey }

func (c AddKey) fields(x *wire.Coder) Command {
	wire.String(x, &c.Key, lease.MaxIdentity)
	x.Raw(c.Proof[:])
	return c
}

func (c AddKey) run(t *tx) Answer {
	if !room.Sound(c.Key.Own()) {
		return refuse(BadName)
	}
	if c.Key.Own().Guest() {
		return refuse(NoKey)
	}
	code, open := t.keys.Code(c.Proof, t.Now)
	if !open {
		return refuse(NoSuchCode)
	}
	if a, ok := t.mayHaveKey(code.Who, c.Key); !ok {
		return a
	}
	if a, ok := t.roomForKey(code.Who, t.keys.Codes()); !ok {
		return a
	}
	if own := c.Key.Own(); own != code.Who {
		t.dropIdentity(own)
	}
	at := t.keys.Redeem(t.Turn, code, c.Key)
	t.listAddedKey(code.Who, c.Key, code.Who)
	return done(at)
}

// mayHaveKey reports whether a key may be added to an identity, and the refusal if not.
func (t *tx) mayHaveKey(who id.Identity, key id.Fingerprint) (Answer, bool) {
	is, admitted := t.keys.Who(key)
	if admitted && is == who {
		return refuse(Exists), false
	}
	_, known := t.keys.Key(key)
	_, operator := t.members.Operator(key.Own())
	_, already := t.members.Operator(who)
	if (known && is != who) || (!known && operator && !already) {
		return refuse(KeyTaken), false
	}
	if _, ofTeam := t.TeamName(is); ofTeam && is != who {
		return refuse(OfTeam), false
	}
	if b, barred := t.Barred("", ban.Out, key.Own()); barred {
		return Answer{Code: Barred, Refusal: &Refusal{Ban: b}}, false
	}
	return Answer{}, true
}

// dropIdentity removes everything that an identity has, because its key belongs to another
// now.
func (t *tx) dropIdentity(who id.Identity) {
	var nick string
	for _, key := range append([]string(nil), t.lease.Owned(who)...) {
		if n := t.lease.Name(key); n.State != lease.Reserved {
			nick = n.Display
		}
		t.lease.Expel(t.Turn, key, turn.KeyMoved, "")
	}
	t.forget(who, nick)
	t.keys.Forget(t.Turn, who) // it may have an open code
	if _, operator := t.members.Operator(who); operator {
		t.members.DropOperator(t.Turn, who)
	}
}

// person returns the identity that an operator means by a fingerprint: the one that is
// made from the key, or the one that the key was added to.
func (t *tx) person(named id.Identity) (id.Identity, Answer, bool) {
	if named.Guest() {
		return "", refuse(NoKey), false
	}
	is, admitted := t.keys.Who(named.First())
	if !admitted && is != named {
		return "", refuse(KeyDenied), false
	}
	return is, Answer{}, true
}

// RemoveKey removes a key from the identity of a session. Sessions that came by the key
// end, and it is refused until the identity adds it again. The identity needs another key.
// It stays the same if it loses its first one.
type RemoveKey struct {
	Session id.Session
	Token   id.Token
	Key     id.Fingerprint
}

// Kind implements Command.
func (RemoveKey) Kind() Kind { return KindRemoveKey }

func (c RemoveKey) fields(x *wire.Coder) Command {
	speaker(x, &c.Session, &c.Token)
	wire.String(x, &c.Key, lease.MaxIdentity)
	return c
}

// By returns c with the session that it comes from, and the token of its name.
func (c RemoveKey) By(s id.Session, token id.Token) Command {
	c.Session, c.Token = s, token
	return c
}

func (c RemoveKey) run(t *tx) Answer {
	s, a, ok := t.fenced(c.Session, c.Token)
	if !ok {
		return a
	}
	return t.removeKey(s.Identity, c.Key, keyring.Change{Session: c.Session})
}

// removeKey removes a key from an identity, and ends the sessions that came by it. It is refused
// if the identity does not have the key, or has no other. From level 3 on it also closes the
// identity's code, because a thief of the key may have opened that. From level 4 on it takes the key off the allowlist.
func (t *tx) removeKey(who id.Identity, key id.Fingerprint, by keyring.Change) Answer {
	if is, admitted := t.keys.Who(key); !admitted || is != who {
		return refuse(NotThere)
	}
	if len(t.keys.Of(who)) == 1 {
		return refuse(LastKey)
	}
	if t.meta.level >= 3 {
		t.keys.Close(t.Turn, who)
	}
	k, _ := t.keys.Key(key)
	at := t.keys.Remove(t.Turn, k, int(t.setting.Get(setting.LimitKeys)), by)
	t.lease.Drop(t.Turn, who, key, t.keep())
	if t.listsKeys() && t.isListed(key) {
		t.unlist(key, who, by.By)
	}
	return done(at)
}

// AssignKey adds a key to a known identity on behalf of an operator, for a person who has lost
// theirs. It is refused for the same keys as AddKey. It is also refused if the identity that
// the key has by itself has registered a name, because that identity is dissolved.
type AssignKey struct {
	Who id.Identity
	Key id.Fingerprint
	By  id.Identity // empty if it came through a node's socket
}

// Kind implements Command.
func (AssignKey) Kind() Kind { return KindAssignKey }

func (c AssignKey) fields(x *wire.Coder) Command {
	wire.String(x, &c.Who, lease.MaxIdentity)
	wire.String(x, &c.Key, lease.MaxIdentity)
	wire.String(x, &c.By, lease.MaxIdentity)
	return c
}

func (c AssignKey) run(t *tx) Answer {
	own := c.Key.Own()
	if !room.Sound(own) {
		return refuse(BadName)
	}
	if own.Guest() || c.Who.Guest() {
		return refuse(NoKey)
	}
	if _, known := t.people.Get(c.Who); !known {
		return refuse(NoSuchName)
	}
	if a, ok := t.mayHaveKey(c.Who, c.Key); !ok {
		return a
	}
	if a, ok := t.roomForKey(c.Who, t.keys.Codes()+1); !ok {
		return a
	}
	if own != c.Who {
		for _, name := range t.lease.Owned(own) {
			if n := t.lease.Name(name); n.Registered {
				return Answer{Code: Taken, Refusal: &Refusal{Rival: n}}
			}
		}
		t.dropIdentity(own)
	}
	at := t.keys.Add(t.Turn, c.Who, c.Key, keyring.Change{Why: turn.ByOperator, By: c.By, NoLogin: t.meta.level >= 3})
	t.listAddedKey(c.Who, c.Key, c.By)
	return done(at)
}

// RevokeKey is RemoveKey on behalf of an operator.
type RevokeKey struct {
	Who id.Identity
	Key id.Fingerprint
	By  id.Identity // empty if it came through a node's socket
}

// Kind implements Command.
func (RevokeKey) Kind() Kind { return KindRevokeKey }

func (c RevokeKey) fields(x *wire.Coder) Command {
	wire.String(x, &c.Who, lease.MaxIdentity)
	wire.String(x, &c.Key, lease.MaxIdentity)
	wire.String(x, &c.By, lease.MaxIdentity)
	return c
}

func (c RevokeKey) run(t *tx) Answer {
	return t.removeKey(c.Who, c.Key, keyring.Change{Why: turn.ByOperator, By: c.By})
}
