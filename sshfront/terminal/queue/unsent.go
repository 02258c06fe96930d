package queue

import (
	"moniker/fsm/draft"
	"moniker/fsm/id"
	"moniker/sshfront/chat"
	"moniker/sshfront/slash"
)

// UnknownPlace is the place of a line that was begun behind a switch that has not succeeded.
const UnknownPlace = "elsewhere"

// Unsent is a line that the cluster has not accepted.
type Unsent struct {
	Text     string
	Audience Audience
	Target   chat.Target // the selected message, and what the screen showed at the first key
	Held     bool        // the line is complete, and waits for the user's decision
	wasSaved bool        // the line comes from a draft that the cluster has stored
}

// Audience says for whom a line was typed.
type Audience struct {
	Place  string
	joined id.Event // tells the room from a later one with the same name; set when the user leaves the room
	behind int      // number of the pending switch that decides Place, or zero
	Astray bool     // the line may be meant for other readers, and is only offered for Place
	unseen change   // the changes that the user may not have seen at the first key
}

// Line is an entered and parsed Unsent.
type Line struct {
	slash.Line
	Audience Audience
	WasHeld  bool // the user has confirmed the line
	number   int  // set if the line may switch places
}

// held returns the line as a value that waits for the user's decision.
func (l Line) held() Unsent {
	u := Unsent{Text: l.Typed, Audience: l.Audience, Target: l.Target, Held: true}
	if !l.Points() { // The selection has stayed in the prompt.
		u.Target = withSelection(u.Target, chat.Target{})
	}
	return u
}

// PrecedesQuestion reports whether the line was begun before the user saw the last question, and so cannot answer it.
func (l Line) PrecedesQuestion() bool { return l.Audience.unseen&question != 0 }

// withSelection returns t with the selected message of another target.
func withSelection(t, from chat.Target) chat.Target {
	t.Pick, t.Prefilled = from.Pick, from.Prefilled
	return t
}

// isMessageCommand reports whether text is a command that acts on an existing message, such as /edit or /delete.
func isMessageCommand(text string) bool {
	l := slash.Parse(text)
	return l.Points() && !l.Plain()
}

// mayBeAstray reports whether the line is held for its audience, or will be when it is entered.
func (u Unsent) mayBeAstray() bool { return u.Audience.Astray || u.Audience.unseen&ofPlace != 0 }

// Encode returns the line as the cluster stores it.
func (u Unsent) Encode() string {
	return chat.DraftLine{
		Text: u.Text, Pick: u.Target.Pick, Prefilled: u.Target.Prefilled, InPrivateRoom: !u.Target.PrivateRoom.IsZero(),
		Held: u.Held || u.mayBeAstray(), Astray: u.mayBeAstray(),
	}.Encode()
}

// Decode returns a draft that the cluster has stored. joined is the event at which the user joined its room.
func Decode(saved draft.Draft, joined id.Event) Draft {
	d := Draft{Place: saved.Place, Joined: joined}
	for _, stored := range saved.Lines {
		l := chat.DecodeDraftLine(stored)
		u := Unsent{Text: l.Text, Held: l.Held, Audience: Audience{Astray: l.Astray}, wasSaved: true}
		u.Target = chat.Target{Shown: id.Event{Index: saved.Kept}, Pick: l.Pick, Prefilled: l.Prefilled}
		if l.InPrivateRoom {
			u.Target.PrivateRoom = joined
		}
		d.Lines = append(d.Lines, u)
	}
	return d
}
