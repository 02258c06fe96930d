package record

import (
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/fsm/turn"
)

// Names of events.
const (
	Message      = "message"         // in a room, or in private if To is set; in a history it may be edited or deleted
	Edited       = "edited"          // message Of is Text now
	Deleted      = "deleted"         // message Of was deleted, by By if not by its author
	Cleared      = "cleared"         // Text messages of the user in Room were deleted, by By: the newest, and from level 3 on all
	Forgotten    = "forgotten"       // the user was erased, with their messages, conversations and reactions
	RoomDeleted  = "room deleted"    // all messages of Room were erased, by By
	Reacted      = "reacted"         // with Text, to message Of by To
	Unreacted    = "unreacted"       // that reaction was removed
	Joined       = "joined"          // Room
	Left         = "left"            // Room; Why is set if it was not their own wish
	Connected    = "connected"       // a session of the user began
	Disconnected = "disconnected"    // a session of the user ended
	Renamed      = "renamed"         // from Old to Nick; the old name was disconnected and the new one connected before
	Topic        = "topic"           // of Room is Text now; no text: it was removed
	Private      = "private"         // Room is for members and invited users only
	Public       = "public"          // Room is open to everybody
	Registered   = "registered only" // only registered users may enter Room and write there
	ForAll       = "for all"         // Room is not limited to registered users
	ReadOnly     = "read-only"       // only the operators of Room may write there
	Writable     = "writable"        // Room is not read-only
	Slow         = "slow"            // the interval in Room is For now; none: slow mode is off
	Retention    = "retention"       // Room keeps messages for For now, or not at all if Text is "nothing"; neither: as the cluster does
	RoomGiven    = "room given"      // the user runs Room
	RoomTaken    = "room taken"      // the user does not run Room any more
	Invited      = "invited"         // To, to Room
	Uninvited    = "uninvited"       // that invitation was withdrawn
	Muted        = "muted"           // the reader, in Room or everywhere
	Unmuted      = "unmuted"         // the reader
	Banned       = "banned"          // the reader, from Room, for For; "left" follows if they were in it
	Unbanned     = "unbanned"        // the reader, who can join Room again
	Motd         = "motd"            // the message of the day is Text now
	Called       = "called"          // the slash command Command was typed in Room, with the arguments Text; only the bot To gets it
	Skipped      = "skipped"         // events were lost: the reader or its node was too slow
)

// Event is something that happened where the reader may read. Nick and Owner are who did it, or
// whom it happened to if By is set.
type Event struct {
	Event     string      `json:"event"`
	ID        ID          `json:"id,omitzero"`
	Time      Time        `json:"time,omitzero"`
	Room      string      `json:"room,omitempty"` // absent in private and if the event has no room
	Nick      string      `json:"nick,omitempty"`
	Owner     id.Identity `json:"owner,omitempty"` // the key that the user is known by
	To        string      `json:"to,omitempty"`    // the other user, as it was called
	ToOwner   id.Identity `json:"to_owner,omitempty"`
	Private   bool        `json:"private,omitempty"` // it happened between two users
	Text      string      `json:"text,omitempty"`
	Emote     bool        `json:"emote,omitempty"` // sent with /me
	Here      bool        `json:"here,omitempty"`  // its @here has alerted the room
	Edited    bool        `json:"edited,omitempty"`
	Deleted   bool        `json:"deleted,omitempty"`
	Reactions []Reaction  `json:"reactions,omitempty"`
	Of        ID          `json:"of,omitzero"` // the message that it is about
	Command   string      `json:"command,omitempty"`
	Old       string      `json:"old,omitempty"`
	By        id.Identity `json:"by,omitempty"` // the operator who did it
	ByNick    string      `json:"by_nick,omitempty"`
	Why       string      `json:"why,omitempty"`
	Reason    string      `json:"reason,omitempty"` // as the operator gave it
	For       int64       `json:"for_ms,omitempty"` // the duration; absent: unlimited
	Events    int         `json:"events,omitempty"` // how many were skipped

	ReplyTo      ID          `json:"reply_to,omitzero"`        // the message that this one answers
	ReplyToOwner id.Identity `json:"reply_to_owner,omitempty"` // its author
	Quote        Quote       `json:"quote,omitzero"`           // its beginning; it depends on the reader, so the caller sets it
}

// Quote is the beginning of the message that a reply answers, as it is now.
type Quote struct {
	Nick    string `json:"nick,omitempty"`
	Text    string `json:"text,omitempty"`
	Emote   bool   `json:"emote,omitempty"`
	Cut     bool   `json:"cut,omitempty"`     // the message is longer
	Missing string `json:"missing,omitempty"` // why there is no text: Deleted, Ignored or NotKept
}

// Reasons for a quote without text, beside Deleted.
const (
	Ignored = "ignored"  // the reader ignores its author
	NotKept = "not kept" // the history has dropped it
)

// Reaction is a reaction to a message, and who reacted with it.
type Reaction struct {
	Text   string        `json:"text"`
	Owners []id.Identity `json:"owners"`
}

// OfMessage returns a message that is kept of a place, as it is now.
func OfMessage(place string, m history.Message) Event {
	e := Event{
		Event: Message, ID: ID(m.ID), Time: Time(m.Wall), Nick: m.Nick, Owner: m.From, To: m.ToNick, ToOwner: m.To,
		Text: m.Text, Emote: m.Emote, Here: m.Here, Edited: m.Edited && !m.Deleted(), Deleted: m.Deleted(),
	}
	e.in(place)
	if !m.Deleted() {
		e.ReplyTo, e.ReplyToOwner = ID(m.ReplyTo), m.Answers
	}
	for _, r := range m.Reactions {
		e.Reactions = append(e.Reactions, Reaction{r.Text, r.Who})
	}
	return e
}

// OfEvent returns an event as reader gets it. It reports false if the event is not for
// readers. The caller has made sure that reader may read the place of the event, or that
// the event is about reader and is no message.
func OfEvent(e *turn.Event, reader id.Identity) (Event, bool) {
	name := nameOf(e, reader)
	if name == "" {
		return Event{}, false
	}
	r := Event{
		Event: name, ID: ID(e.ID), Time: Time(e.Wall), Nick: e.Nick, Owner: e.Identity, To: e.ToNick, ToOwner: e.To,
		Text: e.Text, Emote: e.Emote, Here: e.Here, Of: ID(e.Of), By: e.By, ByNick: e.ByNick, Why: Cause(e.Why), For: e.For.Milliseconds(),
	}
	r.in(e.Place)
	switch e.Kind {
	case turn.Said:
		r.ReplyTo = r.Of
		r.ReplyToOwner = e.Answers
		r.Of = ID{}
	case turn.Renamed:
		r.Old = e.Old
	case turn.RoomRetained:
		if e.For == room.KeepsNothing {
			r.Text = "nothing"
		}
	case turn.BotCalled:
		r.Command = e.Key
	case turn.Amended:
		r.ByNick = e.Old
	case turn.RoomParted, turn.Uninvited, turn.Muted, turn.Unmuted, turn.Banned, turn.Unbanned:
		r.Text, r.Reason = "", e.Text
	}
	return r, true
}

// in sets where the event happened.
func (e *Event) in(place string) {
	if _, _, private := room.Partners(place); private {
		e.Private = true
	} else {
		e.Room = place
	}
}

// nameOf returns the name of an event that reader gets, or "".
func nameOf(e *turn.Event, reader id.Identity) string {
	mine := e.Identity == reader
	switch {
	case e.Kind == turn.Amended && e.Text == "":
		return Deleted
	case e.Kind == turn.BotCalled && e.To == reader:
		return Called
	case e.Kind == turn.Muted && mine:
		return Muted
	case e.Kind == turn.Unmuted && mine:
		return Unmuted
	case e.Kind == turn.Banned && mine && e.Place != "": // a ban from the cluster ends the session
		return Banned
	case e.Kind == turn.Unbanned && mine:
		return Unbanned
	}
	return eventNames[e.Kind]
}

// eventNames has the JSON names of the events that do not depend on the reader.
var eventNames = map[turn.Kind]string{
	turn.Said:              Message,
	turn.Amended:           Edited,
	turn.Cleared:           Cleared,
	turn.Forgotten:         Forgotten,
	turn.RoomDeleted:       RoomDeleted,
	turn.Reacted:           Reacted,
	turn.Unreacted:         Unreacted,
	turn.RoomJoined:        Joined,
	turn.RoomParted:        Left,
	turn.Granted:           Connected,
	turn.Attached:          Connected,
	turn.Detached:          Disconnected,
	turn.Renamed:           Renamed,
	turn.TopicSet:          Topic,
	turn.RoomHidden:        Private,
	turn.RoomOpened:        Public,
	turn.RoomForRegistered: Registered,
	turn.RoomForAll:        ForAll,
	turn.RoomReadOnly:      ReadOnly,
	turn.RoomWritable:      Writable,
	turn.RoomSlowed:        Slow,
	turn.RoomRetained:      Retention,
	turn.RoomGiven:         RoomGiven,
	turn.RoomTaken:         RoomTaken,
	turn.Invited:           Invited,
	turn.Uninvited:         Uninvited,
	turn.MotdSet:           Motd,
}

// Cause returns the reason for an event, or "" if there is none. Programs compare these texts.
func Cause(w turn.Why) string { return causes[w] }

var causes = map[turn.Why]string{
	turn.WasFree:      "was free",
	turn.ItsOwner:     "its owner",
	turn.LinkEnded:    "connection ended",
	turn.Quit:         "/quit",
	turn.Nick:         "/nick",
	turn.NodeExpired:  "node lease over",
	turn.NodeReplaced: "node began anew",
	turn.NodeExited:   "node stopped",
	turn.NodeRemoved:  "node removed",
	turn.GraceOver:    "grace over",
	turn.ByOperator:   "an operator",
	turn.GaveWay:      "too many sessions",
	turn.WasReserved:  "was reserved",
	turn.Unused:       "not used for too long",
	turn.Unregistered: "unregistered",
	turn.KeyMoved:     "key is another's now",
	turn.KeyGone:      "key removed",
	turn.Kicked:       "put out",
	turn.Barred:       "banned",
	turn.Over:         "its time is over",
	turn.Moved:        "renamed by an operator",
	turn.ForCommand:   "for a command",
	turn.Erased:       "erased",
	turn.RoomGone:     "room deleted",
}
