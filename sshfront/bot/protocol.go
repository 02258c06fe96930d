package bot

import (
	"cmp"
	"encoding/json"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/sshfront/internal/past"
	"moniker/sshfront/record"
)

// Subsystem is the name of the SSH subsystem that speaks the protocol.
const Subsystem = "moniker-json"

// Version is the version of the protocol. It changes only when a bot that was written for it could
// not work any more. Fields and events are added without a new version.
const Version = 1

// Requests that other files name. The function kinds lists all.
const (
	doHello = "hello" // must come first
	doSay   = "say"
	doLeave = "leave"
)

// request is what a bot sends. Its method fields has the names in JSON.
type request struct {
	Do string
	ID requestID // chosen by the bot; the answer has it

	Version json.Number // of hello
	After   record.ID   // of hello: the last event that the bot has seen
	Person  bool        // of hello: a person makes the requests

	Room     string
	To       string // a name, instead of a room
	ToOwner  string // refused if To has another owner by now; alone, the user under any name
	Text     string
	Emote    bool
	Verbatim bool
	ReplyTo  record.ID // the message that it answers
	Of       record.ID // the message that it is about

	Nick   string // the name to take, or the user whom it is about
	Owner  string // that user, instead of Nick
	Reason string
	For    int64 // milliseconds; zero: without an end

	Before       record.ID
	Since, Until timeText
	Limit        int
	First        bool   // the oldest messages of the range, and not the newest
	Joined       bool   // only the user's rooms
	Page         string // the answer's next, of the page before

	Bot      *bool // of offer; absent: true
	Commands []command

	ignored []string // the fields that have no effect
	message *message // of say
	line    string   // the id under which the cluster says a message once
}

// command is a slash command that a bot offers.
type command struct{ Name, Usage, Help string }

// Events that only bots get. The others are those of package record.
const (
	hello   = "hello"   // the bot is logged in
	done    = "done"    // Request was done
	refused = "refused" // Request was not done, because of Error
	cutOff  = "cut off" // the node has no majority: requests wait
	serving = "serving" // it has one again
	bye     = "bye"     // the connection ends, because of Error
	named   = "named"   // the session has the name Nick now
	read    = "read"    // the user has read a place further
)

// greeting is the answer to hello.
type greeting struct {
	Event   string      `json:"event"`
	Version int         `json:"version"`
	ID      record.ID   `json:"id"` // of the login: what comes now came after it, or after the bot's event
	Node    string      `json:"node"`
	Nick    string      `json:"nick"`
	Owner   id.Identity `json:"owner"`
	Person  bool        `json:"person,omitempty"` // the node knows that a person is here
	Ignored []string    `json:"ignored,omitempty"`

	Requests []string `json:"requests"` // that this node knows
	MaxText  int      `json:"max_text"` // characters in a message
	MaxLines int      `json:"max_lines"`
	MaxTopic int      `json:"max_topic"` // characters
	Motd     string   `json:"motd,omitempty"`
}

// answer is the answer to a request, or a notice about the connection.
type answer struct {
	Event   string    `json:"event"`
	Request requestID `json:"request,omitzero"`
	ID      record.ID `json:"id,omitzero"` // of the event that the request has caused
	Error   string    `json:"error,omitempty"`
	Text    string    `json:"text,omitempty"` // for people
	Wait    int64     `json:"wait_ms,omitempty"`
	Ignored []string  `json:"ignored,omitempty"` // fields of the request that had no effect
	Nick    string    `json:"nick,omitempty"`    // of named

	listing
}

// listing holds the results of a request that reads.
type listing struct {
	Messages  []event    `json:"messages,omitempty"` // oldest first
	Places    []place    `json:"places,omitempty"`
	Positions []position `json:"positions,omitempty"`
	Users     []any      `json:"users,omitempty"`
	Bans      []bar      `json:"bans,omitempty"`

	Next string `json:"next,omitempty"` // the page after this one; absent on the last
	past.Flags

	Terms []string `json:"terms,omitempty"` // what a search without hits has taken as text
}

// skipped reports that events are missing.
type skipped struct {
	Event  string    `json:"event"`
	After  record.ID `json:"after"`  // the last event before those that are missing
	Places []gap     `json:"places"` // of which messages may be missing, too

	Incomplete bool `json:"incomplete,omitempty"` // another node, or this one later, may have them
}

// gap reports that the messages of a place are not kept as far back as the bot's last event.
type gap struct {
	Room    string      `json:"room,omitempty"`
	ToOwner id.Identity `json:"to_owner,omitempty"` // of a conversation
	Until   record.ID   `json:"until"`              // the oldest message that is kept
	Time    record.Time `json:"time"`               // of that message
}

// The errors of refusals and of bye. Bots compare them.
const (
	badRequest   = "bad request"
	badVersion   = "version"
	notAllowed   = "not allowed"   // banned, not on the allowlist, or the key was removed
	sessionEnded = "session ended" // by an operator, by a ban or a removed key, or because the bot has too many sessions
	erased       = "erased"        // the bot was erased, and does not connect again
	unreachable  = "unreachable"   // the node has no answer from the others, or declines a request for now
	stopping     = "stopping"      // the node stops
	silent       = "silent"        // the bot sent no hello, or did not answer for too long
	confirm      = "confirm"       // the person is asked, and the same request again is done
	noPlace      = "no place"      // the command of a person needs a room or a conversation
	tooLong      = "too long"
	notThere     = "not there" // the user is not in the room, or has no such ban
	unknown      = "unknown"   // the cluster has not answered a command, which may have been done
)

// errorOf returns the error for a refusal of the state machine.
func errorOf(c fsm.Code) string { return cmp.Or(errorNames[c], refused) }

// errorNames maps each refusal of the state machine to its error in the protocol.
var errorNames = map[fsm.Code]string{
	fsm.BadName:      badRequest,
	fsm.BadValue:     badRequest,
	fsm.Taken:        "name taken",
	fsm.TooMany:      "limit",
	fsm.Full:         "full",
	fsm.TooLong:      tooLong,
	fsm.NotInRoom:    "not in room",
	fsm.NoSuchName:   "no such name",
	fsm.NotThere:     "no such message",
	fsm.NotTheirs:    "other owner",
	fsm.Barred:       "banned",
	fsm.Silenced:     "muted",
	fsm.TooSoon:      "slow mode",
	fsm.Uninvited:    "private room",
	fsm.NotAllowed:   notAllowed,
	fsm.KeyDenied:    notAllowed,
	fsm.NotByKey:     notAllowed,
	fsm.NoKey:        notAllowed,
	fsm.NoGuests:     notAllowed,
	fsm.IsOperator:   notAllowed,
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
	fsm.Stale:        sessionEnded,
	fsm.NoSession:    sessionEnded,
	fsm.Fenced:       sessionEnded,
	fsm.Denied:       unreachable,

	// A bot can get these refusals only through a slash command.
	fsm.Superseded:  refused,
	fsm.NoSuchNode:  refused,
	fsm.NoSuchToken: refused,
	fsm.LastVoter:   refused,
	fsm.InUse:       refused,
	fsm.NoSuchCode:  refused,
	fsm.LastKey:     refused,
	fsm.KeyTaken:    refused,
	fsm.Outdated:    refused,
	fsm.HeldBack:    refused,
	fsm.OfTeam:      refused,
	fsm.NoForget:    refused,
}
