package chat

import (
	"strings"

	"moniker/fsm"
	"moniker/fsm/history"
	"moniker/fsm/lease"
	"moniker/fsm/room"
	"moniker/sshfront/chat/calls"
)

// Caller returns the actor as one who calls their place, or asks who has answered.
func (a Actor) Caller() calls.Caller {
	return calls.Caller{
		View: a.View, Archive: a.Archive, PushURL: a.PushURL, Pushes: a.Pushes,
		Who: a.Who, Kind: a.Kind, Lang: a.Lang, Place: a.Place, PartnerNick: a.PartnerNick,
	}
}

// alertNoteFunc returns a Change.Note function that tells the author of a text what has become of its alert.
func (a Actor) alertNoteFunc(asked calls.Alert, text string) func() string {
	if asked.Form == 0 {
		return func() string { return a.Caller().ExplainIdleWord(asked) }
	}
	before := a.RoomProperties()
	return func() string { return a.Caller().DescribeAlert(asked, a.findPosted(text, before)) }
}

// notCalledFunc returns a Change.NotCalled function for a message to the actor's room.
func (a Actor) notCalledFunc(asked calls.Alert, text string) func() bool {
	if asked.Form&fsm.Call == 0 {
		return func() bool { return asked.IsLate }
	}
	before := a.RoomProperties()
	return func() bool { return !a.HasCalled(text, before) }
}

// directCallNote tells the actor, who has just sent a direct message that asks for a call, whether it can alert its
// recipient.
func (a Actor) directCallNote(to lease.Status, text string) string {
	a = a.WithPlace(room.Conversation(a.Who, to.Owner))
	note := a.NoAccessNote(User{to.Owner, to.Display})
	if note == "" {
		note = a.Caller().DescribeDirectCall(to, a.HasCalled(text, room.Room{}))
	}
	return strings.TrimSpace(note + "\n" + a.IgnoredRecipientNote(to.Owner, to.Display))
}

// findPosted returns the message that the actor has just posted. If the room has not kept it, the result has only Here
// and Call, which follow from how the room has changed since before the post.
func (a Actor) findPosted(text string, before room.Room) history.Message {
	a.Target = Target{} // the message was posted after Target was recorded
	m, err := a.nthLastMessage(MessageSelector{N: 1, Author: a.Who, Contains: text})
	if err == nil {
		return m
	}
	after := a.RoomProperties()
	return history.Message{Here: after.Alerted != before.Alerted, Call: after.Called != before.Called}
}

// HasCalled reports whether the actor's last message that contains this text is a call. before holds the properties
// that the room had before the post.
func (a Actor) HasCalled(text string, before room.Room) bool { return a.findPosted(text, before).Call }
