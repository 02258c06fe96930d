package team

import (
	"cmp"
	"fmt"

	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/fsm/setting"
)

// bytesPerRow is an upper bound on the size of one key, or of one nickname and its user record, as charged against
// the limit.all.people.bytes setting.
const bytesPerRow = 2500

// checkLimits returns an error if adding the accounts and their keys could exceed a limit. Planned removals are not
// subtracted, because they are applied last.
func checkLimits(s *fsm.State, accounts []account) error {
	var users, names, keyRows, entries int
	for _, a := range accounts {
		if _, known := s.People().Get(a.identity); !known {
			users++
		}
		if s.Lease().Row(a.name.Key).Owner == "" {
			names++
		}
		keys := 0
		for _, k := range a.keys {
			if !a.hasKey(s, k.Print) {
				keys++
			}
			if _, listed := s.Listing(k.Print); !listed {
				entries++
			}
		}
		if err := checkLimit(s, setting.LimitKeys, "keys of "+a.name.Display, len(s.Keys().Of(a.identity)), keys); err != nil {
			return err
		}
		keyRows += 2 * keys // adding an account's second key also creates a row for its first key
	}
	currentNames, _ := s.Lease().Counts()
	return cmp.Or(
		checkLimit(s, setting.LimitAllowed, "keys on the allowlist", s.Bans().AllowedLen(), entries),
		checkLimit(s, setting.LimitAllNames, "nicknames", currentNames, names),
		// existing users without a nickname are not counted, because they can be evicted
		checkLimit(s, setting.LimitPeople, "users", min(currentNames, s.People().Len()), users),
		checkLimit(s, setting.LimitAllKeys, "keys", s.Keys().Len()+s.Keys().Codes(), keyRows),
		checkLimit(s, setting.LimitPeopleBytes, "bytes of user data", s.PeopleBytes(), (names+keyRows)*bytesPerRow),
	)
}

func checkLimit(s *fsm.State, name setting.Name, what string, current, added int) error {
	limit := s.Settings().Get(name)
	if added == 0 || int64(current+added) <= limit {
		return nil
	}
	return cli.Failf(fmt.Sprintf("To allow more: moniker admin setting set %s %d", name, current+added),
		"the cluster needs room for %d %s, old and new ones together, and the limit is %d.", current+added, what, limit)
}
