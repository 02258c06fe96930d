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

// account is a user of the file, as the cluster knows them or will know them.
type account struct {
	who  id.Identity
	name lease.Nick
	keys []pubkey.NamedKey // with the fingerprints by which the cluster knows them
}

// findAccounts returns an account for each user. It returns an error if two names would share one.
func findAccounts(s *fsm.State, users []*User) ([]account, error) {
	var all []account
	byIdentity := map[id.Identity]account{}
	for _, user := range users {
		a := findAccount(s, user)
		if other, twice := byIdentity[a.who]; twice {
			return nil, errShared(s, other, a)
		}
		byIdentity[a.who] = a
		if err := a.check(s); err != nil {
			return nil, err
		}
		all = append(all, a)
	}
	return all, nil
}

// findAccount returns the account that owns a user's name, or else that of one of the keys. A new account is
// made from an operator's key if there is one, because no other account could take that key.
func findAccount(s *fsm.State, user *User) account {
	var a account
	var existing, operator id.Identity
	for _, k := range user.Keys {
		k.Print = k.In(s)
		a.keys = append(a.keys, k)
		who, _ := s.Keys().Who(k.Print)
		if exists(s, who) {
			existing = cmp.Or(existing, who)
		}
		if s.IsOperator(who) {
			operator = cmp.Or(operator, who)
		}
	}
	a.who = cmp.Or(s.Lease().Row(user.Name.Key).Owner, existing, operator, a.keys[0].Print.Own())
	a.name = chat.Comparable(s, a.who, user.Name)
	return a
}

// check returns why the account cannot have its name or one of its keys.
func (a account) check(s *fsm.State) error {
	teamName, ofTeam := s.TeamName(a.who)
	switch answer := s.MayReserve(a.who, a.name); {
	case a.who.Guest():
		return a.errorf(release(a.name.Display), "a guest has the name %s.", a.name.Display)
	case ofTeam && !a.inTeam(s) && !a.ownsAKey(s):
		return a.errorf(release(a.name.Display), "%s is a further name of %s.", a.name.Display, teamName.Display)
	case answer.Code == fsm.Taken && answer.Refusal.Rival.Team:
		return a.errorf("Spell the name as before, or choose one that looks different.", "the name %s looks like %s, who is in the team.", a.name.Display, answer.Refusal.Rival.Display)
	case answer.Code == fsm.Taken:
		rival := answer.Refusal.Rival.Display
		return a.errorf(release(rival), "the name %s looks like %s, who is another user.", a.name.Display, rival)
	case answer.Code != fsm.OK:
		return a.errorf("Raise the setting limit.names or limit.all.names.", "%s cannot be reserved, because the limit of %d names is reached.", a.name.Display, answer.Refusal.Limit)
	}
	for _, k := range a.keys {
		if err := a.checkKey(s, k); err != nil {
			return err
		}
	}
	return nil
}

func (a account) checkKey(s *fsm.State, k pubkey.NamedKey) error {
	owner, _ := s.Keys().Who(k.Print)
	_, banned := s.Barred("", ban.Out, k.Print.Own())
	switch {
	case a.hasKey(s, k.Print):
		return nil
	case owner != a.who && exists(s, owner):
		return cli.Failf(a.waysToGet(s, owner), "line %d: this key belongs to %s, and %s is another account.", k.Line, describe(s, owner), a.name.Display)
	case s.IsOperator(owner) && !s.IsOperator(a.who):
		return cli.Failf("To make it an ordinary key: moniker admin operator remove "+string(k.Print),
			"line %d: this is the key of an operator, and %s is none.", k.Line, a.name.Display)
	case banned:
		return cli.Failf("To lift the ban: moniker admin ban remove "+string(k.Print), "line %d: this key is banned.", k.Line)
	}
	return nil
}

// waysToGet says how the account can get a key of another account.
func (a account) waysToGet(s *fsm.State, owner id.Identity) string {
	ways := "Correct the line, or use a new key.\n" +
		"If the key's account was a mistake, erase it, with its messages: moniker admin person forget " + string(owner)
	if !inARoom(s, owner) {
		return ways + "\nThat account has never logged in, or has left all its rooms."
	}
	return ways + a.ifAnotherPerson(s)
}

// ifAnotherPerson returns a further line of advice if a user who is not in the team under the name owns it.
func (a account) ifAnotherPerson(s *fsm.State) string {
	n := s.Lease().Row(a.name.Key)
	if n.Owner == "" || n.Team {
		return ""
	}
	return fmt.Sprintf("\nIf the %s who has the name now is another person: moniker admin nick release %[1]s", n.Display)
}

// errShared returns the error for two names of the file that lead to one account.
func errShared(s *fsm.State, first, second account) error {
	do := "A key stays with the account that it was added to, even by mistake. Another person needs a new key." +
		first.ifAnotherPerson(s) + second.ifAnotherPerson(s)
	return second.errorf(do, "%s and %s would be one account, because their names or keys belong to %s.", first.name.Display, second.name.Display, describe(s, first.who))
}

// questions returns the changes of the account to which the operator must agree, because they may give one
// person's messages to another.
func (a account) questions(s *fsm.State) (all []string) {
	if a.isRenamed(s) {
		all = append(all, fmt.Sprintf("The account of %s gets the name %s, and keeps its rooms and private messages.", describe(s, a.who), a.name.Display))
	}
	for _, k := range a.keys {
		switch owner, valid := s.Keys().Who(k.Print); {
		case !valid, owner == a.who && s.UnlistedKey(k.Print) && !a.isNew(s):
			all = append(all, fmt.Sprintf("The key of %s on line %d is locked out, and can log in again. If it was lost, replace it.", a.name.Display, k.Line))
		case owner != a.who && exists(s, a.who) && !a.inTeam(s):
			question := fmt.Sprintf("The new key on line %d gets the existing account of %s, with its rights, rooms and private messages.", k.Line, describe(s, a.who))
			if !a.ownsAKey(s) {
				question += a.ifAnotherPerson(s)
			}
			all = append(all, question)
		}
	}
	return all
}

// isNew reports whether the account does not exist, or may have been made by a sync that failed before it listed the keys.
func (a account) isNew(s *fsm.State) bool {
	return !exists(s, a.who) || (a.inTeam(s) && !inARoom(s, a.who))
}

// isRenamed reports whether the account is known under another name than that of the file.
func (a account) isRenamed(s *fsm.State) bool {
	if name, ofTeam := s.TeamName(a.who); ofTeam {
		return name.Key != a.name.Key
	}
	last, err := nick.Parse(lastName(s, a.who))
	return err == nil && last.Key != a.name.Key && s.Lease().Row(a.name.Key).Owner != a.who
}

// inTeam reports whether the account is in the team under its name already.
func (a account) inTeam(s *fsm.State) bool { return s.Lease().Row(a.name.Key).Team }

// hasKey reports whether a key logs in as the account already.
func (a account) hasKey(s *fsm.State, key id.Fingerprint) bool {
	owner, valid := s.Keys().Who(key)
	return valid && owner == a.who
}

// ownsAKey reports whether the account has, or had, one of the keys on its lines.
func (a account) ownsAKey(s *fsm.State) bool {
	return slices.ContainsFunc(a.keys, func(k pubkey.NamedKey) bool {
		owner, _ := s.Keys().Who(k.Print)
		return owner == a.who
	})
}

// errorf returns an error about the account's first line.
func (a account) errorf(do, format string, args ...any) error {
	return cli.Failf(do, "line %d: %s", a.keys[0].Line, fmt.Sprintf(format, args...))
}

func release(name string) string { return "To free the name: moniker admin nick release " + name }

// exists reports whether an identity has an account: it has had a name, or it has several keys.
func exists(s *fsm.State, who id.Identity) bool {
	_, known := s.People().Get(who)
	_, hasKeys := s.Keys().Key(who.First())
	return known || hasKeys
}

func lastName(s *fsm.State, who id.Identity) string {
	p, _ := s.People().Get(who)
	return p.Nick
}

// inARoom reports whether a user is in a room. Each login puts them into one, but a bot or an IRC client can leave it.
func inARoom(s *fsm.State, who id.Identity) bool { return len(s.Rooms().Of(who)) > 0 }

// describe returns a user's name. It adds the identity if the name does not lead to the user any more.
func describe(s *fsm.State, who id.Identity) string {
	if name, ofTeam := s.TeamName(who); ofTeam {
		return name.Display
	}
	last, err := nick.Parse(lastName(s, who))
	switch {
	case err != nil:
		return string(who)
	case s.Lease().Row(last.Key).Owner != who:
		return fmt.Sprintf("an earlier %s (%s)", last.Display, who)
	}
	return last.Display
}
