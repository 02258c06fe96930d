package team

import (
	"cmp"
	"fmt"
	"slices"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/sshfront/chat"
	"moniker/sshfront/chat/pubkey"
	"moniker/sshfront/text/nick"
)

// account is a user from the team file, resolved to an existing or new identity in the cluster.
type account struct {
	identity id.Identity // empty if the user's nickname, or every key, belongs to another account
	name     lease.Nick
	keys     []pubkey.NamedKey // the user's keys from the file, with the fingerprints under which the cluster stores them

	ambiguous      []pubkey.NamedKey // keys that another nickname has too; they are not in keys
	hasSkippedLine bool
}

// findAccounts resolves each user to a different account. An existing account goes to the user with the best claim.
func findAccounts(s *fsm.State, users []*User) []account {
	uses := map[id.Fingerprint]int{}
	for _, user := range users {
		for _, k := range user.Keys {
			uses[k.Print]++
		}
	}
	all := make([]account, len(users))
	var claims []claim
	for i, user := range users {
		all[i] = newAccount(s, user, uses)
		claims = append(claims, claimsOf(s, &all[i])...)
	}
	slices.SortStableFunc(claims, func(a, b claim) int {
		return cmp.Or(cmp.Compare(a.basis, b.basis), cmp.Compare(a.keySince, b.keySince))
	})
	taken := map[id.Identity]bool{}
	for _, c := range claims {
		if c.by.identity == "" && !taken[c.identity] {
			c.by.identity, taken[c.identity] = c.identity, true
			c.by.name = chat.WithCompatibleSkeletons(s, c.identity, nick.Nickname(c.by.name))
		}
	}
	return all
}

// newAccount returns a user's account without its identity. uses counts the nicknames that list each key.
func newAccount(s *fsm.State, user *User, uses map[id.Fingerprint]int) account {
	a := account{name: lease.Nick(user.Nick), hasSkippedLine: len(user.Skipped) > 0}
	for _, k := range user.Keys {
		// A copy of a member's key must not lock the member out. A principal may have passed to the other user.
		owner, _ := s.Keys().Who(k.Print)
		if uses[k.Print] > 1 && (k.Principal != "" || owner != a.nickOwner(s)) {
			a.ambiguous = append(a.ambiguous, k)
			continue
		}
		k.Print = k.In(s)
		a.keys = append(a.keys, k)
	}
	return a
}

// claim is a reason to resolve a user from the file to an identity.
type claim struct {
	by       *account
	identity id.Identity
	basis    basis
	keySince id.Time // of two claims by key, the older key wins
}

// basis ranks claims. The lowest value wins.
type basis int

const (
	byTeamNick basis = iota
	byNickAndKey
	byNick
	byKey
	byAnotherNick // always a conflict, so that the account is not taken for a leaver's
	byOperatorKey // a new account, because an operator's key cannot be added to another account
	byNewKey
)

// claimsOf returns a user's claim to the owner of their nickname. If the nickname is free, it returns their claims to
// the owners of their keys, and to the new accounts that these keys can begin.
func claimsOf(s *fsm.State, a *account) (claims []claim) {
	if owner := a.nickOwner(s); owner != "" {
		return []claim{{by: a, identity: owner, basis: a.nickBasis(s)}}
	}
	for _, k := range a.keys {
		if who, _ := s.Keys().Who(k.Print); accountExists(s, who) {
			row, _ := s.Keys().Key(k.Print)
			claims = append(claims, claim{by: a, identity: who, basis: byKey, keySince: row.Since})
		}
		fresh := claim{by: a, identity: k.Print.Own(), basis: byNewKey}
		if s.IsOperator(fresh.identity) {
			fresh.basis = byOperatorKey
		}
		claims = append(claims, fresh)
	}
	return claims
}

// nickBasis returns the basis of a user's claim to the owner of their nickname.
func (a account) nickBasis(s *fsm.State) basis {
	owner := a.nickOwner(s)
	switch _, member := s.TeamNick(owner); {
	case a.isInTeam(s):
		return byTeamNick
	case a.listsKeyOf(s, owner):
		return byNickAndKey
	case member: // the member has taken a further nickname, as with /nick
		return byAnotherNick
	}
	return byNick
}

func (a account) nickOwner(s *fsm.State) id.Identity { return s.Lease().Row(a.name.Key).Owner }

// keepsOldKeys reports whether the file names a member without any usable key. The likely cause is a mistake in the
// file, so such lines do not say that the member's keys have left. The keys of a restored state are not kept, because
// they may have been removed since. A member who is already locked out has no key to keep.
func (a account) keepsOldKeys(s *fsm.State) bool {
	return a.isInTeam(s) && len(a.keys) == 0 && len(a.ambiguous) == 0 && !s.LoginsSuspended() && !s.Unlisted(a.identity)
}

// isRenamed reports whether the file gives the account a nickname other than its current one.
func (a account) isRenamed(s *fsm.State) bool {
	if name, ofTeam := s.TeamNick(a.identity); ofTeam {
		return name.Key != a.name.Key
	}
	last, err := nick.Parse(lastNick(s, a.identity))
	return err == nil && last.Key != a.name.Key && a.nickOwner(s) != a.identity
}

// isInTeam reports whether the account is already a team member under the nickname in the file.
func (a account) isInTeam(s *fsm.State) bool { return s.Lease().Row(a.name.Key).Team }

// hasKey reports whether key already authenticates as the account.
func (a account) hasKey(s *fsm.State, key id.Fingerprint) bool {
	owner, valid := s.Keys().Who(key)
	return valid && owner == a.identity
}

// keepsWorkingKey reports whether the account's lines have a key that logs in to it now.
func (a account) keepsWorkingKey(s *fsm.State) bool {
	return slices.ContainsFunc(a.keys, func(k pubkey.NamedKey) bool { return a.hasKey(s, k.Print) && !s.UnlistedKey(k.Print) })
}

// firstKeyNote returns the comment on the line of the key from which the account's identity is derived.
func (a account) firstKeyNote() string {
	for _, k := range a.keys {
		if k.Print == a.identity.First() {
			return k.Comment
		}
	}
	return ""
}

// listsKeyOf reports whether the account's lines have a current or removed key of a user.
func (a account) listsKeyOf(s *fsm.State, who id.Identity) bool {
	return slices.ContainsFunc(a.keys, func(k pubkey.NamedKey) bool {
		owner, _ := s.Keys().Who(k.Print)
		return owner == who
	})
}

// otherOwner returns the owner of a current or removed key, and reports whether that is another existing account.
func (a account) otherOwner(s *fsm.State, key id.Fingerprint) (id.Identity, bool) {
	owner, _ := s.Keys().Who(key)
	return owner, owner != a.identity && accountExists(s, owner)
}

// accountExists reports whether an identity has an account. An identity has an account if it has had a nickname or
// has several keys.
func accountExists(s *fsm.State, identity id.Identity) bool {
	_, known := s.Users().Get(identity)
	first, hasKeys := s.Keys().Key(identity.First())
	return known || (hasKeys && first.First())
}

func lastNick(s *fsm.State, identity id.Identity) string {
	p, _ := s.Users().Get(identity)
	return p.Nick
}

// isInAnyRoom reports whether a user is a member of any room. Every login joins a room, but a bot or an IRC client
// can leave that room.
func isInAnyRoom(s *fsm.State, identity id.Identity) bool { return len(s.Rooms().OfUser(identity)) > 0 }

// describeUser returns a user's nickname for display. It appends the identity if the user no longer owns the
// nickname.
func describeUser(s *fsm.State, identity id.Identity) string {
	if name, ofTeam := s.TeamNick(identity); ofTeam {
		return name.Display
	}
	last, err := nick.Parse(lastNick(s, identity))
	switch {
	case err != nil:
		return string(identity)
	case s.Lease().Row(last.Key).Owner != identity:
		return fmt.Sprintf("an earlier %s (%s)", last.Display, identity)
	}
	return last.Display
}
