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
	"moniker/fsm/people"
	"moniker/sshfront/render"
)

// recentDays is for how long after the last session a user counts as recent.
const recentDays = 30

// pendingJSON is a login key whose client has not learned the next host key.
type pendingJSON struct {
	Nick     text           `json:"nick"` // the user's latest name
	Identity id.Identity    `json:"identity"`
	Key      id.Fingerprint `json:"key"`
	Online   bool           `json:"online"` // the key has a session
	Seen     stamp          `json:"last_seen"`
	Bot      bool           `json:"bot"`
}

// learners says how far the recent users are with a host key. Guests are left out, because they have no key.
type learners struct {
	known   bool          // the cluster records who learns; if not, all recent users are pending
	recent  int           // users
	behind  int           // users with a key in pending
	pending []pendingJSON // by name
	now     stamp
}

// countLearners reads the users in groups, so that it does not lock the state for long.
func countLearners(node Node, hostKey id.Fingerprint) learners {
	l := learners{pending: []pendingJSON{}}
	pending := l.pending
	for group := range lease.Groups {
		node.View(func(s *fsm.State) {
			l.known, l.now = s.Level() >= fsm.KindLearnHostKey.Level(), stamp(s.Clock())
			for p := range s.People().In(group) {
				l.add(s, p, hostKey)
			}
		})
		pending, l.pending = append(pending, l.pending...), nil // so that a long list is not copied under the lock
	}
	l.pending = pending
	slices.SortFunc(l.pending, func(a, b pendingJSON) int { return cmp.Or(cmp.Compare(a.Nick, b.Nick), cmp.Compare(a.Key, b.Key)) })
	return l
}

// add counts a user who is recent. Of several keys, those count that were used or added recently, and the one that was used last.
func (l *learners) add(s *fsm.State, p people.Person, hostKey id.Fingerprint) {
	const recent = recentDays * 24 * 60 * id.Minute
	sessions := s.Lease().Of(p.ID)
	if p.ID.Guest() || (len(sessions) == 0 && s.Time().Sub(p.Seen) > recent) {
		return
	}
	keys, before := s.Keys().Of(p.ID), len(l.pending)
	last := slices.MaxFunc(keys, func(a, b keyring.Key) int { return cmp.Compare(a.Used, b.Used) })
	_, bot := s.Bots().Get(p.ID)
	for _, k := range keys {
		online := slices.ContainsFunc(sessions, func(sid id.Session) bool {
			row, _ := s.Lease().Session(sid)
			return row.Print() == k.Print
		})
		seen := k.Used
		if (seen == 0 && k.First()) || len(keys) == 1 { // logins are recorded only once a user has a second key
			seen = p.Wall
		}
		if (online || k == last || id.Duration(s.Clock()-max(seen, k.Wall)) <= recent) && !s.KnowsHostKey(k.Print, hostKey) {
			l.pending = append(l.pending, pendingJSON{text(p.Nick), p.ID, k.Print, online, stamp(seen), bot})
		}
	}
	l.recent++
	if len(l.pending) > before {
		l.behind++
	}
}

const (
	lockedOut   = "A client without it refuses to connect."
	listPending = "To list the users: moniker admin hostkey pending"
)

// summary says how many users have not learned the key. It begins in lower case, as errors do.
func (l learners) summary() string {
	users := fmt.Sprintf("of %s in the last %d days", render.Plural(l.recent, "user"), recentDays)
	switch {
	case !l.known:
		return fmt.Sprintf("%s, any may lack the new key. To know who does, the cluster needs feature level %d.", users, fsm.KindLearnHostKey.Level())
	case l.behind == 1:
		return users + ", 1 has not learned the new key."
	}
	return fmt.Sprintf("%s, %d have not learned the new key.", users, l.behind)
}

// sentence is summary for the start of a line.
func (l learners) sentence() string {
	s := l.summary()
	return strings.ToUpper(s[:1]) + s[1:]
}

// advice returns lines with the summary and the command that lists the users.
func (l learners) advice() string {
	if !l.known || l.behind == 0 {
		return l.sentence() + "\n"
	}
	return l.sentence() + "\n  " + listPending + "\n"
}

func (l learners) columns() []column[pendingJSON] {
	return []column[pendingJSON]{
		{title: "NAME", cell: func(p pendingJSON) string { return p.Nick.orDash() }},
		{title: "KEY", cell: func(p pendingJSON) string { return short(p.Key) }},
		{title: "LAST SEEN", cell: func(p pendingJSON) string {
			if p.Online {
				return "online"
			}
			return p.Seen.clock(l.now)
		}},
		{title: "BOT", cell: func(p pendingJSON) string { return yesNo(p.Bot) }},
	}
}
