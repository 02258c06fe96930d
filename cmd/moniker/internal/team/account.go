package team

import (
	"cmp"
	"fmt"
	"slices"

	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/fsm/ban"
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
}

// findAccounts resolves each user to an account and validates it. It returns an error if two nicknames resolve to the
// same account.
func findAccounts(s *fsm.State, users []*User) ([]account, error) {
	var all []account
	byIdentity := map[id.Identity]account{}
	for _, user := range users {
		a := findAccount(s, user)
		if other, twice := byIdentity[a.identity]; twice {
			return nil, sharedAccountError(s, other, a)
		}
		byIdentity[a.identity] = a
		if err := a.validate(s); err != nil {
			return nil, err
		}
		all = append(all, a)
	}
	return all, nil
}

// findAccount returns the account that owns the user's nickname, or else the account that owns one of the user's
// keys, or else a new account. If one of the user's keys is an operator key, a new account uses that key's identity,
// because an operator key cannot be assigned to any other account.
func findAccount(s *fsm.State, user *User) account {
	var a account
	var existing, operator id.Identity
	for _, k := range user.Keys {
		k.Print = k.In(s)
		a.keys = append(a.keys, k)
		identity, _ := s.Keys().Who(k.Print)
		if accountExists(s, identity) {
			existing = cmp.Or(existing, identity)
		}
		if s.IsOperator(identity) {
			operator = cmp.Or(operator, identity)
		}
	}
	a.identity = cmp.Or(s.Lease().Row(user.Name.Key).Owner, existing, operator, a.keys[0].Print.Own())
	a.name = chat.Comparable(s, a.identity, user.Name)
	return a
}

// validate returns an error if the nickname or one of the keys cannot be assigned to the account.
func (a account) validate(s *fsm.State) error {
	teamName, ofTeam := s.TeamName(a.identity)
	switch answer := s.MayReserve(a.identity, a.name); {
	case a.identity.Guest():
		return a.errorf(releaseNickHint(a.name.Display), "a guest has the nickname %s.", a.name.Display)
	case ofTeam && !a.isInTeam(s) && !a.ownsAnyListedKey(s):
		return a.errorf(releaseNickHint(a.name.Display), "%s is another nickname of %s.", a.name.Display, teamName.Display)
	case answer.Code == fsm.Taken && answer.Refusal.Rival.Team:
		return a.errorf("Spell the nickname as before, or choose one that looks different.",
			"the nickname %s looks like %s, who is in the team.", a.name.Display, answer.Refusal.Rival.Display)
	case answer.Code == fsm.Taken:
		conflict := answer.Refusal.Rival.Display
		return a.errorf(releaseNickHint(conflict), "the nickname %s looks like %s, who is another user.", a.name.Display, conflict)
	case answer.Code != fsm.OK:
		return a.errorf("Raise the setting limit.names or limit.all.names.",
			"%s cannot be reserved, because the limit of %d nicknames is reached.", a.name.Display, answer.Refusal.Limit)
	}
	for _, k := range a.keys {
		if err := a.validateKey(s, k); err != nil {
			return err
		}
	}
	return nil
}

func (a account) validateKey(s *fsm.State, k pubkey.NamedKey) error {
	owner, _ := s.Keys().Who(k.Print)
	_, banned := s.Barred("", ban.Out, k.Print.Own())
	switch {
	case a.hasKey(s, k.Print):
		return nil
	case owner != a.identity && accountExists(s, owner):
		return cli.Failf(a.keyConflictHint(s, owner), "line %d: this key belongs to %s, and %s is another account.", k.Line, describeUser(s, owner), a.name.Display)
	case s.IsOperator(owner) && !s.IsOperator(a.identity):
		return cli.Failf("To make it an ordinary key: moniker admin operator remove "+string(k.Print),
			"line %d: this is the key of an operator, and %s is not an operator.", k.Line, a.name.Display)
	case banned:
		return cli.Failf("To lift the ban: moniker admin ban remove "+string(k.Print), "line %d: this key is banned.", k.Line)
	}
	return nil
}

// keyConflictHint returns advice for the case that one of the account's listed keys belongs to another account.
func (a account) keyConflictHint(s *fsm.State, owner id.Identity) string {
	hint := "Correct the line, or use a new key.\n" +
		"If the key's account was a mistake, erase it, with its messages: moniker admin person forget " + string(owner)
	if !isInAnyRoom(s, owner) {
		return hint + "\nThat account has never logged in, or has left all its rooms."
	}
	return hint + a.nickOwnerHint(s)
}

// nickOwnerHint returns an extra line of advice on releasing the account's nickname, if the nickname has an owner but
// is not a team nickname. Otherwise it returns "".
func (a account) nickOwnerHint(s *fsm.State) string {
	n := s.Lease().Row(a.name.Key)
	if n.Owner == "" || n.Team {
		return ""
	}
	return fmt.Sprintf("\nIf the %s who has the nickname now is another user: moniker admin nick release %[1]s", n.Display)
}

// sharedAccountError returns the error for two nicknames in the file that resolve to the same account.
func sharedAccountError(s *fsm.State, first, second account) error {
	hint := "A key stays with the account that it was added to, even by mistake. Another user needs a new key." +
		first.nickOwnerHint(s) + second.nickOwnerHint(s)
	return second.errorf(hint, "%s and %s would be one account, because their nicknames or keys belong to %s.",
		first.name.Display, second.name.Display, describeUser(s, first.identity))
}

// changesToConfirm describes the changes to the account that the operator must confirm, because they could give one
// user access to another user's messages.
func (a account) changesToConfirm(s *fsm.State) (all []string) {
	if a.isRenamed(s) {
		all = append(all, fmt.Sprintf("The account of %s gets the nickname %s, and keeps its rooms and direct messages.", describeUser(s, a.identity), a.name.Display))
	}
	for _, k := range a.keys {
		switch owner, valid := s.Keys().Who(k.Print); {
		case !valid, owner == a.identity && s.UnlistedKey(k.Print) && !a.isNew(s):
			all = append(all, fmt.Sprintf("The key of %s on line %d is locked out, and can log in again. If it was lost, replace it. "+
				"If its user was erased, as by /forget, delete the line.", a.name.Display, k.Line))
		case owner != a.identity && accountExists(s, a.identity) && !a.isInTeam(s):
			question := fmt.Sprintf("The new key on line %d gets the existing account of %s, with its rights, rooms and direct messages.",
				k.Line, describeUser(s, a.identity))
			if !a.ownsAnyListedKey(s) {
				question += a.nickOwnerHint(s)
			}
			all = append(all, question)
		}
	}
	return all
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

// errorf returns an error that cites the account's first line in the team file.
func (a account) errorf(hint, format string, args ...any) error {
	return cli.Failf(hint, "line %d: %s", a.keys[0].Line, fmt.Sprintf(format, args...))
}

func releaseNickHint(name string) string {
	return "To free the nickname: moniker admin nick release " + name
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
