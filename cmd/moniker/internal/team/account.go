package team

import (
	"cmp"
	"fmt"
	"slices"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/sshfront/chat"
	"moniker/sshfront/nick"
	"moniker/sshfront/pubkey"
)

// account is a user from the team file, resolved to an existing or new identity in the cluster.
type account struct {
	identity id.Identity
	name     lease.Nick
	keys     []pubkey.NamedKey // the user's keys from the file, with the fingerprints under which the cluster stores them

	ambiguous  []pubkey.NamedKey // keys that another nickname has too; they are not in keys
	sharedWith string            // another nickname in the file that resolves to the same identity
}

// findAccounts resolves each user to an account. It omits users who have no key and are not in the team.
func findAccounts(s *fsm.State, users []*User) (all []account) {
	uses := map[id.Fingerprint]int{}
	for _, user := range users {
		for _, k := range user.Keys {
			uses[k.Print]++
		}
	}
	for _, user := range users {
		if a := findAccount(s, user, uses); len(user.Keys) > 0 || a.isInTeam(s) {
			all = append(all, a)
		}
	}
	byIdentity := map[id.Identity]*account{}
	for i := range all {
		a := &all[i]
		if a.isOnlyAnotherNick(s) {
			continue
		}
		if other := byIdentity[a.identity]; other != nil {
			a.sharedWith, other.sharedWith = other.name.Display, a.name.Display
		}
		byIdentity[a.identity] = a
	}
	return all
}

// findAccount returns the account that owns the user's nickname, or else the account that owns one of the user's
// keys, or else a new account. If one of the user's keys is an operator key, a new account uses that key's identity,
// because an operator key cannot be assigned to any other account. uses counts the nicknames that list each key.
func findAccount(s *fsm.State, user *User, uses map[id.Fingerprint]int) account {
	var a account
	var existing, operator, first id.Identity
	for _, k := range user.Keys {
		// A copy of a member's key must not lock the member out. A principal may have passed to the other user.
		owner, _ := s.Keys().Who(k.Print)
		if uses[k.Print] > 1 && (k.Principal != "" || owner != s.Lease().Row(user.Name.Key).Owner) {
			a.ambiguous = append(a.ambiguous, k)
			continue
		}
		k.Print = k.In(s)
		first = cmp.Or(first, k.Print.Own())
		a.keys = append(a.keys, k)
		identity, _ := s.Keys().Who(k.Print)
		if accountExists(s, identity) {
			existing = cmp.Or(existing, identity)
		}
		if s.IsOperator(identity) {
			operator = cmp.Or(operator, identity)
		}
	}
	a.identity = cmp.Or(s.Lease().Row(user.Name.Key).Owner, existing, operator, first)
	a.name = chat.Comparable(s, a.identity, user.Name)
	return a
}

// hasNoUsableLine reports whether the file names the account without any key that the cluster can use. The likely
// cause is a failed download or a mistake in the file, so such lines do not say that the account's keys have left.
func (a account) hasNoUsableLine(s *fsm.State) bool {
	return len(a.ambiguous) == 0 && !slices.ContainsFunc(a.keys, func(k pubkey.NamedKey) bool { return !needsUpgrade(s, k) })
}

func needsUpgrade(s *fsm.State, k pubkey.NamedKey) bool {
	return k.Principal != "" && s.Level() < authorityLevel
}

// isOnlyAnotherNick reports whether the file's nickname is a further nickname of a member, as after /nick, and has
// none of that member's keys.
func (a account) isOnlyAnotherNick(s *fsm.State) bool {
	_, member := s.TeamName(a.identity)
	return member && !a.isInTeam(s) && !a.ownsAnyListedKey(s)
}

// isNew reports whether the account counts as new. An account is new if it does not exist yet, or if it may be left
// over from a sync that failed before adding its keys to the allowlist.
func (a account) isNew(s *fsm.State) bool {
	return !accountExists(s, a.identity) || (a.isInTeam(s) && !isInAnyRoom(s, a.identity))
}

// isRenamed reports whether the file gives the account a nickname other than its current one.
func (a account) isRenamed(s *fsm.State) bool {
	if name, ofTeam := s.TeamName(a.identity); ofTeam {
		return name.Key != a.name.Key
	}
	last, err := nick.Parse(lastNick(s, a.identity))
	return err == nil && last.Key != a.name.Key && s.Lease().Row(a.name.Key).Owner != a.identity
}

// isInTeam reports whether the account is already a team member under the nickname in the file.
func (a account) isInTeam(s *fsm.State) bool { return s.Lease().Row(a.name.Key).Team }

// hasKey reports whether key already authenticates as the account.
func (a account) hasKey(s *fsm.State, key id.Fingerprint) bool {
	owner, valid := s.Keys().Who(key)
	return valid && owner == a.identity
}

// ownsAnyListedKey reports whether the account already owns any of the keys that the team file lists for it,
// including keys that were revoked.
func (a account) ownsAnyListedKey(s *fsm.State) bool {
	return slices.ContainsFunc(a.keys, func(k pubkey.NamedKey) bool {
		owner, _ := s.Keys().Who(k.Print)
		return owner == a.identity
	})
}

// accountExists reports whether an identity has an account. An identity has an account if it has had a nickname or
// has several keys.
func accountExists(s *fsm.State, identity id.Identity) bool {
	_, known := s.People().Get(identity)
	_, hasKeys := s.Keys().Key(identity.First())
	return known || hasKeys
}

func lastNick(s *fsm.State, identity id.Identity) string {
	p, _ := s.People().Get(identity)
	return p.Nick
}

// isInAnyRoom reports whether a user is a member of any room. Every login joins a room, but a bot or an IRC client
// can leave that room.
func isInAnyRoom(s *fsm.State, identity id.Identity) bool { return len(s.Rooms().Of(identity)) > 0 }

// describeUser returns a user's nickname for display. It appends the identity if the user no longer owns the
// nickname.
func describeUser(s *fsm.State, identity id.Identity) string {
	if name, ofTeam := s.TeamName(identity); ofTeam {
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
