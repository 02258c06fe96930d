package team

import (
	"fmt"
	"slices"
	"strings"

	"moniker/cmd/moniker/cli"
	"moniker/fsm/id"
)

const lockedOutHint = "If a key was lost, replace or delete its line first. If the user was erased, as by /forget, delete their lines."

// question holds the reasons why the changes to an account need consent. Each change could give one user access to
// another user's messages.
type question struct {
	reasons, advice []string

	// --yes does not answer a question with one of these flags, because a job would swap accounts unnoticed.
	takesKey  bool // a key would move from another account
	contested bool // the file has a key of the account under another nickname
}

func (q *question) addf(hint, format string, args ...any) {
	if reason := fmt.Sprintf(format, args...); !slices.Contains(q.reasons, reason) {
		q.reasons = append(q.reasons, reason)
	}
	if !slices.Contains(q.advice, hint) {
		q.advice = append(q.advice, hint)
	}
}

func (q *question) reason() string { return strings.Join(q.reasons, ", and because ") }

// isContested reports whether the file has a key of an existing account under another nickname.
func (p *planner) isContested(a account) bool {
	underAnotherNick := func(key id.Fingerprint) bool { return p.inFile[key] && !a.lists(key) }
	return accountExists(p.state, a.identity) && slices.ContainsFunc(p.state.Keys().Prints(a.identity), underAnotherNick)
}

// question returns the question about an account. It has no reasons if the changes need no consent.
func (p *planner) question(a account, contested bool) *question {
	s, q := p.state, &question{contested: contested}
	user := describeUser(s, a.identity)
	if a.isRenamed(s) {
		hint := fmt.Sprintf("Until you agree, the account's keys in the file log in under the old nickname.\n"+
			"If %s is another user, add a line with the old nickname, even without a key.", a.name.Display)
		q.addf(hint, "the account of %s would get the nickname %s, and keep its rooms and direct messages", user, a.name.Display)
	}
	_, member := s.TeamName(a.identity)
	exists := accountExists(s, a.identity)
	target := "the existing account of " + user + ", with its rights, rooms and direct messages"
	if q.contested {
		q.advice = append(q.advice, "The file has a key of "+user+" under another nickname. Check that no lines are swapped.")
	}
	for _, k := range a.keys {
		_, valid := s.Keys().Who(k.Print)
		owner, foreign := a.otherOwner(s, k.Print)
		unlisted := owner == a.identity && s.UnlistedKey(k.Print) && !a.isNew(s)
		switch {
		case foreign:
			q.takesKey = true
			from := describeUser(s, owner)
			to, hint := "a new account", a.newAccountHint(from)
			if exists {
				to, hint = target, a.nickOwnerHint(s)
			}
			q.addf(hint, "the key on line %d would move from %s to %s", k.Line, from, to)
		case !valid:
			q.addf("After a theft, first lock out the stolen key, or ban the user until its certificate expires.", "the key on line %d was removed and could log in again", k.Line)
		case unlisted && member:
			q.addf(lockedOutHint, "the key on line %d is locked out and could log in again", k.Line)
		case unlisted:
			q.addf(lockedOutHint, "%s had left and would get the old direct messages back", a.name.Display)
		case owner != a.identity && exists && (q.contested || !a.isInTeam(s)):
			q.addf(a.nickOwnerHint(s), "the new key on line %d would get %s", k.Line, target)
		}
	}
	return q
}

// newAccountHint returns the advice for a key that would move from another user to a new account. --confirm answers
// whichever question the file raises, and without that user's lines the question would be about a rename.
func (a account) newAccountHint(from string) string {
	return fmt.Sprintf("Check the nickname, because a new account keeps its first key for good.\n"+
		"Do not agree if %[1]s already has an account under another nickname.\n"+
		"Keep the lines of %[2]s until you have agreed. Otherwise %[1]s can get the account of %[2]s.", a.name.Display, from)
}

// confirmHint returns the last line of advice for a doubt that becomes a question after another command.
func (a account) confirmHint() string {
	return "Then repeat the command with: --confirm " + cli.QuoteArg(a.name.Display)
}
