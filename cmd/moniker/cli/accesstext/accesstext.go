// Package accesstext has the texts that tell an operator who may log in, and which command changes that. The start of
// a node, `restore`, `recover` and `admin` share them.
//
// The parameter admin is the start of a command line that reaches the node, such as "moniker admin --dir data".
package accesstext

import (
	"moniker/fsm"
	"moniker/fsm/setting"
)

// Suspension names the condition that fsm.State.LoginsSuspended reports, for use within a sentence.
const Suspension = "logins are suspended after a restore"

// Suspended returns the lines that explain a suspension of logins, with the commands that end it.
func Suspended(admin string) []string {
	reason := "Logins are suspended after a restore, because a key may have been removed since the data was saved."
	return append([]string{reason}, Resume(admin)...)
}

// Resume returns a line for each command that ends a suspension of logins.
func Resume(admin string) []string {
	return []string{
		"To admit the restored keys, even those removed since: " + admin + " setting set allowlist 1",
		"To admit the keys in a file: " + admin + " allow sync FILE",
		"To admit your team: " + admin + " team sync FILE",
	}
}

// Advice returns the lines for a server that admits nobody or any key. It returns nil for a server that admits the
// keys that an operator has listed.
func Advice(s *fsm.State, admin string) []string {
	switch {
	case s.LoginsSuspended():
		return Suspended(admin)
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
