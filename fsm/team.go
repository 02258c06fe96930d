package fsm

import (
	"moniker/fsm/id"
	"moniker/fsm/keyring"
	"moniker/fsm/lease"
	"moniker/fsm/turn"
	"moniker/fsm/wire"
)

// The team is the set of users that an operator lists in the team file. Each member has one team nickname, which does
// not expire. Commands that would remove a team nickname from its owner are refused with OfTeam, unless they erase
// the user. Members' keys and access use the ordinary mechanisms in keys.go and allowlist.go.

// TeamNick returns a user's team nickname, and false if the user is not a team member.
func (s *State) TeamNick(who id.Identity) (lease.Nick, bool) {
	for _, key := range s.lease.Owned(who) {
		if n := s.lease.Row(key); n.Team {
			return n.Nick, true
		}
	}
	return lease.Nick{}, false
}

// JoinTeam reserves a nickname for a user and makes it their team nickname. The rules of ReserveNick apply. If the
// user already had a different team nickname, the sessions of the old nickname move to the new nickname, and the old
// nickname is released.
type JoinTeam ReserveNick

// Kind implements Command.
func (JoinTeam) Kind() Kind { return KindJoinTeam }

func (c JoinTeam) serializeFields(x *wire.Coder) Command {
	return JoinTeam(ReserveNick(c).serializeFields(x).(ReserveNick))
}

func (c JoinTeam) run(t *tx) Answer {
	if a, newer := RefuseNewer(c, t.meta.level); newer {
		return a
	}
	a := ReserveNick(c).run(t)
	name := t.lease.Row(c.Nick.Key)
	if a.Code != OK || name.Team {
		return a
	}
	if old, renamed := t.TeamNick(name.Owner); renamed {
		t.renameTeamMember(old.Key, name.Nick, c.By)
	}
	t.lease.SetTeam(t.Turn, c.Nick.Key, true, t.nickExpiryPeriods())
	return a
}

func (t *tx) renameTeamMember(old string, to lease.Nick, by id.Identity) {
	t.lease.SetTeam(t.Turn, old, false, t.nickExpiryPeriods())
	oldStatus := t.lease.Nick(old)
	if oldStatus.State == lease.Held {
		t.lease.Rename(t.Turn, oldStatus, to, t.nickExpiryPeriods(), by)
	} else {
		t.lease.Expel(t.Turn, old, turn.ByOperator, by)
	}
	t.users.RecordOnline(t.Turn, oldStatus.Owner, to.Display)
}

// LeaveTeam atomically removes a user from the team, the allowlist and the list of operators. The user retains their
// keys, rooms and messages. Their nickname stays registered, and expires like any other registered nickname.
type LeaveTeam struct {
	Who id.Identity
	By  id.Identity // the operator; empty if the command came through the node's admin socket
}

// Kind implements Command.
func (LeaveTeam) Kind() Kind { return KindLeaveTeam }

func (c LeaveTeam) serializeFields(x *wire.Coder) Command {
	wire.String(x, &c.Who, lease.MaxIdentity)
	wire.String(x, &c.By, lease.MaxIdentity)
	return c
}

func (c LeaveTeam) run(t *tx) Answer {
	if a, newer := RefuseNewer(c, t.meta.level); newer {
		return a
	}
	name, onTeam := t.TeamNick(c.Who)
	if !onTeam {
		return refuse(NotThere)
	}
	t.lease.SetTeam(t.Turn, name.Key, false, t.nickExpiryPeriods())
	t.keys.Close(t.Turn, c.Who) // cancel the pending code for adding a key, or the holder of an allowlisted key could redeem it and log in as this user
	t.disallowUserKeys(c.Who, c.By)
	RemoveOperator{Identity: c.Who}.run(t) // has no effect if the user is not an operator
	return Answer{Code: OK}
}

// RetireKey removes a key that the team file no longer lists for a user. The rules of RevokeKey apply, but the key can
// still be the key inside a listed authority's certificate. This release does not propose the command.
type RetireKey struct {
	Who      id.Identity
	Key      id.Fingerprint
	Misfiled bool        // the file lists the key under another nickname
	By       id.Identity // the operator; empty if the command came through the node's admin socket
}

// Kind implements Command.
func (RetireKey) Kind() Kind { return KindRetireKey }

func (c RetireKey) serializeFields(x *wire.Coder) Command {
	wire.String(x, &c.Who, lease.MaxIdentity)
	wire.String(x, &c.Key, lease.MaxIdentity)
	x.Bool(&c.Misfiled)
	wire.String(x, &c.By, lease.MaxIdentity)
	return c
}

func (c RetireKey) run(t *tx) Answer {
	if a, newer := RefuseNewer(c, t.meta.level); newer {
		return a
	}
	if a, ok := t.checkKeyRemovable(c.Who, c.Key); !ok {
		return a
	}
	cause := keyring.Retired
	if c.Misfiled {
		cause = keyring.Misfiled
	}
	return t.removeKey(c.Key, cause, keyring.Change{Cause: turn.ByOperator, By: c.By})
}

// DisownKey takes a current or removed key from a user and keeps no record of it, so that it can become another
// user's key. It can take the last key, because two users may have each other's. The first key is refused with
// KeyTaken, because it is the user's identity. The proposer must not disown a key that may be stolen.
type DisownKey RevokeKey

// Kind implements Command.
func (DisownKey) Kind() Kind { return KindDisownKey }

func (c DisownKey) serializeFields(x *wire.Coder) Command {
	return DisownKey(RevokeKey(c).serializeFields(x).(RevokeKey))
}

func (c DisownKey) run(t *tx) Answer {
	if a, newer := RefuseNewer(c, t.meta.level); newer {
		return a
	}
	k, known := t.keys.Key(c.Key)
	switch {
	case c.Key == c.Who.First():
		return refuse(KeyTaken)
	case !known || k.Who != c.Who:
		return refuse(NotThere)
	}
	at := t.keys.Disown(t.Turn, k, keyring.Change{Cause: turn.ByOperator, By: c.By})
	if !k.Removed {
		t.keys.Close(t.Turn, c.Who)
		t.endKeyAccess(k, c.By)
	}
	return okWithEvent(at)
}
