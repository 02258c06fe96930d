package chat

import (
	"slices"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/sshfront/internal/ops"
)

// NextKey is the Key of Alt-A, which does what /next does. Those of Alt-1 to Alt-9 are their digits.
const NextKey = "a"

// ParseKey returns the line for a key that goes to another place. draft is the text of the prompt when the key
// was pressed. ParseKey reports false if there is no such key.
func ParseKey(key, draft string) (Line, bool) {
	l := Parse("/next")
	l.Typed = "Alt-A"
	l.Key = key
	l.Draft = draft
	if len(key) == 1 && key[0] >= '1' && key[0] <= '9' {
		l.Typed = "Alt-" + key
		l.command = Command{Moves: true, Reads: always, Run: func(c Call) Outcome { return goToNumber(c, int(key[0]-'0')) }}
		return l, true
	}
	return l, key == NextKey
}

// Next reports whether the line goes to the next unread place, which its author cannot know beforehand.
func (l Line) Next() bool { return l.command.Name == "next" && l.args == "" && !l.indented }

// Parts reports whether the line is /part.
func (l Line) Parts() bool { return l.command.Name == "part" }

func next(c Call) Outcome {
	if c.NextUnread != nil {
		if place, with := c.NextUnread(); place != "" {
			return Outcome{Go: place, With: with}
		}
	}
	with, open := "", false
	c.View(func(st *fsm.State) {
		with = ops.With(st, c.Round, c.Who)
		open = with != "" || st.Rooms().In(c.Round, c.Who)
	})
	if !open || c.Round == c.Place {
		return c.refusef("Nothing is unread.")
	}
	return Outcome{Go: c.Round, With: with, Answer: c.Lang.Text("Nothing else is unread, so you are back where you began.")}
}

// numbered returns the rooms of a user that have a key. They are in the order in which the user has
// joined them, so that a further room changes no number.
func numbered(st *fsm.State, who id.Identity) []string {
	since := func(name string) id.Event {
		m, _ := st.Rooms().Member(room.Participant{Place: name, Who: who})
		return m.Since
	}
	all := slices.Clone(st.Rooms().Of(who))
	slices.SortStableFunc(all, func(a, b string) int { return since(a).Compare(since(b)) })
	return all[:min(len(all), 9)]
}

func goToNumber(c Call, n int) Outcome {
	all := fsm.Query(c.View, func(st *fsm.State) []string { return numbered(st, c.Who) })
	switch {
	case n > len(all):
		return c.refusef("You have no room with the number %d. /rooms shows the numbers.", n)
	case all[n-1] == c.Place:
		return c.answerf("You are already in %s.", c.Place)
	}
	return Outcome{Go: all[n-1]}
}
