package fsm

import (
	"cmp"
	"fmt"
	"slices"

	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/fsm/wire"
)

// KeyListLevel is the feature level from which on an entry of the allowlist admits one key. Below it, an
// entry admits a user with all their keys. The readers in this file answer for every level.
const KeyListLevel = 4

func (s *State) listsKeys() bool { return s.meta.level >= KeyListLevel }

// Listing returns the entry of the allowlist that admits a key, and false if none does.
func (s *State) Listing(key id.Fingerprint) (ban.Allowance, bool) {
	if s.listsKeys() {
		return s.bans.Allowance(key.Own())
	}
	who, valid := s.keys.Who(key)
	a, listed := s.bans.Allowance(who)
	return a, listed && valid
}

// ListedKeys returns an entry for each key that the allowlist admits, in byte order. Who.First() is the key.
func (s *State) ListedKeys() (all []ban.Allowance) {
	if s.listsKeys() {
		return s.bans.Allowances()
	}
	for _, a := range s.bans.Allowances() {
		if owner, _ := s.keys.Who(a.Who.First()); owner != a.Who {
			continue // the key was added to another user, and the entry admits nobody
		}
		for _, k := range s.keys.Of(a.Who) {
			a.Who = k.Print.Own()
			all = append(all, a)
		}
	}
	slices.SortFunc(all, func(a, b ban.Allowance) int { return cmp.Compare(a.Who, b.Who) })
	return all
}

// ListedKeysOf returns the keys of a user that the allowlist admits.
func (s *State) ListedKeysOf(who id.Identity) (all []id.Fingerprint) {
	for _, k := range s.keys.Of(who) {
		if s.isListed(k.Print) {
			all = append(all, k.Print)
		}
	}
	return all
}

func (s *State) isListed(key id.Fingerprint) bool {
	_, listed := s.Listing(key)
	return listed
}

// UnlistedKey reports whether the allowlist is in force and keeps a key out.
func (s *State) UnlistedKey(key id.Fingerprint) bool {
	who, _ := s.keys.Who(key)
	return s.needsListing(who) && !s.isListed(key)
}

// Unlisted reports whether the allowlist is in force and keeps all keys of a user out.
func (s *State) Unlisted(who id.Identity) bool {
	return s.needsListing(who) && len(s.ListedKeysOf(who)) == 0
}

// needsListing reports whether the allowlist applies to a user. Operators log in with all their keys.
func (s *State) needsListing(who id.Identity) bool {
	return s.setting.Get(setting.Allowlist) == 1 && !s.operator(who)
}

// Allow puts a key on the allowlist, or changes the note if it is there. Below KeyListLevel it lists the
// key's user. The list is in force while the setting allowlist is 1.
type Allow struct {
	Identity id.Identity // the key
	Note     string
	By       id.Identity // empty if it came through the node's socket
}

// Kind implements Command.
func (Allow) Kind() Kind { return KindAllow }

func (c Allow) fields(x *wire.Coder) Command {
	wire.String(x, &c.Identity, lease.MaxIdentity)
	wire.String(x, &c.Note, maxShort)
	wire.String(x, &c.By, lease.MaxIdentity)
	return c
}

func (c Allow) run(t *tx) Answer {
	if !room.Sound(c.Identity) {
		return refuse(BadName)
	}
	who, a, ok := t.person(c.Identity)
	if !ok {
		return a
	}
	entry := ban.Allowance{Who: who, Note: c.Note, By: c.By}
	if t.listsKeys() {
		if _, valid := t.keys.Who(c.Identity.First()); !valid {
			return refuse(KeyDenied)
		}
		entry.Who = c.Identity
	}
	was, listed := t.bans.Allowance(entry.Who)
	if listed && was.Note == c.Note {
		return Answer{Code: OK}
	}
	if limit := t.setting.Get(setting.LimitAllowed); !listed && int64(t.bans.AllowedLen()) >= limit {
		return tooMany(limit)
	}
	if t.listsKeys() {
		return done(t.bans.AllowKey(t.Turn, entry, who))
	}
	return done(t.bans.Allow(t.Turn, entry))
}

// listAddedKey lists the key that a listed user has just got. limit.allowed does not apply, because a full
// list must not prevent the replacement of a lost key. Entries over that limit count in PeopleBytes.
func (t *tx) listAddedKey(who id.Identity, key id.Fingerprint, by id.Identity) {
	if t.listsKeys() && !t.isListed(key) && len(t.ListedKeysOf(who)) > 0 {
		t.bans.AllowKey(t.Turn, ban.Allowance{Who: key.Own(), By: by}, who)
	}
}

// Disallow takes all keys of a user off the allowlist. Identity is any of them. The nodes end the user's
// sessions if the list is in force.
type Disallow struct{ Identity, By id.Identity }

// Kind implements Command.
func (Disallow) Kind() Kind { return KindDisallow }

func (c Disallow) fields(x *wire.Coder) Command {
	wire.String(x, &c.Identity, lease.MaxIdentity)
	wire.String(x, &c.By, lease.MaxIdentity)
	return c
}

func (c Disallow) run(t *tx) Answer {
	if t.listsKeys() {
		who, _, _ := t.person(c.Identity)
		return t.disallowKeysOf(who, c.By)
	}
	if _, listed := t.bans.Allowance(c.Identity); !listed {
		c.Identity, _, _ = t.person(c.Identity)
	}
	if _, listed := t.bans.Allowance(c.Identity); !listed {
		return refuse(NotThere)
	}
	return done(t.bans.Disallow(t.Turn, c.Identity, c.By))
}

func (t *tx) disallowKeysOf(who, by id.Identity) Answer {
	a := refuse(NotThere)
	for _, key := range t.ListedKeysOf(who) {
		a = done(t.unlist(key, who, by))
	}
	return a
}

// unlist removes the entry of a key. It closes the code of the key's owner, because a thief of the key may have opened it.
func (t *tx) unlist(key id.Fingerprint, owner, by id.Identity) id.Event {
	t.keys.Close(t.Turn, owner)
	return t.bans.DisallowKey(t.Turn, key, owner, by)
}

// DisallowKey takes one key off the allowlist. The nodes end its sessions if the list is in force.
type DisallowKey struct {
	Key id.Fingerprint
	By  id.Identity // empty if it came through the node's socket
}

// Kind implements Command.
func (DisallowKey) Kind() Kind { return KindDisallowKey }

func (c DisallowKey) fields(x *wire.Coder) Command {
	wire.String(x, &c.Key, lease.MaxIdentity)
	wire.String(x, &c.By, lease.MaxIdentity)
	return c
}

func (c DisallowKey) run(t *tx) Answer {
	if a, newer := RefuseNewer(c, t.meta.level); newer {
		return a
	}
	if !t.isListed(c.Key) {
		return refuse(NotThere)
	}
	who, _ := t.keys.Who(c.Key)
	return done(t.unlist(c.Key, who, c.By))
}

// checkAllowlist checks that no listed key was removed from its user.
func (s *State) checkAllowlist() error {
	for _, a := range s.ListedKeys() {
		if who, valid := s.keys.Who(a.Who.First()); !valid {
			return fmt.Errorf("fsm: %s is on the allowlist, and was removed from %s", a.Who, who)
		}
	}
	return nil
}
