package team

import (
	"fmt"
	"slices"
	"strings"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/id"
)

// authorityLevel is the first feature level at which all nodes admit the certificates of a listed authority.
const authorityLevel = 5

// Doubt explains why an account gains nothing from a sync. Two doubts are equal only if they concern the same account.
type Doubt struct {
	Nick     string
	Reason   string // a clause that can follow "because"
	Advice   string // may be empty or have several lines
	Question bool   // the operator's consent resolves the doubt

	identity id.Identity
}

func (a account) doubtf(advice, format string, args ...any) *Doubt {
	return &Doubt{Nick: a.name.Display, Reason: fmt.Sprintf(format, args...), Advice: advice, identity: a.identity}
}

// conflict returns a doubt if the nickname or one of the keys cannot be assigned to the account, even with consent.
func (a account) conflict(s *fsm.State) *Doubt {
	switch answer := s.MayReserve(a.identity, a.name); {
	case len(a.ambiguous) > 0:
		return a.doubtf("List it under one nickname.", "another nickname also has the key or principal on line %d", a.ambiguous[0].Line)
	case len(a.keys) == 0:
		return a.doubtf("The user's old keys still log in. Add a key, or delete the user's lines.", "the file has no usable key for this user")
	case a.identity.Guest():
		return a.doubtf(releaseNickHint(a.name.Display), "a guest has the nickname")
	case a.isOnlyAnotherNick(s):
		return a.doubtf(releaseNickHint(a.name.Display), "%s is another nickname of %s", a.name.Display, describeUser(s, a.identity))
	case a.sharedWith != "":
		return a.doubtf("A key stays with the account that it was added to, even by mistake. Another user needs a new key."+a.nickOwnerHint(s),
			"%s and %s would be one account: their nicknames or keys belong to %s", a.name.Display, a.sharedWith, describeUser(s, a.identity))
	case answer.Code == fsm.Taken && answer.Refusal.Rival.Team:
		return a.doubtf("Spell the nickname as before, or choose one that looks different.",
			"the nickname looks like the team's nickname %s", answer.Refusal.Rival.Display)
	case answer.Code == fsm.Taken:
		other := answer.Refusal.Rival.Display
		return a.doubtf(releaseNickHint(other), "the nickname looks like %s, who is another user", other)
	case answer.Code != fsm.OK:
		return a.doubtf("Raise the setting limit.names or limit.all.names.", "the limit of %d nicknames is reached", answer.Refusal.Limit)
	}
	return a.keyConflict(s)
}

func (a account) keyConflict(s *fsm.State) *Doubt {
	for _, k := range a.keys {
		owner, _ := s.Keys().Who(k.Print)
		_, banned := s.Barred("", ban.Out, k.Print.Own())
		switch {
		case needsUpgrade(s, k):
			return a.doubtf("When all nodes run this release: moniker admin upgrade",
				"the certificate authority on line %d needs feature level %d", k.Line, authorityLevel)
		case a.hasKey(s, k.Print):
		case owner != a.identity && accountExists(s, owner):
			return a.doubtf(a.keyConflictHint(s, owner), "the key on line %d belongs to %s, and %s is another account", k.Line, describeUser(s, owner), a.name.Display)
		case s.IsOperator(owner) && !s.IsOperator(a.identity):
			return a.doubtf("To make it an ordinary key: moniker admin operator remove "+string(k.Print),
				"line %d has the key of an operator, and %s is not an operator", k.Line, a.name.Display)
		case banned:
			return a.doubtf("To lift the ban: moniker admin ban remove "+string(k.Print), "the key on line %d is banned", k.Line)
		}
	}
	return nil
}

// question returns a doubt if the changes to the account need consent, because they could give one user access to
// another user's messages.
func (a account) question(s *fsm.State) *Doubt {
	var reasons, advice []string
	add := func(hint, format string, args ...any) {
		if reason := fmt.Sprintf(format, args...); !slices.Contains(reasons, reason) {
			reasons = append(reasons, reason)
		}
		if hint != "" && !slices.Contains(advice, hint) {
			advice = append(advice, hint)
		}
	}
	if a.isRenamed(s) {
		add("Until you agree, the account's keys in the file log in under the old nickname.", "the account of %s would get the nickname %s, and keep its rooms and direct messages", describeUser(s, a.identity), a.name.Display)
	}
	_, member := s.TeamName(a.identity)
	for _, k := range a.keys {
		owner, valid := s.Keys().Who(k.Print)
		unlisted := owner == a.identity && s.UnlistedKey(k.Print) && !a.isNew(s)
		switch {
		case !valid, unlisted && member:
			add(lockedOutHint, "the key on line %d is locked out and could log in again", k.Line)
		case unlisted:
			add(lockedOutHint, "%s had left and would get the old direct messages back", a.name.Display)
		case owner != a.identity && accountExists(s, a.identity) && !a.isInTeam(s):
			hint := ""
			if !a.ownsAnyListedKey(s) {
				hint = strings.TrimSpace(a.nickOwnerHint(s))
			}
			add(hint, "the new key on line %d would get the existing account of %s, with its rights, rooms and direct messages", k.Line, describeUser(s, a.identity))
		}
	}
	if len(reasons) == 0 {
		return nil
	}
	d := a.doubtf(strings.Join(advice, "\n"), "%s", strings.Join(reasons, ", and because "))
	d.Question = true
	return d
}

const lockedOutHint = "If a key was lost, replace it. If the user was erased, as by /forget, delete their lines."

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

func releaseNickHint(name string) string {
	return "To free the nickname: moniker admin nick release " + name
}
