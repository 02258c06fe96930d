package bot

import (
	"cmp"
	"encoding/json"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/sshfront/record"
)

// Subsystem is the name of the SSH subsystem that speaks the protocol.
const Subsystem = "moniker-json"

// Version is the version of the protocol. It changes only when a bot that was written for it could
// not work any more. Fields and events are added without a new version.
const Version = 1

// Requests.
const (
	doHello = "hello" // must come first
	doSay   = "say"
	doJoin  = "join"
	doLeave = "leave"
	doOffer = "offer"
)

// request is what a bot sends. Its method fields has the names in JSON.
type request struct {
	Do string
	ID requestID // chosen by the bot; the answer has it

	Version json.Number // of hello
	After   record.ID   // of hello: the last event that the bot has seen

	Room    string
	To      string // a name, instead of a room
	ToOwner string // refused if To has another owner by now
	Text    string
	Emote   bool
	ReplyTo record.ID // the message that it answers

	Bot      *bool // of offer; absent: true
	Commands []command

	ignored []string      // the fields that have no effect
	message *message      // of say
	line    string        // the id under which the cluster says message once
	note    func() string // returns which readers of message are absent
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
)

// greeting is the answer to hello.
type greeting struct {
	Event   string      `json:"event"`
	Version int         `json:"version"`
	ID      record.ID   `json:"id"` // of the login: what comes now came after it, or after the bot's event
	Node    string      `json:"node"`
	Nick    string      `json:"nick"`
	Owner   id.Identity `json:"owner"`
	Ignored []string    `json:"ignored,omitempty"`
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
	unreachable  = "unreachable"   // the node has no answer from the others
	stopping     = "stopping"      // the node stops
	silent       = "silent"        // the bot sent no hello, or did not answer for too long
)

// errorOf returns the error for a refusal of the state machine.
func errorOf(c fsm.Code) string { return cmp.Or(listedError(c), refused) }

// listedError returns the error for a code, or "" for a code that is not listed.
func listedError(c fsm.Code) string {
	switch c {
	case fsm.BadName, fsm.BadValue:
		return badRequest
	case fsm.Taken:
		return "name taken"
	case fsm.TooMany:
		return "limit"
	case fsm.Full:
		return "full"
	case fsm.TooLong:
		return "too long"
	case fsm.NotInRoom:
		return "not in room"
	case fsm.NoSuchName:
		return "no such name"
	case fsm.NotThere:
		return "no such message"
	case fsm.NotTheirs:
		return "other owner"
	case fsm.Barred:
		return "banned"
	case fsm.Silenced:
		return "muted"
	case fsm.TooSoon:
		return "slow mode"
	case fsm.Uninvited:
		return "private room"
	case fsm.NotAllowed, fsm.KeyDenied, fsm.NotByKey, fsm.NoKey, fsm.NoGuests, fsm.NotOperator:
		return notAllowed
	case fsm.Alike:
		return "looks like another room"
	case fsm.NeedsLevel:
		return "upgrade needed"
	case fsm.Unregistered:
		return "not registered"
	case fsm.ReadOnly:
		return "read-only"
	case fsm.Unwelcome:
		return "unwelcome"
	case fsm.Unwanted:
		return "name refused"
	case fsm.Stale, fsm.NoSession, fsm.Fenced:
		return sessionEnded
	case fsm.Denied:
		return unreachable
	case fsm.Superseded, fsm.NoSuchNode, fsm.NoSuchToken, fsm.Exists, fsm.LastVoter, fsm.InUse, fsm.NoSuchCode,
		fsm.LastKey, fsm.KeyTaken, fsm.NotAuthor, fsm.TooOld, fsm.LastOperator, fsm.IsOperator, fsm.Outdated, fsm.HeldBack:
		return refused // no request of a bot is answered with these
	}
	return ""
}
