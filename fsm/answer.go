package fsm

import (
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/setting"
	"moniker/fsm/stream"
	"moniker/fsm/wire"
)

// Code is the result of a command. Existing values must not be renumbered.
type Code uint16

// Result codes. Every code except OK is a refusal. A refusal is deterministic and leaves the state unchanged.
const (
	OK           Code = iota + 1
	Stale             // the incarnation has ended; its commands never run
	Superseded        // the node's current incarnation is not the one that Register.Replaces names
	Denied            // the node is not a member, or was removed
	NoSession         // the session does not exist
	Fenced            // the fencing token is not the nickname's current token
	BadName           // a nickname, room name or address is empty, too long or malformed
	Taken             // another identity owns the nickname or a look-alike
	TooMany           // a limit is reached (Refusal.Limit)
	TooLong           // a text is over its limit (Refusal.Limit)
	NotInRoom         // the identity is not in the room
	NoSuchNick        // the nickname has no owner
	NoSuchNode        // the node is not a member of the cluster
	NoSuchToken       // the join token is unknown, used, or has expired
	NotThere          // the item that the command refers to does not exist
	Exists            // a conflicting record already exists
	BadValue          // the setting cannot have this value (Refusal.Reason)
	LastVoter         // the cluster would be left without a voter
	InUse             // the nickname has a live session, or PartSafely would delete the room's messages
	NotTheirs         // the nickname's owner is not the expected identity
	KeyDenied         // the key was removed from its identity
	NotByKey          // the key belongs to another identity
	NoSuchCode        // the code for adding a key is wrong, used or expired
	LastKey           // the identity would have no key left
	KeyTaken          // the key belongs to an identity with several keys, or to an operator
	NotAuthor         // another identity wrote the message
	TooOld            // the message is too old to be changed (Refusal.Limit)
	NoGuests          // guests are not allowed
	NoKey             // the feature requires an SSH key, so it is not available to guests
	Banned            // the identity is banned from the room or the cluster (Refusal.Ban)
	Muted             // the identity is muted in the room or the cluster (Refusal.Ban)
	TooSoon           // the room is in slow mode (Refusal.Wait)
	Uninvited         // the room is private and the identity is not invited
	NotOperator       // the identity is not an operator of the room
	LastOperator      // the room would have no operator left
	IsOperator        // the target is a cluster operator and is exempt from the command
	NotAllowed        // the key is not on the allowlist
	Alike             // another room has a look-alike name (Refusal.Room)
	Outdated          // the registering node does not support the state's feature level
	HeldBack          // a member does not support the feature level that RaiseLevel requests
	NeedsLevel        // the command needs a higher feature level (Refusal.Limit); nodes check this before proposing
	Full              // the memory limit for user data is reached (limit.all.people.bytes)
	Unwanted          // operators have blocked the nickname
	Unregistered      // the action requires a registered nickname
	ReadOnly          // only room operators may post in the room
	Unwelcome         // the recipient does not accept direct messages from the sender (Refusal.Reason)
	OfTeam            // the nickname belongs to the team, and only LeaveTeam can release it
	NoForget          // users may not erase themselves, because the "forget" setting is 0

	codeEnd // one more than the last code
)

// Codes returns all codes, so that tests can check that each one is handled.
func Codes() (all []Code) {
	for c := OK; c < codeEnd; c++ {
		all = append(all, c)
	}
	return all
}

// String returns a short text for logs.
func (c Code) String() string {
	texts := [...]string{
		OK: "ok", Stale: "its incarnation has ended", Superseded: "another incarnation is registered", Denied: "no member",
		NoSession: "no such session", Fenced: "stale token", BadName: "malformed", Taken: "another's", TooMany: "limit reached",
		TooLong: "too long", NotInRoom: "not in the room", NoSuchNick: "nobody has it", NoSuchNode: "no such node",
		NoSuchToken: "no such join token", NotThere: "not there", Exists: "exists", BadValue: "out of range",
		LastVoter: "the last voter", InUse: "in use", NotTheirs: "another's by now",
		KeyDenied: "the key was removed", NotByKey: "the key is another's", NoSuchCode: "no such code", LastKey: "the last key",
		KeyTaken:  "the key is bound already",
		NotAuthor: "another's words", TooOld: "too old", NoGuests: "no guests", NoKey: "a guest's",
		Banned: "banned", Muted: "muted", TooSoon: "too soon", Uninvited: "not invited", NotOperator: "does not run the room",
		LastOperator: "the last who runs the room", IsOperator: "an operator", NotAllowed: "not on the list",
		Alike: "looks like another", Outdated: "its release is too old", HeldBack: "a member's release is too old",
		NeedsLevel: "needs a newer feature level",
		Full:       "the state is full",
		Unwanted:   "operators refuse the name", Unregistered: "not registered",
		ReadOnly: "the room is read-only", Unwelcome: "not welcome in private",
		OfTeam: "a name of the team", NoForget: "users cannot erase themselves",
	}
	if int(c) < len(texts) && texts[c] != "" {
		return texts[c]
	}
	return "unknown code"
}

// Refusal holds the details of a refused command, which are shown to the user along with the Code.
type Refusal struct {
	Conflict lease.Status // the conflicting nickname, if the code is Taken
	Limit    int64        // the limit that was exceeded or, if the code is NeedsLevel, the required feature level
	Reason   string       // the reason for a BadValue or for a rate-limited ForgetSelf. If the code is Unwelcome, Reason holds the recipient's direct message preference ("private").
	Ban      ban.Ban      // the ban or mute that applies, if the code is Banned or Muted
	Wait     id.Duration  // the minimum time to wait, if the code is TooSoon
	Room     string       // the room with a look-alike name, if the code is Alike and the user can see that room
	// Setting names the limit that was reached. Only refuseTooManySessions sets it, to setting.LimitSessions.
	Setting setting.Name
}

// Answer is the result of a proposal in a log entry. If Verdict is not stream.Next, that entry did not execute the
// proposal's command.
type Answer struct {
	From    id.Incarnation
	Number  uint64
	Verdict stream.Verdict
	Code    Code
	Event   id.Event // the event that the command emitted, if any
	Token   id.Token // the fencing token of the affected nickname, if any
	Refusal *Refusal
}

// encode writes the fields of the answer that are part of the rolling hash.
func (a *Answer) encode(x *wire.Coder) {
	wire.Byte(x, &a.Verdict)
	wire.Uint(x, &a.Code)
	a.Event.Serialize(x)
	wire.Uint(x, &a.Token)
}

func refuse(c Code) Answer { return Answer{Code: c} }

func refuseTooMany(limit int64) Answer { return Answer{Code: TooMany, Refusal: &Refusal{Limit: limit}} }

// refuseTooManySessions returns the refusal for an exec command or bot whose user has already reached the session limit.
func refuseTooManySessions(limit int64) Answer {
	return Answer{Code: TooMany, Refusal: &Refusal{Limit: limit, Setting: setting.LimitSessions}}
}

func okWithEvent(at id.Event) Answer { return Answer{Code: OK, Event: at} }
