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

// KeyListLevel is the first feature level at which an allowlist entry admits a single key. At lower levels an entry
// admits a user with all their keys. The query methods in this file work at every level.
const KeyListLevel = 4

// closedLevel is the first feature level at which the allowlist is on by default. Such a server is usually a team's,
// so from this level a member keeps their push topic through a lockout, and a large room can be called. The default
// itself is a row of changedDefaults in package setting.
const closedLevel = 7

func (s *State) hasPerKeyAllowlist() bool { return s.meta.level >= KeyListLevel }

// keepOpenServerOpen stores the value of an allowlist setting that is off by default, so that an upgrade to
// closedLevel does not change who may log in.
func (t *tx) keepOpenServerOpen(by id.Identity) {
	if t.setting.Get(setting.Allowlist) == 0 && !t.setting.IsSet(setting.Allowlist) {
		SetSetting{Name: setting.Allowlist, Value: 0, By: by}.run(t)
	}
}

// convertAllowlistToKeys replaces the entry of each user with entries for their keys, in an upgrade to the given
// level. From level 5, it marks the keys of a user who has or had several keys as inherited. That includes the first
// key, because the user's entry does not record which key the operator listed.
func (t *tx) convertAllowlistToKeys(level uint64) {
	entries := t.ListedKeys()
	for i, a := range entries {
		_, oneOfSeveral := t.keys.Key(a.Who.First())
		entries[i].Inherited = level >= 5 && oneOfSeveral
	}
	t.bans.ReplaceAllowances(t.Turn, entries)
}

// Listing returns the entry of the allowlist that admits a key, and false if none does.
func (s *State) Listing(key id.Fingerprint) (ban.Allowance, bool) {
	if s.hasPerKeyAllowlist() {
		return s.bans.Allowance(key.Own())
	}
	who, valid := s.keys.Who(key)
	a, listed := s.bans.Allowance(who)
	return a, listed && valid
}

// ListedKeys returns an entry for each key that the allowlist admits, sorted by key. An entry's key is Who.First().
func (s *State) ListedKeys() (all []ban.Allowance) {
	if s.hasPerKeyAllowlist() {
		return s.bans.Allowances()
	}
	for _, a := range s.bans.Allowances() {
		if owner, _ := s.keys.Who(a.Who.First()); owner != a.Who {
			continue // the key now belongs to another user, so this allowlist entry has no effect
		}
		for _, k := range s.keys.OfUser(a.Who) {
			a.Who = k.Print.Own()
			all = append(all, a)
		}
	}
	slices.SortFunc(all, func(a, b ban.Allowance) int { return cmp.Compare(a.Who, b.Who) })
	return all
}

// ListedKeysOf returns the keys of a user that the allowlist admits.
func (s *State) ListedKeysOf(who id.Identity) (all []id.Fingerprint) {
	for _, k := range s.keys.OfUser(who) {
		if s.isAllowlisted(k.Print) {
			all = append(all, k.Print)
		}
	}
	return all
}

func (s *State) isAllowlisted(key id.Fingerprint) bool {
	_, listed := s.Listing(key)
	return listed
}

// UnlistedKey reports whether the allowlist is enabled and rejects key.
func (s *State) UnlistedKey(key id.Fingerprint) bool {
	who, _ := s.keys.Who(key)
	return s.isSubjectToAllowlist(who) && !s.isAllowlisted(key)
}

// Unlisted reports whether the allowlist is enabled and rejects all keys of a user.
func (s *State) Unlisted(who id.Identity) bool {
	return s.isSubjectToAllowlist(who) && len(s.ListedKeysOf(who)) == 0
}

// isSubjectToAllowlist reports whether the allowlist is enabled and applies to a user. Operators are exempt.
func (s *State) isSubjectToAllowlist(who id.Identity) bool {
	return s.setting.Get(setting.Allowlist) == 1 && !s.isClusterOperator(who)
}

// Allow adds a key to the allowlist, or updates the note of a key that is already listed. Below KeyListLevel it adds
// the user who owns the key. The allowlist is enforced while the "allowlist" setting is 1. Allow clears
// ban.Allowance.Inherited.
type Allow struct {
	Identity id.Identity // the fingerprint of the key
	Note     string
	By       id.Identity // the operator; empty if the command came through the node's admin socket
}

// Kind implements Command.
func (Allow) Kind() Kind { return KindAllow }

func (c Allow) serializeFields(x *wire.Coder) Command {
	wire.String(x, &c.Identity, lease.MaxIdentity)
	wire.String(x, &c.Note, maxShortString)
	wire.String(x, &c.By, lease.MaxIdentity)
	return c
}

func (c Allow) run(t *tx) Answer {
	if !room.ValidPartner(c.Identity) {
		return refuse(BadName)
	}
	who, a, ok := t.resolveUser(c.Identity)
	if !ok {
		return a
	}
	entry := ban.Allowance{Who: who, Note: c.Note, By: c.By}
	if t.hasPerKeyAllowlist() {
		if _, valid := t.keys.Who(c.Identity.First()); !valid {
			return refuse(KeyDenied)
		}
		entry.Who = c.Identity
	}
	existing, listed := t.bans.Allowance(entry.Who)
	if listed && existing.Note == c.Note && !existing.Inherited {
		return Answer{Code: OK}
	}
	if limit := t.setting.Get(setting.LimitAllowed); !listed && int64(t.bans.AllowedLen()) >= limit {
		return refuseTooMany(limit)
	}
	if t.hasPerKeyAllowlist() {
		return okWithEvent(t.bans.AllowKey(t.Turn, entry, who))
	}
	return okWithEvent(t.bans.Allow(t.Turn, entry))
}

// addNewKeyToAllowlist adds a user's new key to the allowlist if another of their keys is listed. It ignores the
// limit.allowed setting, because a full allowlist must not prevent the user from replacing a lost key. Entries over
// that limit count towards UserBytes.
func (t *tx) addNewKeyToAllowlist(who id.Identity, key id.Fingerprint, by id.Identity) {
	if t.hasPerKeyAllowlist() && !t.isAllowlisted(key) && len(t.ListedKeysOf(who)) > 0 {
		t.bans.AllowKey(t.Turn, ban.Allowance{Who: key.Own(), By: by}, who)
	}
}

// Disallow removes all keys of a user from the allowlist. Identity may be any of the user's keys. If the allowlist is
// enabled, the nodes end the user's sessions.
type Disallow struct{ Identity, By id.Identity }

// Kind implements Command.
func (Disallow) Kind() Kind { return KindDisallow }

func (c Disallow) serializeFields(x *wire.Coder) Command {
	wire.String(x, &c.Identity, lease.MaxIdentity)
	wire.String(x, &c.By, lease.MaxIdentity)
	return c
}

func (c Disallow) run(t *tx) Answer {
	if t.hasPerKeyAllowlist() {
		who, _, _ := t.resolveUser(c.Identity)
		return t.disallowUserKeys(who, c.By)
	}
	if _, listed := t.bans.Allowance(c.Identity); !listed {
		c.Identity, _, _ = t.resolveUser(c.Identity)
	}
	if _, listed := t.bans.Allowance(c.Identity); !listed {
		return refuse(NotThere)
	}
	return okWithEvent(t.bans.Disallow(t.Turn, c.Identity, c.By))
}

func (t *tx) disallowUserKeys(who, by id.Identity) Answer {
	a := refuse(NotThere)
	for _, key := range t.ListedKeysOf(who) {
		a = okWithEvent(t.removeFromAllowlist(key, who, by))
	}
	return a
}

// removeFromAllowlist removes the allowlist entry of a key. It also cancels the owner's pending one-time code for
// adding another key, and distrusts their push topic. The removed key may have been stolen, and the thief may know both.
// Below closedLevel, a user loses the topic together with their last entry.
func (t *tx) removeFromAllowlist(key id.Fingerprint, owner, by id.Identity) id.Event {
	t.keys.Close(t.Turn, owner)
	at := t.bans.DisallowKey(t.Turn, key, owner, by)
	if t.meta.level < closedLevel && len(t.ListedKeysOf(owner)) == 0 {
		t.revokePushTopic(owner)
	} else {
		t.distrustPushTopic(owner)
	}
	return at
}

// DisallowKey removes one key from the allowlist. If the allowlist is enabled, the nodes end the sessions that use
// the key.
type DisallowKey struct {
	Key id.Fingerprint
	By  id.Identity // the operator; empty if the command came through the node's admin socket
}

// Kind implements Command.
func (DisallowKey) Kind() Kind { return KindDisallowKey }

func (c DisallowKey) serializeFields(x *wire.Coder) Command {
	wire.String(x, &c.Key, lease.MaxIdentity)
	wire.String(x, &c.By, lease.MaxIdentity)
	return c
}

func (c DisallowKey) run(t *tx) Answer {
	if a, newer := RefuseNewer(c, t.meta.level); newer {
		return a
	}
	if !t.isAllowlisted(c.Key) {
		return refuse(NotThere)
	}
	who, _ := t.keys.Who(c.Key)
	return okWithEvent(t.removeFromAllowlist(c.Key, who, c.By))
}

// checkAllowlist returns an error if the allowlist contains a key that was removed from its user.
func (s *State) checkAllowlist() error {
	for _, a := range s.ListedKeys() {
		if who, valid := s.keys.Who(a.Who.First()); !valid {
			return fmt.Errorf("fsm: %s is on the allowlist, and was removed from %s", a.Who, who)
		}
	}
	return nil
}
