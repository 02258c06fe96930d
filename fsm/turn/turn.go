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
	Wall    id.Wall // the leader's wall-clock time, for display; no decision may depend on it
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

// Kinds of events. In the comments, e is the Event.
const (
	LeaderStarted       Kind = iota + 1 // e.Node is the new leader
	NodeUp                              // a new incarnation of e.Node is live
	NodeDown                            // the incarnation of e.Node has ended, because of e.Cause
	Granted                             // nickname e.Key was granted to e.Identity with fencing token e.Token
	Attached                            // e.Session claimed nickname e.Key, which e.Identity already owned
	Detached                            // e.Session released nickname e.Key because of e.Cause; other sessions may still hold it
	Graced                              // nickname e.Key lost its last live session because of e.Cause, and entered its grace period
	Freed                               // nickname e.Key was released or has expired, because of e.Cause
	Renamed                             // e.Session changed its nickname from e.Old to e.Nick
	Said                                // e.Identity posted e.Text in e.Place
	RoomJoined                          // e.Identity joined room e.Place
	RoomParted                          // e.Identity left room e.Place
	SettingSet                          // setting e.Key was changed to e.Text
	MemberAdded                         // e.Node became a cluster member
	MemberChanged                       // the role or addresses of e.Node changed
	MemberRemoved                       // e.Node was permanently removed
	OperatorAdded                       // e.Identity became a cluster operator
	OperatorRemoved                     // e.Identity is no longer a cluster operator
	TokenMade                           // join token e.Key was created
	TokenSpent                          // e.Node joined with join token e.Key
	TokenRevoked                        // join token e.Key was revoked
	Reserved                            // nickname e.Key was reserved for e.Identity, because of e.Cause
	Registered                          // nickname e.Key was registered
	NotRegistered                       // nickname e.Key was unregistered
	ProfileChanged                      // e.Identity set a preference or a room's notification level (e.Key) to e.Text; empty means the default
	IgnoresChanged                      // e.Identity started or stopped ignoring user e.To
	PresenceChanged                     // the away status of e.Identity may have changed
	KeyAdded                            // SSH key e.Key was added to e.Identity
	KeyRemoved                          // SSH key e.Key was removed from e.Identity
	Amended                             // message e.Of was edited, or deleted if e.Text is empty; e.By and e.Old name the operator who deleted it, if any
	Reacted                             // e.Identity added reaction e.Text to message e.Of, whose author is e.To
	Unreacted                           // e.Identity removed reaction e.Text from message e.Of
	TopicSet                            // e.Identity set the topic of room e.Place to e.Text
	RoomHidden                          // e.Identity made room e.Place private
	RoomOpened                          // e.Identity made room e.Place public
	RoomSlowed                          // e.Identity set the slow mode interval of room e.Place to e.For; zero means off
	RoomOperatorAdded                   // e.Identity became an operator of room e.Place
	RoomOperatorRemoved                 // e.Identity is no longer an operator of room e.Place
	Invited                             // e.Identity invited user e.To to room e.Place
	Banned                              // a user or network (e.Key) was banned from e.Place or the cluster; e.For is the duration and e.Text the reason
	Unbanned                            // the ban of a user or network (e.Key) has ended
	Muted                               // user e.Key was muted in e.Place or the cluster; e.For is the duration and e.Text the reason
	Unmuted                             // the mute of user e.Key has ended
	Allowed                             // e.Identity was added to the allowlist; since feature level 4, only SSH key e.Key is added
	NotAllowed                          // e.Identity was removed from the allowlist; since feature level 4, only SSH key e.Key is removed
	MotdSet                             // e.Identity set the message of the day to e.Text, or removed it if the text is empty
	Uninvited                           // e.Identity withdrew the invitation of user e.To to room e.Place
	LevelRaised                         // e.Identity raised the feature level to e.Text
	AuditEntryBegun                     // an admin action started; e.Identity is the operator, or empty for a local user
	BotCalled                           // e.Identity sent slash command e.Key with arguments e.Text to bot e.To in e.Place
	NickRefused                         // an operator blocked nickname e.Key, for all users unless e.Identity is set
	NickPermitted                       // an operator unblocked nickname e.Key
	Cleared                             // operator e.By deleted the messages of e.Identity in e.Place; e.Text is their count
	RoomForRegistered                   // e.Identity restricted room e.Place to registered users
	RoomForAll                          // e.Identity reopened room e.Place to unregistered users
	RoomReadOnly                        // e.Identity restricted posting in room e.Place to its operators
	RoomWritable                        // e.Identity allowed all members to post in room e.Place again
	RoomRetained                        // e.Identity set the retention period of room e.Place to e.For; see room.Room.Retention
	Expired                             // the messages of e.Place, or of all places, expired up to and including event e.Of
	Forgotten                           // the messages, conversations and reactions of e.Identity were erased; e.Cause is ByOperator or zero
	RoomDeleted                         // operator e.By erased all messages of e.Place, and deleted the room unless it is the lobby
	ClosedDeleted                       // operator e.By erased the messages of the closed rooms named e.Place
	DefaultSet                          // operator e.By made e.Place a default room, and created it if it did not exist
	DefaultCleared                      // operator e.By made e.Place an ordinary room, which deleted it if it had no members

	endOfKinds // one more than the last kind
)

// Kinds returns all kinds of events, so that tests can check that each one is handled.
func Kinds() (all []Kind) {
	for k := LeaderStarted; k < endOfKinds; k++ {
		all = append(all, k)
	}
	return all
}

// Cause is the reason for an event. Existing values must not be renumbered.
type Cause byte

// Reasons for events, most of them for changes of nickname ownership.
const (
	WasFree      Cause = iota + 1 // the nickname was free
	ItsOwner                      // the owner came back, or opened another session
	LinkEnded                     // the connection ended or timed out
	Quit                          // the user quit or released the nickname
	Nick                          // the user ran /nick
	NodeExpired                   // the node's lease expired
	NodeReplaced                  // the node restarted
	NodeExited                    // the node was stopped
	NodeRemoved                   // the node was removed from the cluster
	GraceOver                     // the grace period expired before the owner returned
	ByOperator                    // an operator made the change
	Evicted                       // the session was evicted because its user reached the session limit
	WasReserved                   // the owner claimed a reserved nickname
	Unused                        // the reservation expired
	Unregistered                  // the nickname was unregistered
	KeyMoved                      // the key was added to another identity
	KeyGone                       // the session's key was removed
	Kicked                        // a room operator removed the user
	WasBanned                     // the user was banned
	Over                          // the ban or mute expired
	Moved                         // an operator renamed the user
	ForCommand                    // the session only ran an exec command, so other users are not notified
	Erased                        // the user was erased
	RoomGone                      // the room was deleted
)

// Event describes a change made by a log entry. Fields that do not apply to its Kind are zero. An event is immutable
// after Emit.
type Event struct {
	ID       id.Event
	Kind     Kind
	Cause    Cause
	Emote    bool // sent with /me
	Verbatim bool // the text is rendered without markup
	Here     bool // the message alerted the room with @here
	Call     bool // the message calls its room, and Here is set too, or it is a direct message that calls To
	Command  bool // in a Detached event, whether the session is known to be an exec command; not hashed
	At       id.Time
	Wall     id.Wall
	Token    id.Token
	Session  id.Session
	Began    id.Index // in a Detached event, the log index at which the session began; not hashed
	Node     id.Node
	Identity id.Identity
	Key      string   // the nickname's key, or another subject of the event
	Nick     string   // the nickname in display form
	Old      string   // in a Renamed event, the previous nickname
	Of       id.Event // the message that was edited, deleted, reacted to or replied to
	Place    string   // a room ("#lobby") or a conversation
	To       id.Identity
	Answers  id.Identity // in a reply, the author of the original message
	By       id.Identity // the acting operator; empty if the command came through a node's socket
	ByNick   string
	ToNick   string
	Text     string
	For      id.Duration // a duration, where zero means unlimited. In a Said event, the value room.RetainNothing means that the message is not stored.
}

// OfOwnership reports whether the event changes the ownership of a nickname or the sessions that hold it.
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
	enc.Byte(byte(e.Cause))
	enc.Coder().Flags(&e.Emote, &e.Verbatim, &e.Here, &e.Call)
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
