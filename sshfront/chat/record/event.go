package record

import (
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/fsm/turn"
)

// These are the event types, as they appear in Event.Event. The fields that their comments mention belong to the
// Event struct.
const (
	Message             = "message"         // a room message, or a direct message if the To field is set; in history it may be edited or deleted
	Edited              = "edited"          // a message was edited; the Of field has its ID, and the Text field its new text
	Deleted             = "deleted"         // the message in the Of field was deleted; the By field is set unless its author deleted it
	Cleared             = "cleared"         // an operator deleted the user's messages in the room; the Text field has the count
	Forgotten           = "forgotten"       // the user was erased, with their messages, conversations and reactions
	RoomDeleted         = "room deleted"    // an operator erased all messages in the room
	Reacted             = "reacted"         // the user added a reaction (Text field) to a message (Of field); the To field names the message's author
	Unreacted           = "unreacted"       // the user removed a reaction
	Joined              = "joined"          // the user joined the room
	Left                = "left"            // the user left the room; the Cause field is set if they were removed
	Connected           = "connected"       // a session of the user began
	Disconnected        = "disconnected"    // a session of the user ended
	Renamed             = "renamed"         // the user changed nickname; sent after "disconnected" for the old one (Old field) and "connected" for the new one
	Topic               = "topic"           // the room's topic changed; the Text field is empty if the topic was removed
	Private             = "private"         // the room is for members and invited users only
	Public              = "public"          // the room is open to all users
	Registered          = "registered only" // only registered users may enter the room and post there
	ForAll              = "for all"         // the room is not limited to registered users
	ReadOnly            = "read-only"       // only room operators may post in the room
	Writable            = "writable"        // the room is not read-only
	Slow                = "slow"            // the room's slow mode interval (For field) changed; zero turns slow mode off
	Retention           = "retention"       // the room's retention period changed to the For field; if For is absent, the cluster default applies unless the Text field is "nothing"
	RoomOperatorAdded   = "room given"      // the user became an operator of the room
	RoomOperatorRemoved = "room taken"      // the user is no longer an operator of the room
	Invited             = "invited"         // the user in the To field was invited to the room
	Uninvited           = "uninvited"       // an invitation to the room was withdrawn
	Muted               = "muted"           // the reader was muted, in the room or cluster-wide
	Unmuted             = "unmuted"         // the reader was unmuted
	Banned              = "banned"          // the reader was banned from the room (duration in the For field); "left" follows if they were a member
	Unbanned            = "unbanned"        // the reader may join the room again
	Motd                = "motd"            // the message of the day (Text field) changed
	Called              = "called"          // a user ran a bot command, with the arguments in the Text field; sent only to the bot in the To field
	Skipped             = "skipped"         // events were lost because the reader or its node was too slow
)

// Event is the JSON form of an event that the reader may see. The Nick and Owner fields normally identify the user
// who acted. For an operator's action, By identifies the operator, and Nick and Owner identify the affected user.
type Event struct {
	Event     string      `json:"event"`
	ID        ID          `json:"id,omitzero"`
	Time      Time        `json:"time,omitzero"`
	Room      string      `json:"room,omitempty"` // absent for direct conversations and events without a room
	Nick      string      `json:"nick,omitempty"`
	Owner     id.Identity `json:"owner,omitempty"` // the user's identity
	To        string      `json:"to,omitempty"`    // the other user's nickname at the time
	ToOwner   id.Identity `json:"to_owner,omitempty"`
	Private   bool        `json:"private,omitempty"` // the event is in a direct conversation
	Text      string      `json:"text,omitempty"`
	Emote     bool        `json:"emote,omitempty"` // sent with /me
	Here      bool        `json:"here,omitempty"`  // an @here in the message alerted the room
	Call      bool        `json:"call,omitempty"`  // the message called its room, and Here is set too, or it is a direct message that called its recipient
	Edited    bool        `json:"edited,omitempty"`
	Deleted   bool        `json:"deleted,omitempty"`
	Reactions []Reaction  `json:"reactions,omitempty"`
	Of        ID          `json:"of,omitzero"` // the message that the event refers to
	Command   string      `json:"command,omitempty"`
	Old       string      `json:"old,omitempty"`
	By        id.Identity `json:"by,omitempty"` // the operator who performed the action
	ByNick    string      `json:"by_nick,omitempty"`
	Cause     string      `json:"why,omitempty"`
	Reason    string      `json:"reason,omitempty"` // the reason that the operator gave
	For       int64       `json:"for_ms,omitempty"` // duration in milliseconds; absent means unlimited
	Events    int         `json:"events,omitempty"` // number of skipped events

	ReplyTo      ID          `json:"reply_to,omitzero"`        // the message that this message replies to
	ReplyToOwner id.Identity `json:"reply_to_owner,omitempty"` // author of the ReplyTo message
	Quote        Quote       `json:"quote,omitzero"`           // excerpt of the ReplyTo message; set by the caller, because it depends on the reader
}

// Quote holds the beginning of the current text of a message that was replied to.
type Quote struct {
	Nick    string `json:"nick,omitempty"`
	Text    string `json:"text,omitempty"`
	Emote   bool   `json:"emote,omitempty"`
	Cut     bool   `json:"cut,omitempty"`     // the quoted text was truncated
	Missing string `json:"missing,omitempty"` // why there is no text: Deleted, Ignored or NotKept
}

// These are the values of Quote.Missing, in addition to Deleted.
const (
	Ignored = "ignored"  // the reader ignores the author of the quoted message
	NotKept = "not kept" // the quoted message is no longer retained
)

// Reaction holds one emoji or word that was added to a message, and the users who added it.
type Reaction struct {
	Text   string        `json:"text"`
	Owners []id.Identity `json:"owners"`
}

// OfMessage converts a message from the history of a place into an Event.
func OfMessage(place string, m history.Message) Event {
	e := Event{
		Event: Message, ID: ID(m.ID), Time: Time(m.Wall), Nick: m.Nick, Owner: m.From, To: m.ToNick, ToOwner: m.To,
		Text: m.Text, Emote: m.Emote, Here: m.Here, Call: m.Call, Edited: m.Edited && !m.Deleted(), Deleted: m.Deleted(),
	}
	e.setPlace(place)
	if !m.Deleted() {
		e.ReplyTo, e.ReplyToOwner = ID(m.ReplyTo), m.Answers
	}
	for _, r := range m.Reactions {
		e.Reactions = append(e.Reactions, Reaction{r.Text, r.Who})
	}
	return e
}

// OfEvent converts a state machine event into the Event that the given reader receives. It returns false if the event
// is not exposed to the reader. The caller must check access first. Either the reader may read the event's place, or
// the event is about the reader and is not a message.
func OfEvent(e *turn.Event, reader id.Identity) (Event, bool) {
	name := eventName(e, reader)
	if name == "" {
		return Event{}, false
	}
	r := Event{
		Event: name, ID: ID(e.ID), Time: Time(e.Wall), Nick: e.Nick, Owner: e.Identity, To: e.ToNick, ToOwner: e.To,
		Text: e.Text, Emote: e.Emote, Here: e.Here, Call: e.Call, Of: ID(e.Of), ByNick: e.ByNick, For: e.For.Milliseconds(),
	}
	r.Cause, r.By = CauseAndActor(e.Cause, e.By)
	r.setPlace(e.Place)
	switch e.Kind {
	case turn.Said:
		r.ReplyTo = r.Of
		r.ReplyToOwner = e.Answers
		r.Of = ID{}
	case turn.Renamed:
		r.Old = e.Old
	case turn.RoomRetained:
		if e.For == room.RetainNothing {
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

// setPlace sets Room, or sets Private if the place is a direct conversation.
func (e *Event) setPlace(place string) {
	if _, _, private := room.Partners(place); private {
		e.Private = true
	} else {
		e.Room = place
	}
}

// eventName returns the JSON name of an event, or "" if the event is not exposed to the reader.
func eventName(e *turn.Event, reader id.Identity) string {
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
	case e.Kind == turn.Banned && mine && e.Place != "": // a cluster-wide ban ends the session instead
		return Banned
	case e.Kind == turn.Unbanned && mine:
		return Unbanned
	}
	return eventNames[e.Kind]
}

// eventNames maps event kinds to their JSON names. It lists only the kinds that are reported in the same way to every
// reader.
var eventNames = map[turn.Kind]string{
	turn.Said:                Message,
	turn.Amended:             Edited,
	turn.Cleared:             Cleared,
	turn.Forgotten:           Forgotten,
	turn.RoomDeleted:         RoomDeleted,
	turn.Reacted:             Reacted,
	turn.Unreacted:           Unreacted,
	turn.RoomJoined:          Joined,
	turn.RoomParted:          Left,
	turn.Granted:             Connected,
	turn.Attached:            Connected,
	turn.Detached:            Disconnected,
	turn.Renamed:             Renamed,
	turn.TopicSet:            Topic,
	turn.RoomHidden:          Private,
	turn.RoomOpened:          Public,
	turn.RoomForRegistered:   Registered,
	turn.RoomForAll:          ForAll,
	turn.RoomReadOnly:        ReadOnly,
	turn.RoomWritable:        Writable,
	turn.RoomSlowed:          Slow,
	turn.RoomRetained:        Retention,
	turn.RoomOperatorAdded:   RoomOperatorAdded,
	turn.RoomOperatorRemoved: RoomOperatorRemoved,
	turn.Invited:             Invited,
	turn.Uninvited:           Uninvited,
	turn.MotdSet:             Motd,
}

// Cause returns the text for the reason of an event, or "" if there is none. The texts must not change, because
// programs compare them.
func Cause(w turn.Cause) string { return causes[w] }

// ByMove stands in place of the operator in the fsm.Kick that ends the session which a client has abandoned. No key has
// this identity.
const ByMove id.Identity = "a move"

// CauseAndActor returns the text for the reason of an event, and the user who has caused it, if any.
func CauseAndActor(w turn.Cause, by id.Identity) (string, id.Identity) {
	if by == ByMove {
		return "client moved", ""
	}
	return Cause(w), by
}

var causes = map[turn.Cause]string{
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
	turn.Evicted:      "too many sessions",
	turn.WasReserved:  "was reserved",
	turn.Unused:       "not used for too long",
	turn.Unregistered: "unregistered",
	turn.KeyMoved:     "key is another's now",
	turn.KeyGone:      "key removed",
	turn.Kicked:       "put out",
	turn.WasBanned:    "banned",
	turn.Over:         "its time is over",
	turn.Moved:        "renamed by an operator",
	turn.ForCommand:   "for a command",
	turn.Erased:       "erased",
	turn.RoomGone:     "room deleted",
}
