package screen

import (
	"slices"
	"strings"
	"time"
	"unique"

	"moniker/fsm/id"
	"moniker/sshfront/text/lang"
	"moniker/sshfront/text/render"
)

const (
	maxUsersPerLine = 100 // maximum number of users in one line of joins and leaves
	maxListedNicks  = 8   // nicknames listed per group before the list is cut with "and N more"
)

// presenceLine lists the users who joined or left within a minute. It is the last line on the screen and is updated
// in place, until another line is printed or the minute is over.
type presenceLine struct {
	users   []userPresence // the users, ordered by their first join or leave
	clock   string         // formatted time of the first join or leave
	until   time.Time      // when the line becomes final; zero if there is no line
	changed bool           // the line has changed since it was last drawn
}

// userPresence holds a user's first and last join or leave within a presenceLine.
type userPresence struct {
	user        unique.Handle[namedUser] // All sessions in a room list the same users, so they share one copy.
	first, last PresenceChange
}

// namedUser is a user with the nickname that the line shows.
type namedUser struct {
	who  id.Identity
	nick string
}

// PresenceChange is a change of a user's membership or connection.
type PresenceChange byte

// The kinds of presence change.
const (
	Joined PresenceChange = iota + 1
	Left
	CameOnline
	WentOffline
)

// asMembership returns Joined for any arrival, and Left for any departure.
func (m PresenceChange) asMembership() PresenceChange {
	if m == Joined || m == CameOnline {
		return Joined
	}
	return Left
}

func (m PresenceChange) isMembership() bool { return m == Joined || m == Left }

// merge records a later change. A change of the connection never hides a change of the membership, which decides who
// reads the room.
func (u *userPresence) merge(m PresenceChange) {
	switch {
	case m.isMembership() && !u.first.isMembership():
		u.first, u.last = m, m
	case !m.isMembership() && u.last == Left:
	case m == CameOnline && u.first.isMembership():
		u.last = Joined
	default:
		u.last = m
	}
}

// add records that a user joined or left. It returns false if the line is full.
func (c *presenceLine) add(who id.Identity, nick string, m PresenceChange) bool {
	user := unique.Make(namedUser{who, nick})
	i := slices.IndexFunc(c.users, func(o userPresence) bool { return o.user.Value().who == who })
	switch {
	case i >= 0:
		c.users[i].user = user
		c.users[i].merge(m)
	case len(c.users) == maxUsersPerLine:
		return false
	default:
		c.users = append(c.users, userPresence{user, m, m})
	}
	return true
}

// text formats the line, for example "carol left, mallory joined and left". Users with the same changes are grouped.
func (c *presenceLine) text(l lang.Lang) string {
	var order [][2]PresenceChange
	names := map[[2]PresenceChange][]string{}
	for _, o := range c.users {
		moves := [2]PresenceChange{o.first, o.last}
		if names[moves] == nil {
			order = append(order, moves)
		}
		names[moves] = append(names[moves], o.user.Value().nick)
	}
	var all []string
	for _, moves := range order {
		all = append(all, formatPresenceChanges(l, formatNickList(l, names[moves]), moves))
	}
	return strings.Join(all, ", ")
}

// formatPresenceChanges describes the first and last change of a group of users, for example "bob joined and left".
func formatPresenceChanges(l lang.Lang, users string, moves [2]PresenceChange) string {
	switch moves {
	case [2]PresenceChange{Joined, Joined}:
		return l.Text("%s joined", users)
	case [2]PresenceChange{Joined, Left}:
		return l.Text("%s joined and left", users)
	case [2]PresenceChange{Left, Joined}:
		return l.Text("%s left and came back", users)
	case [2]PresenceChange{Joined, WentOffline}, [2]PresenceChange{Left, WentOffline}:
		return l.Text("%s joined and went offline", users)
	case [2]PresenceChange{CameOnline, CameOnline}:
		return l.Text("%s came online", users)
	case [2]PresenceChange{CameOnline, WentOffline}:
		return l.Text("%s came online and went offline", users)
	case [2]PresenceChange{WentOffline, CameOnline}:
		return l.Text("%s went offline and came back", users)
	case [2]PresenceChange{WentOffline, WentOffline}:
		return l.Text("%s went offline", users)
	}
	return l.Text("%s left", users)
}

// formatNickList returns "a", "a and b", or "a, b and c", and leaves out the end of a long list.
func formatNickList(l lang.Lang, names []string) string {
	switch last := len(names) - 1; {
	case last == 0:
		return names[0]
	case last < maxListedNicks:
		return l.Text("%s and %s", strings.Join(names[:last], ", "), names[last])
	}
	return l.Text("%s and %d more", strings.Join(names[:maxListedNicks-1], ", "), len(names)-maxListedNicks+1)
}

// ShowPresence shows that a user joined or left. Joins and leaves are coalesced into one line. A terminal that cannot
// redraw gets the line once it is final, and a program gets a separate line for each user.
func (s *Screen) ShowPresence(who id.Identity, nick string, at id.Wall, m PresenceChange) {
	if !s.Prefs.joins {
		return
	}
	if !s.Kind.IsTerminal() { // Programs parse these lines, and know only "joined" and "left".
		m = m.asMembership()
	}
	c := &s.presence
	if !c.add(who, nick, m) {
		s.flushCoalescedLines()
		c.add(who, nick, m)
	}
	if c.until.IsZero() {
		c.clock, c.until = s.timestampLine(at), time.Now().Add(s.shared.coalescePeriod)
	}
	if !s.Kind.HasPrompt() {
		s.flushCoalescedLines()
	}
	c.changed = true // The line is drawn once per batch of events.
}

// NextDeadline returns when Tick must be called, or zero.
func (s *Screen) NextDeadline() time.Time {
	if at := s.desktop.summaryDeadline(); !at.IsZero() && (s.presence.until.IsZero() || at.Before(s.presence.until)) {
		return at
	}
	return s.presence.until
}

// Tick finalizes the line of joins and leaves if it has expired, and sends the summary of suppressed notifications if
// it is due.
func (s *Screen) Tick(now time.Time) {
	s.notifySuppressedCount(now)
	if at := s.presence.until; !at.IsZero() && !now.Before(at) {
		s.flushCoalescedLines()
	}
}

// showPresenceLine draws the line of joins and leaves while it can still change.
func (s *Screen) showPresenceLine() {
	s.presence.changed = false
	if s.presence.until.IsZero() {
		s.Editor.SetLatest(nil)
	} else {
		s.Editor.SetLatest(s.appendPresenceLine(nil))
	}
}

// flushCoalescedLines prints the coalesced reactions, joins and leaves as final lines. It must be called before any
// other line is printed.
func (s *Screen) flushCoalescedLines() {
	s.FlushReactions()
	if !s.presence.until.IsZero() {
		s.above = s.appendPresenceLine(s.above)
		s.presence = presenceLine{}
		s.showPresenceLine()
	}
}

func (s *Screen) appendPresenceLine(dst []byte) []byte {
	return render.System(dst, s.style, s.presence.clock, s.presence.text(s.Prefs.Lang), false)
}
