// Package accesstext has the texts that tell an operator who may log in, and which command changes that. The start of
// a node, `restore`, `recover` and `admin` share them.
//
// The parameter admin is the start of a command line that reaches the node, such as "moniker admin --dir data".
package accesstext

import (
	"slices"
	"strings"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/setting"
)

// Suspension names the condition that fsm.State.LoginsSuspended reports, for use within a sentence.
const Suspension = "logins are suspended after a restore or recovery"

const suspensionReason = "Logins are suspended after a restore or recovery, because a key may have been removed since the data was saved."

// Suspended returns the lines that explain a suspension of logins, with the commands that end it.
func Suspended(admin string) []string {
	return append([]string{suspensionReason}, Resume(admin)...)
}

// Resume returns a line for each command that ends a suspension of logins.
func Resume(admin string) []string {
	return []string{
		"To admit the earlier keys, even those removed since: " + admin + " setting set allowlist 1",
		"To admit the keys in a file: " + admin + " allow sync FILE",
		"To admit your team: " + admin + " team sync FILE",
	}
}

// Advice returns the lines for a server that admits nobody or any key. It returns nil for a server that admits the
// keys that an operator has listed.
func Advice(s *fsm.State, admin string) []string {
	switch {
	case s.LoginsSuspended():
		return slices.Concat([]string{suspensionReason}, operators(s, admin), Resume(admin))
	case s.Settings().Get(setting.Allowlist) == 0:
		return []string{"Any key may log in. To admit only your team's keys: " + admin + " team sync FILE"}
	case s.Bans().AllowedLen() == 0 && s.Members().OperatorsLen() == 0:
		return []string{
			"No key may log in yet. For a public server: " + admin + " setting set allowlist 0",
			"To admit your team, put a nickname and a public key on each line of a file: " + admin + " team sync FILE",
		}
	}
	return nil
}

// NewEpoch returns the advice for a server that was just restored or recovered. It names the operators of a public
// server too, although its logins are not suspended.
func NewEpoch(s *fsm.State, admin string) []string {
	if s.LoginsSuspended() {
		return Advice(s, admin)
	}
	return append(Advice(s, admin), operators(s, admin)...)
}

// operators returns the lines that name the operators of old data, or nil if there are none. No file says who is an
// operator, so no sync takes the rights from a colleague who has lost them since.
func operators(s *fsm.State, admin string) []string {
	var names []string
	for _, o := range s.Members().Operators() {
		names = append(names, operatorName(s, o.ID))
	}
	if len(names) == 0 {
		return nil
	}
	slices.Sort(names)
	return []string{
		"These users are operators, and can read all messages: " + strings.Join(names, ", "),
		"If one has lost these rights since, first run: " + admin + " operator remove NAME-OR-KEY",
	}
}

// operatorName begins with the word that `operator remove` takes, which is a nickname only for a member of the team.
func operatorName(s *fsm.State, who id.Identity) string {
	if name, ok := s.TeamNick(who); ok {
		return name.Display
	}
	key := string(who.First())
	if user, _ := s.Users().Get(who); user.Nick != "" {
		return key + " (" + user.Nick + ")"
	}
	return key
}
