package admin

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/keyring"
	"moniker/fsm/lease"
	"moniker/fsm/users"
	"moniker/sshfront/text/render"
)

// recentDays is how many days a user counts as recently active after the user's last session.
const recentDays = 30

// outdatedClientJSON is a login key whose client has not learned the next host key.
type outdatedClientJSON struct {
	Nick     nullString     `json:"nick"` // the user's latest nickname
	Identity id.Identity    `json:"identity"`
	Key      id.Fingerprint `json:"key"`
	Online   bool           `json:"online"` // the key has a session
	LastSeen timestamp      `json:"last_seen"`
	Bot      bool           `json:"bot"`
}

// hostKeyAdoption summarizes which recent users have not yet learned a host key. It excludes guests, because they
// have no login key.
type hostKeyAdoption struct {
	recentUsers  int
	pendingUsers int                  // number of users with at least one client that has not learned the host key
	pending      []outdatedClientJSON // sorted by nickname
	now          timestamp
}

// measureHostKeyAdoption finds the recent users who have not learned hostKey. It reads the users in groups, so that
// it does not lock the state for long.
func measureHostKeyAdoption(node Node, hostKey id.Fingerprint) hostKeyAdoption {
	l := hostKeyAdoption{pending: []outdatedClientJSON{}}
	pending := l.pending
	for group := range lease.Groups {
		node.View(func(s *fsm.State) {
			l.now = timestamp(s.Clock())
			for p := range s.Users().In(group) {
				l.addUser(s, p, hostKey)
			}
		})
		// move the results out after each group, so that no append copies a long list while the state is locked
		pending, l.pending = append(pending, l.pending...), nil
	}
	l.pending = pending
	slices.SortFunc(l.pending, func(a, b outdatedClientJSON) int {
		return cmp.Or(cmp.Compare(a.Nick, b.Nick), cmp.Compare(a.Key, b.Key))
	})
	return l
}

// addUser counts p if p is a recent user, and records the user's login keys whose clients have not learned hostKey.
// It considers only the keys that were recently used or added, and the key that was used last.
func (h *hostKeyAdoption) addUser(s *fsm.State, p users.User, hostKey id.Fingerprint) {
	const recent = recentDays * 24 * 60 * id.Minute
	sessions, keys := s.Lease().SessionsOf(p.ID), s.Keys().OfUser(p.ID)
	if p.ID.Guest() || len(keys) == 0 || (len(sessions) == 0 && s.Time().Sub(p.LastSeen) > recent) {
		return
	}
	before := len(h.pending)
	last := slices.MaxFunc(keys, func(a, b keyring.Key) int { return cmp.Compare(a.Used, b.Used) })
	_, bot := s.Bots().Get(p.ID)
	for _, k := range keys {
		online := slices.ContainsFunc(sessions, func(sid id.Session) bool {
			row, _ := s.Lease().Session(sid)
			return row.Print() == k.Print
		})
		seen := k.Used
		if (seen == 0 && k.First()) || len(keys) == 1 { // the state records login times per key only after a user has added a second key
			seen = p.LastSeenWall
		}
		if (online || k == last || id.Duration(s.Clock()-max(seen, k.Wall)) <= recent) && !s.KnowsHostKey(k.Print, hostKey) {
			h.pending = append(h.pending, outdatedClientJSON{nullString(p.Nick), p.ID, k.Print, online, timestamp(seen), bot})
		}
	}
	h.recentUsers++
	if len(h.pending) > before {
		h.pendingUsers++
	}
}

const (
	lockedOutWarning = "A client without it refuses to connect."
	pendingListHint  = "To list the users: moniker admin hostkey pending"
)

// summary returns a sentence that says how many users' clients have not learned the host key. The sentence begins in
// lower case, so that it can be used in errors.
func (h hostKeyAdoption) summary() string {
	users := fmt.Sprintf("of %s in the last %d days", render.Plural(h.recentUsers, "user"), recentDays)
	if h.pendingUsers == 1 {
		return users + ", 1 has not learned the new key."
	}
	return fmt.Sprintf("%s, %d have not learned the new key.", users, h.pendingUsers)
}

// capitalizedSummary returns the summary with its first letter in upper case.
func (h hostKeyAdoption) capitalizedSummary() string {
	s := h.summary()
	return strings.ToUpper(s[:1]) + s[1:]
}

// summaryWithHint returns a line that says how many users' clients have not learned the host key. If there are
// such users, it adds a hint on how to list them.
func (h hostKeyAdoption) summaryWithHint() string {
	if h.pendingUsers == 0 {
		return h.capitalizedSummary() + "\n"
	}
	return h.capitalizedSummary() + "\n  " + pendingListHint + "\n"
}

func (h hostKeyAdoption) columns() []column[outdatedClientJSON] {
	return []column[outdatedClientJSON]{
		{title: "NAME", cell: func(p outdatedClientJSON) string { return p.Nick.orDash() }},
		{title: "KEY", cell: func(p outdatedClientJSON) string { return shortKey(p.Key) }},
		{title: "LAST SEEN", cell: func(p outdatedClientJSON) string {
			if p.Online {
				return "online"
			}
			return p.LastSeen.format(h.now)
		}},
		{title: "BOT", cell: func(p outdatedClientJSON) string { return yesNo(p.Bot) }},
	}
}
