package team

import (
	"fmt"

	"moniker/fsm"
)

// question returns the doubt that only the operator's consent resolves, or nil. An existing account continues unasked
// while its nickname and one working key stay. Any other change could give it to another person. The account's keys must
// not include removed keys.
func (a account) question(s *fsm.State) *Doubt {
	var doubt *Doubt
	switch user := describeUser(s, a.identity); {
	case a.isRenamed(s):
		advice := fmt.Sprintf("Until you agree, the account's keys in the file log in under the old nickname.\n"+
			"If %s is another user, add a line with the old nickname, even without a key.", a.name.Display)
		doubt = a.doubtf(advice, "the account of %s would get the nickname %s, and keep its rooms and direct messages", user, a.name.Display)
	case !accountExists(s, a.identity) || a.keepsWorkingKey(s):
		return nil
	case a.listsKeyOf(s, a.identity):
		const advice = "If a key was lost, replace or delete its line first. If the user was erased, delete their lines."
		doubt = a.doubtf(advice, "%s would return, and get the account back, with its rooms and direct messages", user)
	default:
		doubt = a.doubtf(a.nickOwnerHint(s), "only new keys would get the account of %s, with its rights, rooms and direct messages", user)
	}
	doubt.Question = true
	doubt.NeedsName = !a.listsKeyOf(s, a.identity)
	return doubt
}
