// Package turn holds the context of one log entry while it is applied: its time, its
// events, and the journal of its changes. Tables write to it and do not know each other.
package turn

import (
	"moniker/fsm/id"
	"moniker/fsm/table"
	"moniker/fsm/wire"
)

// Turn is the context of one log entry.
type Turn struct {
	Index   id.Index
	Now     id.Time // cluster time, with this entry's stamp
	Wall    id.Wall // for display; no decision may depend on it
	Journal table.Journal
	Events  []Event
}

// Begin starts the next entry. It makes new room for events, because callers keep those of
// the last entry.
func (t *Turn) Begin(index id.Index, now id.Time, wall id.Wall) {
	t.Index = index
	t.Now = now
	t.Wall = wall
	t.Journal.Reset()
	n := len(t.Events)
	t.Events = nil
	if n > 0 {
		t.Events = make([]Event, 0, n)
	}
}

// Emit appends an event and returns its id.
func (t *Turn) Emit(e Event) id.Event {
	e.ID = id.Event{Index: t.Index, Sub: uint32(len(t.Events) + 1)}
	e.At, e.Wall = t.Now, t.Wall
	t.Events = append(t.Events, e)
	return e.ID
}

// Kind is the kind of an event. Numbers are append-only, because they are hashed.
type Kind byte

// Kinds of events.
const (
	LeaderStarted     Kind = iota + 1 // Node is the new leader
	NodeUp                            // a new incarnation of Node is live
	NodeDown                          // the incarnation of Node has ended (Why)
	Granted                           // Identity got the name Key under Token
	Attached                          // Session joined the name Key, which Identity had
	Detached                          // Session left the name Key, which may have others (Why)
	Graced                            // Key's last live session is gone; only its owner may take it (Why)
	Freed                             // Key is free (Why)
	Renamed                           // Session moved from Old to Nick
	Said                              // Identity sent Text to Place
	RoomJoined                        // Identity joined Place
	RoomParted                        // Identity left Place
	SettingSet                        // the setting Key is Text
	MemberAdded                       // Node is a member
	MemberChanged                     // Node's role or addresses changed
	MemberRemoved                     // Node was removed for good
	OperatorAdded                     // Identity is an operator of the cluster
	OperatorRemoved                   // Identity is no operator any more
	TokenMade                         // the join token Key was created
	TokenSpent                        // Node joined with the join token Key
	TokenRevoked                      // the join token Key was revoked
	Reserved                          // Key is reserved for Identity (Why)
	Registered                        // Key is registered
	NotRegistered                     // Key is not registered any more
	ProfileChanged                    // Identity set the preference Key to Text; empty: the default. Or Key is a room, and Text its level
	IgnoresChanged                    // Identity ignores To, or stopped it
	PresenceChanged                   // Identity may be away or back
	KeyAdded                          // the key Key was added to Identity
	KeyRemoved                        // the key Key was removed from Identity
	Amended                           // message Of in Place is now Text; empty: deleted (By, Old: who did it, if not the author)
	Reacted                           // Identity added the reaction Text to message Of by To in Place
	Unreacted                         // Identity removed that reaction
	TopicSet                          // Identity set the topic of Place to Text
	RoomHidden                        // Identity made Place private
	RoomOpened                        // Identity made Place public
	RoomSlowed                        // Identity set slow mode in Place to For; zero: off
	RoomGiven                         // Identity is an operator of Place
	RoomTaken                         // Identity is no operator of Place any more
	Invited                           // Identity invited To to Place
	Banned                            // Key is banned from Place, or from the cluster (For, Text)
	Unbanned                          // the ban or mute of Key has ended
	Muted                             // Key is muted in Place, or in the cluster (For, Text)
	Unmuted                           // the ban or mute of Key has ended
	Allowed                           // Identity is on the allowlist; from feature level 4 on, its key Key
	NotAllowed                        // Identity is off the allowlist; likewise
	MotdSet                           // Identity set the message of the day to Text; empty: none
	Uninvited                         // Identity withdrew the invitation of To to Place
	LevelRaised                       // the feature level is Text (Identity: who raised it)
	ActBegun                          // an operator's command begins (Identity: who gave it, if not a local user)
	BotCalled                         // Identity sent the slash command Key with the arguments Text to the bot To, in Place
	NameRefused                       // operators refuse the name Key, to Identity alone if that is set
	NamePermitted                     // they do not any more
	Cleared                           // By deleted Text messages of Identity in Place
	RoomForRegistered                 // Identity limited Place to registered users
	RoomForAll                        // Identity ended that
	RoomReadOnly                      // Identity let only the operators of Place write there
	RoomWritable                      // Identity ended that
	RoomRetained                      // Identity set how long Place keeps messages to For, as in room.Room.Keeps
	Expired                           // the messages of Place, or of all places, have expired up to and including Of
	Forgotten                         // all that Identity said is erased, with their conversations and reactions (Why is ByOperator, or zero)
	RoomDeleted                       // By erased all messages of Place, and ended the room unless it is the lobby
	ClosedDeleted                     // By erased the messages of the closed rooms with the name Place

	kinds // one more than the last kind
)

// Kinds returns all kinds of events, so that tests can check that each one is handled.
func Kinds() (all []Kind) {
	for k := LeaderStarted; k < kinds; k++ {
		all = append(all, k)
	}
	return all
}

// Why is the reason for an event. Numbers are append-only.
type Why byte

// Reasons for a change of ownership.
const (
	WasFree      Why = iota + 1 // the name was free
	ItsOwner                    // the owner came back, or opened another session
	LinkEnded                   // the connection ended or timed out
	Quit                        // /quit
	Nick                        // /nick
	NodeExpired                 // the node's lease expired
	NodeReplaced                // the node restarted
	NodeExited                  // the node was stopped
	NodeRemoved                 // the node was removed from the cluster
	GraceOver                   // the owner did not come back in time
	ByOperator                  // an operator did it
	GaveWay                     // the identity had too many sessions
	WasReserved                 // the owner came back to a reserved name
	Unused                      // the reservation expired
	Unregistered                // the registration was ended
	KeyMoved                    // the key was added to another identity
	KeyGone                     // the session's key was removed
	Kicked                      // an operator of the room removed them
	Barred                      // they were banned
	Over                        // its time was over
	Moved                       // an operator moved them to another name
	ForCommand                  // the session was only for a command, so the others are not told of it
	Erased                      // the user was erased
	RoomGone                    // the room was deleted
)

// Event is something that happened. Fields that do not belong to its kind are zero. Events
// never change after Emit.
type Event struct {
	ID       id.Event
	Kind     Kind
	Why      Why
	Emote    bool // sent with /me
	Verbatim bool // the text is drawn without markup
	Here     bool // the @here of the message has alerted the room
	Command  bool // for Detached: the session is known to be a command; not part of the hash
	At       id.Time
	Wall     id.Wall
	Token    id.Token
	Session  id.Session
	Began    id.Index // for Detached: the entry that attached the session; not part of the hash
	Node     id.Node
	Identity id.Identity
	Key      string   // the name's key, or another subject of the event
	Nick     string   // the name, as its owner writes it
	Old      string   // the old name, for Renamed
	Of       id.Event // the message, for Amended, Reacted and Unreacted; for Said, the one that it answers
	Place    string   // a room ("#lobby") or a conversation
	To       id.Identity
	Answers  id.Identity // for Said, the author of Of
	By       id.Identity // the operator who did it; empty if it came through a node's socket
	ByNick   string
	ToNick   string
	Text     string
	For      id.Duration // the duration; zero: unlimited. For Said, room.KeepsNothing if the message is not kept
}

// OfOwnership reports whether the event changes who has the name Key, or who is on it.
func (e Event) OfOwnership() bool {
	switch e.Kind {
	case Granted, Attached, Detached, Graced, Freed, Reserved, Registered, NotRegistered:
		return true
	}
	return false
}

// Encode writes the event for the rolling hash.
func (e Event) Encode(enc *wire.Encoder) {
	enc.Byte(byte(e.Kind))
	enc.Byte(byte(e.Why))
	enc.Coder().Flags(&e.Emote, &e.Verbatim, &e.Here)
	enc.Uint(uint64(e.Token))
	enc.Fixed64(uint64(e.Session.Incarnation))
	enc.Uint(e.Session.Number)
	enc.Uint(uint64(e.Of.Index))
	enc.Uint(uint64(e.Of.Sub))
	for _, s := range [...]string{string(e.Node), string(e.Identity), e.Key, e.Nick, e.Old, e.Place, string(e.To), string(e.By), e.ByNick, e.ToNick, e.Text} {
		enc.String(s)
	}
	enc.Int(int64(e.For))
	if e.Answers != "" {
		enc.String(string(e.Answers))
	}
}
