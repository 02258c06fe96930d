package team

import (
	"cmp"
	"fmt"

	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/fsm/setting"
)

// bytesPerRow is more than a name with its user, or a key, counts against limit.all.people.bytes.
const bytesPerRow = 2500

// checkLimits returns an error if the additions for the accounts may pass a limit. Removals make no room,
// because they come last.
func checkLimits(s *fsm.State, accounts []account) error {
	var people, names, keyRows, entries int
	for _, a := range accounts {
		if _, known := s.People().Get(a.who); !known {
			people++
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
		if err := fits(s, setting.LimitKeys, "keys of "+a.name.Display, len(s.Keys().Of(a.who)), keys); err != nil {
			return err
		}
		keyRows += 2 * keys // an account's first key gets a row with the second
	}
	hasNames, _ := s.Lease().Counts()
	return cmp.Or(
		fits(s, setting.LimitAllowed, "keys on the allowlist", s.Bans().AllowedLen(), entries),
		fits(s, setting.LimitAllNames, "names", hasNames, names),
		fits(s, setting.LimitPeople, "users", min(hasNames, s.People().Len()), people), // users without a name give way
		fits(s, setting.LimitAllKeys, "keys", s.Keys().Len()+s.Keys().Codes(), keyRows),
		fits(s, setting.LimitPeopleBytes, "bytes about users", s.PeopleBytes(), (names+keyRows)*bytesPerRow),
	)
}

func fits(s *fsm.State, name setting.Name, what string, has, more int) error {
	limit := s.Settings().Get(name)
	if more == 0 || int64(has+more) <= limit {
		return nil
	}
	return cli.Failf(fmt.Sprintf("To allow more: moniker admin setting set %s %d", name, has+more),
		"the cluster needs room for %d %s, old and new ones together, and the limit is %d.", has+more, what, limit)
}
