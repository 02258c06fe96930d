package team

import (
	"fmt"

	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/fsm/setting"
	"moniker/sshfront/text/render"
)

// bytesPerRow is an upper bound on the size of one key, or of one nickname and its user record, as charged against
// the limit.all.people.bytes setting.
const bytesPerRow = 2500

// CheckLength returns an error if a file has more keys, or more skipped lines, than the allowlist can hold. A plan for
// that file could put thousands of accounts in doubt. A file that is no longer than the present list passes even a
// lowered limit, so that it can still remove keys.
func CheckLength(s *fsm.State, users []*User) error {
	var lines, keys, skipped int
	for _, user := range users {
		lines += len(user.Keys) + len(user.Skipped)
		skipped += len(user.Skipped)
		for _, k := range user.Keys {
			if _, valid := s.Keys().Who(k.Print); valid { // a removed key takes no room
				keys++
			}
		}
	}
	limit := s.Settings().Get(setting.LimitAllowed)
	if max(keys, skipped) <= max(int(limit), s.Bans().AllowedLen()) {
		return nil
	}
	return cli.Failf(fmt.Sprintf("To allow more: moniker admin setting set %s %d", setting.LimitAllowed, lines),
		"nothing was changed, because the file has %s entries, and the limit is %s.", render.Thousands(int64(lines)), render.Thousands(limit))
}

// demand is what an account adds to an amount that a setting limits.
type demand struct {
	limit          setting.Name
	what           string
	current, added int
}

// demands returns the most that the account can add under each limit of the whole cluster.
func (a account) demands(s *fsm.State) []demand {
	var users, names, entries int
	if _, known := s.Users().Get(a.identity); !known {
		users++
	}
	if a.nickOwner(s) == "" {
		names++
	}
	for _, k := range a.keys {
		if _, listed := s.Listing(k.Print); !listed {
			entries++
		}
	}
	keyRows := 2 * a.countNewKeys(s) // adding an account's second key also creates a row for its first key
	currentNames, _ := s.Lease().Counts()
	return []demand{
		{setting.LimitAllowed, "keys on the allowlist", s.Bans().AllowedLen(), entries},
		{setting.LimitAllNames, "nicknames", currentNames, names},
		// existing users without a nickname are not counted, because they can be evicted
		{setting.LimitPeople, "users", min(currentNames, s.Users().Len()), users},
		{setting.LimitAllKeys, "keys", s.Keys().Len() + s.Keys().Codes(), keyRows},
		{setting.LimitPeopleBytes, "bytes of user data", s.UserBytes(), (names + keyRows) * bytesPerRow},
	}
}

func (a account) countNewKeys(s *fsm.State) (n int) {
	for _, k := range a.keys {
		if !a.hasKey(s, k.Print) {
			n++
		}
	}
	return n
}

// budget shares the room under the cluster's limits among the accounts of a file. Planned removals make no room,
// because they are applied last.
type budget struct {
	wanted   map[setting.Name]int // by all accounts, so that an advised limit suffices for the whole file
	reserved map[setting.Name]int
}

func newBudget(s *fsm.State, accounts []account) budget {
	b := budget{map[setting.Name]int{}, map[setting.Name]int{}}
	for _, a := range accounts {
		for _, d := range a.demands(s) {
			b.wanted[d.limit] += d.added
		}
	}
	return b
}

// reserve reserves room for all additions to an account, or returns a doubt and reserves nothing.
func (b budget) reserve(s *fsm.State, a account) *Doubt {
	keys := demand{setting.LimitKeys, "keys of this user", len(s.Keys().OfUser(a.identity)), a.countNewKeys(s)}
	demands := a.demands(s)
	for _, d := range append([]demand{keys}, demands...) {
		limit := s.Settings().Get(d.limit)
		if d.added > 0 && int64(d.current+b.reserved[d.limit]+d.added) > limit {
			needed := d.current + max(d.added, b.wanted[d.limit])
			return a.doubtf(fmt.Sprintf("To allow more: moniker admin setting set %s %d", d.limit, needed),
				"the cluster needs room for %d %s, old and new ones together, and the limit is %d", needed, d.what, limit)
		}
	}
	for _, d := range demands {
		b.reserved[d.limit] += d.added
	}
	return nil
}
