package screen

import (
	"slices"
	"strings"
	"time"

	"moniker/fsm/id"
	"moniker/sshfront/lang"
	"moniker/sshfront/render"
)

const (
	maxInLine = 100 // users; the next one begins another line
	maxNamed  = 8   // of those who did the same
)

// presenceLine lists the users who joined and left within a minute. The line is shown below
// all others and changes, until another line is shown below it or the minute is over.
type presenceLine struct {
	who     []presence // in the order in which they first joined or left
	clock   string     // when the first did
	until   time.Time  // zero: there is no line
	changed bool       // since it was drawn
}

// presence is what a user did first, and last.
type presence struct {
	who         id.Identity
	nick        string
	first, last Move
}

// Move is what a user did.
type Move byte

// Moves.
const (
	Joined Move = iota + 1
	Left
)

// add records that a user joined or left. It reports false if the line has no room for them.
func (c *presenceLine) add(who id.Identity, nick string, m Move) bool {
	i := slices.IndexFunc(c.who, func(o presence) bool { return o.who == who })
	switch {
	case i >= 0:
		c.who[i].nick, c.who[i].last = nick, m
	case len(c.who) == maxInLine:
		return false
	default:
		c.who = append(c.who, presence{who, nick, m, m})
	}
	return true
}

// text returns "carol left, mallory joined and left". Users who did the same are listed together.
func (c *presenceLine) text(l lang.Lang) string {
	var order [][2]Move
	names := map[[2]Move][]string{}
	for _, o := range c.who {
		moves := [2]Move{o.first, o.last}
		if names[moves] == nil {
			order = append(order, moves)
		}
		names[moves] = append(names[moves], o.nick)
	}
	var all []string
	for _, moves := range order {
		all = append(all, did(l, list(l, names[moves]), moves))
	}
	return strings.Join(all, ", ")
}

// did says what users did first, and last.
func did(l lang.Lang, users string, moves [2]Move) string {
	switch moves {
	case [2]Move{Joined, Joined}:
		return l.Text("%s joined", users)
	case [2]Move{Joined, Left}:
		return l.Text("%s joined and left", users)
	case [2]Move{Left, Joined}:
		return l.Text("%s left and came back", users)
	}
	return l.Text("%s left", users)
}

// list returns "a", "a and b", or "a, b and c", and leaves out the end of a long list.
func list(l lang.Lang, names []string) string {
	switch last := len(names) - 1; {
	case last == 0:
		return names[0]
	case last < maxNamed:
		return l.Text("%s and %s", strings.Join(names[:last], ", "), names[last])
	}
	return l.Text("%s and %d more", strings.Join(names[:maxNamed-1], ", "), len(names)-maxNamed+1)
}

// Presence shows that a user joined or left. A terminal that cannot change a line gets it when it
// is finished, and a program gets one line for each user.
func (s *Screen) Presence(who id.Identity, nick string, at id.Wall, m Move) {
	if !s.Prefs.joins {
		return
	}
	c := &s.presence
	if !c.add(who, nick, m) {
		s.finishGathered()
		c.add(who, nick, m)
	}
	if c.until.IsZero() {
		c.clock, c.until = s.stamp(at), time.Now().Add(s.shared.gather)
	}
	if s.Plain() {
		s.finishGathered()
	}
	c.changed = true // it is drawn once for all events of a batch
}

// Due returns when Tick must be called, or zero.
func (s *Screen) Due() time.Time {
	if at := s.desktop.due(); !at.IsZero() && (s.presence.until.IsZero() || at.Before(s.presence.until)) {
		return at
	}
	return s.presence.until
}

// Tick finishes the line of joins and leaves if its time is over, and sends a notification that has waited.
func (s *Screen) Tick(now time.Time) {
	s.notifyOfHeld(now)
	if at := s.presence.until; !at.IsZero() && !now.Before(at) {
		s.finishGathered()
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

// finishGathered makes finished lines of the reactions, joins and leaves that have gathered, before
// anything else is shown.
func (s *Screen) finishGathered() {
	s.FinishReactions()
	if !s.presence.until.IsZero() {
		s.above = s.appendPresenceLine(s.above)
		s.presence = presenceLine{}
		s.showPresenceLine()
	}
}

func (s *Screen) appendPresenceLine(dst []byte) []byte {
	return render.System(dst, s.style, s.presence.clock, s.presence.text(s.Prefs.Lang), false)
}
