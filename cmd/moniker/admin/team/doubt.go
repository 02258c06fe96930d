package team

import (
	"fmt"
	"slices"
	"strings"

	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/id"
)

// Doubt explains why an account gains nothing from a sync. Two doubts are equal only if they concern the same account.
type Doubt struct {
	Nick     string
	Reason   string // a clause that can follow "because"
	Advice   string // may be empty or have several lines
	Question bool   // the operator's consent resolves the doubt
	// NeedsName is set for a question whose account would pass to only new keys. These may be another person's, so a yes
	// at a terminal is no consent. The operator must confirm the nickname.
	NeedsName bool

	identity id.Identity
}

func (a account) doubtf(advice, format string, args ...any) *Doubt {
	return &Doubt{Nick: a.name.Display, Reason: fmt.Sprintf(format, args...), Advice: advice, identity: a.identity}
}

// conflict returns a doubt if the nickname or one of the keys cannot be assigned to the account, even with consent.
func (p *planner) conflict(a account) *Doubt {
	s := p.state
	switch owner := a.nickOwner(s); {
	case len(a.ambiguous) > 0:
		return a.doubtf("List it under one nickname.", "another nickname also has the key or principal on line %d", a.ambiguous[0].Line)
	case len(a.keys) == 0:
		advice := "Add a key, or delete the user's lines."
		if a.keepsOldKeys(s) {
			advice += " Until then, the old keys still log in."
		} else if s.LoginsSuspended() {
			advice += " Keys from restored data are not kept."
		}
		return a.doubtf(advice, "the file has no usable key for this user")
	case owner.Guest():
		return a.doubtf(releaseNickHint(a.name.Display), "a guest has the nickname")
	case owner != "" && (owner != a.identity || a.nickBasis(s) == byAnotherNick):
		advice := joinLines("To rename that account, put one of its keys under this nickname, and delete its other nickname's lines.",
			releaseNickHint(a.name.Display))
		return a.doubtf(advice, "%s is another nickname of %s", a.name.Display, describeUser(s, owner))
	}
	if doubt := p.keyConflict(a); doubt != nil {
		return doubt
	}
	switch answer := s.MayReserve(a.identity, a.name); {
	case answer.Code == fsm.Taken && answer.Refusal.Conflict.Team:
		return a.doubtf("Spell the nickname as before, or choose one that looks different.",
			"the nickname looks like the team's nickname %s", answer.Refusal.Conflict.Display)
	case answer.Code == fsm.Taken:
		other := answer.Refusal.Conflict.Display
		return a.doubtf(releaseNickHint(other), "the nickname looks like %s, who is another user", other)
	case answer.Code != fsm.OK:
		return a.doubtf("Raise the setting limit.names or limit.all.names.", "the limit of %d nicknames is reached", answer.Refusal.Limit)
	}
	return nil
}

func (p *planner) keyConflict(a account) *Doubt {
	s := p.state
	for _, k := range a.keys {
		owner, foreign := a.otherOwner(s, k.Print)
		_, banned := s.ApplicableBan("", ban.Out, k.Print.Own())
		switch {
		case a.hasKey(s, k.Print):
		case foreign:
			return a.doubtf(p.keyConflictHint(a, k.Print, owner), "the key on line %d belongs to %s, and %s is another account", k.Line, describeUser(s, owner), a.name.Display)
		case s.IsOperator(k.Print.Own()) && !s.IsOperator(a.identity):
			return a.doubtf(a.operatorKeyHint(),
				"line %d has the key of an operator, and %s is not an operator", k.Line, a.name.Display)
		case banned:
			return a.doubtf("To lift the ban: moniker admin ban remove "+string(k.Print), "the key on line %d is banned", k.Line)
		}
	}
	return nil
}

// operatorKeyHint returns advice for a listed key that is an operator of its own.
func (a account) operatorKeyHint() string {
	return fmt.Sprintf("A sync takes that key's rights, and the next sync adds the key.\n"+
		"If %s should have these rights: moniker admin operator add %s", a.name.Display, cli.QuoteArg(a.name.Display))
}

// keyConflictHint returns advice for a listed key that belongs to another account. It never advises to erase a
// colleague who is in the file and has logged in.
func (p *planner) keyConflictHint(a account, key id.Fingerprint, owner id.Identity) string {
	if key != owner.First() {
		effect := "To free the key for a new account"
		if a.nickOwner(p.state) != "" {
			effect = "To let the key read the direct messages of " + a.name.Display
		}
		return joinLines("Correct the line, or delete it if the key was lost.", a.nickOwnerHint(p.state),
			effect+", run this and sync again: "+keyAddCommand(a.name.Display, key))
	}
	const correct = "An account keeps its first key. Correct the line, or use a new key."
	erase := "If the key's account was a mistake, erase it, with its messages: moniker admin person forget " + string(owner)
	switch {
	case !isInAnyRoom(p.state, owner):
		return joinLines(correct, erase, "That account has never logged in, or has left all its rooms.")
	case p.named[owner]:
		erase = ""
	}
	return joinLines(correct, a.nickOwnerHint(p.state), erase)
}

// nickOwnerHint returns advice on releasing the account's nickname if its lines have no key of the nickname's owner.
// Otherwise it returns "".
func (a account) nickOwnerHint(s *fsm.State) string {
	owner := a.nickOwner(s)
	if owner == "" || a.listsKeyOf(s, owner) {
		return ""
	}
	release := "moniker admin nick release " + cli.QuoteArg(a.name.Display)
	if team, ofTeam := s.TeamNick(owner); ofTeam && team.Key == a.name.Key { // a team nickname cannot be released
		return fmt.Sprintf("If the %s who has the nickname now is another user, first sync without that name's lines, and run: %s", a.name.Display, release)
	}
	return fmt.Sprintf("If the %s who has the nickname now is another user: %s", a.name.Display, release)
}

func keyAddCommand(user string, key id.Fingerprint) string {
	return "moniker admin key add " + cli.QuoteArg(user) + " " + string(key)
}

func releaseNickHint(name string) string {
	return "To free the nickname: moniker admin nick release " + cli.QuoteArg(name)
}

// joinLines joins the lines that are not empty.
func joinLines(lines ...string) string {
	return strings.Join(slices.DeleteFunc(slices.Clone(lines), func(line string) bool { return line == "" }), "\n")
}
