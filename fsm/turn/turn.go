// Package turn holds the context of a log entry while it is being applied: its time, its events, and the journal of
// its changes. Tables write to this context and do not depend on each other.
package turn

import (
	"moniker/fsm/id"
	"moniker/fsm/table"
	"moniker/fsm/wire"
)

// Turn is the context of one log entry.
type Turn struct {
	Index   id.Index
	Now     id.Time // cluster time after applying this entry's timestamp
	Wall    id.Wall // for display; no decision may depend on it
	Journal table.Journal
	Events  []Event
}

// Begin resets the context for the next log entry. It allocates a new Events slice, because callers retain the events
// of the previous entry.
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

// Kind is the kind of an event. Existing values must not be renumbered, because they are hashed.
type Kind byte

// Kinds of events. Capitalised words in the comments refer to fields of Event.
const (
	LeaderStarted     Kind = iota + 1 // Node is the new leader
	NodeUp                            // a new incarnation of Node is live
	NodeDown                          // the incarnation of Node has ended (Why)
	Granted                           // Identity's claim on nickname Key was granted with Token
	Attached                          // Session claimed nickname Key, which Identity already owned
	Detached                          // Session released nickname Key, which other sessions may still hold (Why)
	Graced                            // nickname Key lost its last live session and entered its grace period (Why)
	Freed                             // nickname Key was released or has expired, and is free (Why)
	Renamed                           // Session changed its nickname from Old to Nick
	Said                              // Identity sent Text to Place
	RoomJoined                        // Identity joined Place
	RoomParted                        // Identity left Place
	SettingSet                        // setting Key was changed to Text
	MemberAdded                       // Node became a cluster member
	MemberChanged                     // Node's role or addresses changed
	MemberRemoved                     // Node was permanently removed
	OperatorAdded                     // Identity became a cluster operator
	OperatorRemoved                   // Identity is no longer a cluster operator
	TokenMade                         // the join token Key was created
	TokenSpent                        // Node joined with the join token Key
	TokenRevoked                      // the join token Key was revoked
	Reserved                          // nickname Key was reserved for Identity (Why)
	Registered                        // nickname Key was registered
	NotRegistered                     // nickname Key was unregistered
	ProfileChanged                    // Identity set preference Key to Text (empty for the default), or set the notification level of room Key to Text
	IgnoresChanged                    // Identity started or stopped ignoring user To
	PresenceChanged                   // Identity's away status may have changed
	KeyAdded                          // the SSH key in Key was added to Identity
	KeyRemoved                        // the SSH key in Key was removed from Identity
	Amended                           // a message (Of) in Place was edited to Text, or deleted if Text is empty; By and Old name the actor if not the author
	Reacted                           // Identity added reaction Text to a message (Of) in Place; To is the message's author
	Unreacted                         // Identity removed reaction Text from a message (Of) in Place
	TopicSet                          // Identity set the topic of Place to Text
	RoomHidden                        // Identity made Place private
	RoomOpened                        // Identity made Place public
	RoomSlowed                        // Identity set the slow mode interval (For) of Place; zero means off
	RoomGiven                         // Identity became an operator of Place
	RoomTaken                         // Identity is no longer an operator of Place
	Invited                           // Identity invited a user (To) to Place
	Banned                            // Key is banned from Place, or from the cluster (For, Text)
	Unbanned                          // the ban of Key has ended
	Muted                             // Key is muted in Place, or in the cluster (For, Text)
	Unmuted                           // the mute of Key has ended
	Allowed                           // Identity was added to the allowlist; at feature level 4 and above, only its SSH key in Key
	NotAllowed                        // Identity was removed from the allowlist; at feature level 4 and above, only its SSH key in Key
	MotdSet                           // Identity set the message of the day to Text; empty: none
	Uninvited                         // Identity withdrew the invitation of a user (To) to Place
	LevelRaised                       // Identity raised the feature level to Text
	ActBegun                          // an admin action started; Identity is the operator, or empty for a local user
	BotCalled                         // Identity sent the slash command Key with the arguments Text to the bot To, in Place
	NameRefused                       // an operator blocked nickname Key, only for Identity if that field is set
	NamePermitted                     // an operator unblocked nickname Key
	Cleared                           // an operator (By) deleted Identity's messages in Place; Text is the count
	RoomForRegistered                 // Identity limited Place to registered users
	RoomForAll                        // Identity reopened Place to unregistered users
	RoomReadOnly                      // Identity restricted posting in Place to its operators
	RoomWritable                      // Identity allowed all members to post in Place again
	RoomRetained                      // Identity set the retention period (For) of Place; see room.Room.Keeps
	Expired                           // the messages of Place, or of all places, expired up to and including the event in Of
	Forgotten                         // Identity's messages, conversations and reactions were erased (Why is ByOperator or zero)
	RoomDeleted                       // an operator (By) erased all messages of Place, and deleted the room unless it is the lobby
	ClosedDeleted                     // an operator (By) erased the messages of the closed rooms named Place

	endOfKinds // one more than the last kind
)

// Kinds returns all kinds of events, so that tests can check that each one is handled.
func Kinds() (all []Kind) {
	for k := LeaderStarted; k < endOfKinds; k++ {
		all = append(all, k)
	}
	return all
}

// Why is the reason for an event. Existing values must not be renumbered.
type Why byte

// Reasons for events, most of them for changes of nickname ownership.
const (
	WasFree      Why = iota + 1 // the nickname was free
	ItsOwner                    // the owner came back, or opened another session
	LinkEnded                   // the connection ended or timed out
	Quit                        // /quit
	Nick                        // /nick
	NodeExpired                 // the node's lease expired
	NodeReplaced                // the node restarted
	NodeExited                  // the node was stopped
	NodeRemoved                 // the node was removed from the cluster
	GraceOver                   // the grace period expired before the owner returned
	ByOperator                  // an operator did it
	GaveWay                     // the session was evicted because the identity had too many
	WasReserved                 // the owner claimed a reserved nickname
	Unused                      // the reservation expired
	Unregistered                // the nickname was unregistered
	KeyMoved                    // the key was added to another identity
	KeyGone                     // the session's key was removed
	Kicked                      // a room operator removed the user
	Barred                      // the user was banned
	Over                        // the ban or mute expired
	Moved                       // an operator renamed the user
	ForCommand                  // the session only ran an exec command, so other users are not notified
	Erased                      // the user was erased
	RoomGone                    // the room was deleted
)

// Event describes a change made by a log entry. Fields that do not apply to its Kind are zero. An event is immutable
// after Emit.
type Event struct {
	ID       id.Event
	Kind     Kind
	Why      Why
	Emote    bool // sent with /me
	Verbatim bool // the text is drawn without markup
	Here     bool // the message alerted the room with @here
	Command  bool // for Detached: the session is known to be an exec command; not hashed
	At       id.Time
	Wall     id.Wall
	Token    id.Token
	Session  id.Session
	Began    id.Index // for Detached: the entry that attached the session; not part of the hash
	Node     id.Node
	Identity id.Identity
	Key      string   // the nickname's key, or another subject of the event
	Nick     string   // the nickname in display form
	Old      string   // for Renamed: the previous nickname
	Of       id.Event // for Amended, Reacted and Unreacted: the affected message; for Said: the message replied to
	Place    string   // a room ("#lobby") or a conversation
	To       id.Identity
	Answers  id.Identity // for Said: the author of the message replied to
	By       id.Identity // the acting operator; empty if the command came through a node's socket
	ByNick   string
	ToNick   string
	Text     string
	For      id.Duration // a duration, where zero means unlimited; for Said: room.KeepsNothing if the message is not stored
}

// OfOwnership reports whether the event changes the ownership of nickname Key or the sessions that hold it.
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
