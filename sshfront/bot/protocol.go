package bot

import (
	"cmp"
	"encoding/json"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/sshfront/chat/chathistory"
	"moniker/sshfront/chat/host"
	"moniker/sshfront/chat/record"
)

// Subsystem is the name of the SSH subsystem that speaks the protocol.
const Subsystem = "moniker-json"

// Version is the protocol version. It changes only if existing bots would break. New fields or events need no new
// version.
const Version = 1

// These are the names of the request types that other files need as constants. requestKinds lists all request types.
const (
	doHello = "hello" // must be the first request on a connection
	doSay   = "say"
	doLeave = "leave"
)

// request is a request from a bot. The fields method defines its JSON field names.
type request struct {
	Do string
	ID requestID // chosen by the bot and echoed in the response

	Version json.Number // for hello: the protocol version
	After   record.ID   // for hello: the last event that the bot has seen
	Person  bool        // for hello: a human makes the requests

	Replaces *string // for hello: the session that the bot has abandoned; nil unless the bot moves between nodes

	Room     string
	To       string // recipient's nickname, as an alternative to the Room field
	ToOwner  string // recipient's identity; if the To field is also set, this identity must own that nickname
	Text     string
	Emote    bool
	Verbatim bool
	Call     bool
	ReplyTo  record.ID // message being replied to
	Of       record.ID // message that the request targets

	Nick   string // nickname to claim, or nickname of the target user
	Owner  string // identity of the target user, as an alternative to the Nick field
	Reason string
	For    int64 // duration in milliseconds; zero means permanent

	Before       record.ID
	Since, Until timeText
	Limit        int
	First        bool   // return the oldest messages of the range instead of the newest
	Joined       bool   // list only the rooms that the user has joined
	Page         string // the "next" value from the previous page's response

	Bot      *bool // in an "offer" request, whether the user is a bot; defaults to true
	Commands []offeredCommand

	ignored        []string // the fields that have no effect
	idempotencyKey string   // prevents a retry from posting the message twice
}

// offeredCommand is a slash command that a bot offers.
type offeredCommand struct{ Name, Usage, Help string }

// Events that only bots receive. Package record defines the other events.
const (
	eventHello   = "hello"   // the bot is logged in
	eventDone    = "done"    // the request succeeded
	eventRefused = "refused" // the request failed; the Error field has the reason
	eventCutOff  = "cut off" // the node has lost quorum, and requests wait
	eventServing = "serving" // the node has regained quorum
	eventBye     = "bye"     // the connection is closing; the Error field has the reason
	eventNamed   = "named"   // the session's nickname changed; the Nick field has the new one
	eventRead    = "read"    // one of the user's read positions advanced
)

// greeting is the response to a hello request.
type greeting struct {
	Event   string      `json:"event"`
	Version int         `json:"version"`
	ID      record.ID   `json:"id"` // login event; the stream starts after it, or after the event given in hello
	Node    string      `json:"node"`
	Nick    string      `json:"nick"`
	Owner   id.Identity `json:"owner"`
	Person  bool        `json:"person,omitempty"` // acknowledges that the client is used by a human
	Ignored []string    `json:"ignored,omitempty"`

	Session host.SessionName `json:"session"` // for the field "replaces" of the bot's next hello

	Requests []string `json:"requests"` // request types that this node supports
	MaxText  int      `json:"max_text"` // maximum number of characters in a message
	MaxLines int      `json:"max_lines"`
	MaxTopic int      `json:"max_topic"` // maximum number of characters in a topic
	Motd     string   `json:"motd,omitempty"`
	Text     string   `json:"text,omitempty"` // a notice for the user
}

// response is the reply to a request, or a notice about the connection.
type response struct {
	Event   string    `json:"event"`
	Request requestID `json:"request,omitzero"`
	ID      record.ID `json:"id,omitzero"` // event that the request caused
	Error   string    `json:"error,omitempty"`
	Text    string    `json:"text,omitempty"` // human-readable text
	Wait    int64     `json:"wait_ms,omitempty"`
	Ignored []string  `json:"ignored,omitempty"` // fields of the request that had no effect
	Nick    string    `json:"nick,omitempty"`    // new nickname, in a "named" event

	NotCalled bool `json:"not_called,omitempty"` // the text was posted, but the call that it asks for was not made

	listing
}

// listing holds the results of a read request.
type listing struct {
	Messages  []event         `json:"messages,omitempty"` // oldest first
	Places    []placeInfo     `json:"places,omitempty"`
	Positions []readPosition  `json:"positions,omitempty"`
	Users     []any           `json:"users,omitempty"`
	Readers   []record.Reader `json:"readers,omitempty"`
	Bans      []banInfo       `json:"bans,omitempty"`

	Next string `json:"next,omitempty"` // key of the next page; absent on the last page
	chathistory.Flags

	Terms []string `json:"terms,omitempty"` // for a search without hits, the terms that were treated as plain text
}

// skippedEvent reports that events are missing.
type skippedEvent struct {
	Event  string    `json:"event"`
	After  record.ID `json:"after"`  // the last event before those that are missing
	Places []gap     `json:"places"` // places in which messages may also be missing

	Incomplete bool `json:"incomplete,omitempty"` // the missing messages may be available later or on another node
}

// gap tells a resuming bot that messages of a place may be missing, because the retained history begins after the
// last event that the bot saw.
type gap struct {
	Room    string      `json:"room,omitempty"`
	ToOwner id.Identity `json:"to_owner,omitempty"` // the other user, if the place is a conversation
	Until   record.ID   `json:"until"`              // oldest retained message
	Time    record.Time `json:"time"`               // time of the oldest retained message
}

// Error codes of "refused" and "bye" events. Bots match on these strings.
const (
	codeBadRequest   = "bad request"
	codeBadVersion   = "version"
	codeNotAllowed   = "not allowed"   // banned, not on the allowlist, or the key was removed
	codeSessionEnded = "session ended" // ended by an operator, a ban, a key removal or the session limit
	codeErased       = "erased"        // the bot was erased and should not reconnect
	codeUnreachable  = "unreachable"   // the node cannot reach its peers, or temporarily declines a request
	codeStopping     = "stopping"      // the node is shutting down
	codeSilent       = "silent"        // the bot sent no hello or stopped responding
	codeConfirm      = "confirm"       // the user must confirm by repeating the request
	codeNoPlace      = "no place"      // a human user's command needs a room or a conversation
	codeTooLong      = "too long"
	codeNotThere     = "not there" // the user is not in the room, or has no such ban
	codeUnknown      = "unknown"   // the cluster did not respond, so the command may or may not have been applied
)

// errorCode returns the protocol error code for a refusal by the state machine.
func errorCode(c fsm.Code) string { return cmp.Or(errorNames[c], eventRefused) }

// errorNames maps each refusal of the state machine to its error in the protocol.
var errorNames = map[fsm.Code]string{
	fsm.BadName:      codeBadRequest,
	fsm.BadValue:     codeBadRequest,
	fsm.Taken:        "name taken",
	fsm.TooMany:      "limit",
	fsm.Full:         "full",
	fsm.TooLong:      codeTooLong,
	fsm.NotInRoom:    "not in room",
	fsm.NoSuchNick:   "no such name",
	fsm.NotThere:     "no such message",
	fsm.NotTheirs:    "other owner",
	fsm.Banned:       "banned",
	fsm.Muted:        "muted",
	fsm.TooSoon:      "slow mode",
	fsm.Uninvited:    "private room",
	fsm.NotAllowed:   codeNotAllowed,
	fsm.KeyDenied:    codeNotAllowed,
	fsm.NotByKey:     codeNotAllowed,
	fsm.NoKey:        codeNotAllowed,
	fsm.NoGuests:     codeNotAllowed,
	fsm.IsOperator:   codeNotAllowed,
	fsm.NotOperator:  "not operator",
	fsm.LastOperator: "last operator",
	fsm.NotAuthor:    "not author",
	fsm.TooOld:       "too old",
	fsm.Exists:       "exists",
	fsm.Alike:        "looks like another room",
	fsm.NeedsLevel:   "upgrade needed",
	fsm.Unregistered: "not registered",
	fsm.ReadOnly:     "read-only",
	fsm.Unwelcome:    "unwelcome",
	fsm.Unwanted:     "name refused",
	fsm.Stale:        codeSessionEnded,
	fsm.NoSession:    codeSessionEnded,
	fsm.Fenced:       codeSessionEnded,
	fsm.Denied:       codeUnreachable,

	// A bot can get these refusals only through a slash command.
	fsm.Superseded:  eventRefused,
	fsm.NoSuchNode:  eventRefused,
	fsm.NoSuchToken: eventRefused,
	fsm.LastVoter:   eventRefused,
	fsm.InUse:       eventRefused,
	fsm.NoSuchCode:  eventRefused,
	fsm.LastKey:     eventRefused,
	fsm.KeyTaken:    eventRefused,
	fsm.Outdated:    eventRefused,
	fsm.HeldBack:    eventRefused,
	fsm.OfTeam:      eventRefused,
	fsm.NoForget:    eventRefused,
}
