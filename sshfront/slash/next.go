package slash

import (
	"slices"
	"strings"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/sshfront/chat"
)

// NextKey is the Line.Key value for Alt-A, the shortcut for /next. The values for Alt-1 to Alt-9 are "1" to "9".
const NextKey = "a"

// ReplyKey is the Line.Key value for Alt-Up, if the lowest message on the screen is from another place.
const ReplyKey = "p"

// BackKey begins the Line.Key value for Esc, if it undoes the move of ReplyKey. The place to return to follows.
const BackKey = "<"

// ParseKey returns the Line for a keyboard shortcut that switches places. draft is the text of the prompt when the
// key was pressed. ParseKey returns false for an unknown shortcut.
func ParseKey(key, draft string) (Line, bool) {
	l := Parse("/next")
	l.Typed = "Alt-A"
	l.Key = key
	l.Draft = draft
	if key == ReplyKey {
		l.Typed = "Alt-Up"
		l.command = newSlashPickCommand()
		l.command.Run = pickLowestMessage
		return l, true
	}
	if place, isBack := strings.CutPrefix(key, BackKey); isBack {
		l.Typed = "Esc"
		l.command = newSlashPickCommand()
		l.command.Run = func(c Call) Outcome { return returnTo(c, place) }
		return l, true
	}
	if len(key) == 1 && key[0] >= '1' && key[0] <= '9' {
		l.Typed = "Alt-" + key
		l.command = Command{Moves: true, Reads: alwaysTrue, Run: func(c Call) Outcome { return switchToNumberedRoom(c, int(key[0]-'0')) }}
		return l, true
	}
	return l, key == NextKey
}

// Next reports whether the line switches to the next unread place. The user cannot know that destination in advance.
func (l Line) Next() bool { return l.command.Name == "next" && l.args == "" && !l.indented }

// Parts reports whether the line is /part.
func (l Line) Parts() bool { return l.command.Name == "part" }

// Quits reports whether the line is /quit.
func (l Line) Quits() bool { return l.command.Name == "quit" }

func runSlashNext(c Call) Outcome {
	if c.NextUnread != nil {
		if place, with := c.NextUnread(); place != "" {
			return Outcome{Go: place, PartnerNick: with}
		}
	}
	out := returnTo(c, c.Round)
	if out.Refused || c.Round == c.Place {
		return c.refusef("Nothing is unread.")
	}
	out.Answer = c.Lang.Text("Nothing else is unread, so you are back where you began.")
	return out
}

// returnTo goes to a place in which the user has been.
func returnTo(c Call, place string) Outcome {
	with, open := "", false
	c.View(func(st *fsm.State) {
		with = chat.PartnerNick(st, place, c.Who)
		open = with != "" || st.Rooms().In(place, c.Who)
	})
	if !open {
		return c.refusef("You cannot go back, so you are still in %s.", c.PlaceTitle())
	}
	return Outcome{Go: place, PartnerNick: with}
}

// numberedRooms returns the user's rooms that Alt-1 to Alt-9 switch to. They are in join order, so that joining
// another room does not renumber them.
func numberedRooms(st *fsm.State, who id.Identity) []string {
	since := func(name string) id.Event {
		m, _ := st.Rooms().Member(room.Participant{Place: name, Who: who})
		return m.Since
	}
	all := slices.Clone(st.Rooms().OfUser(who))
	slices.SortStableFunc(all, func(a, b string) int { return since(a).Compare(since(b)) })
	return all[:min(len(all), 9)]
}

func switchToNumberedRoom(c Call, n int) Outcome {
	all := fsm.Query(c.View, func(st *fsm.State) []string { return numberedRooms(st, c.Who) })
	switch {
	case n > len(all):
		return c.refusef("You have no room with the number %d. /rooms shows the numbers.", n)
	case all[n-1] == c.Place:
		return c.answerf("You are already in %s.", c.Place)
	}
	return Outcome{Go: all[n-1]}
}
