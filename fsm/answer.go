package fsm

import (
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/setting"
	"moniker/fsm/stream"
	"moniker/fsm/wire"
)

// Code is the result of a command. Numbers are append-only.
type Code uint16

// Outcomes. All but OK are refusals: deterministic, and nothing was changed.
const (
	OK           Code = iota + 1
	Stale             // the incarnation has ended; its commands never run
	Superseded        // Register: the node has another incarnation than Replaces
	Denied            // the node is not a member, or was removed
	NoSession         // the session does not exist
	Fenced            // the name has another token
	BadName           // a name, room or address that is empty, too long or malformed
	Taken             // another identity has the name, or one that looks like it
	TooMany           // a limit is reached (Refusal.Limit)
	TooLong           // a text is over its limit (Refusal.Limit)
	NotInRoom         // the identity is not in the room
	NoSuchName        // the name is free
	NoSuchNode        // there is no such member
	NoSuchToken       // the join token is unknown, used, or has expired
	NotThere          // there is nothing to remove
	Exists            // it exists and differs
	BadValue          // the setting cannot have this value (Refusal.Why)
	LastVoter         // the cluster would be left without a voter
	InUse             // the name has a live session; PartSafely: the room has messages and no other member
	NotTheirs         // the name has another owner than expected
	KeyDenied         // the key was removed from its identity
	NotByKey          // the key belongs to another identity
	NoSuchCode        // the code is wrong, used, or has expired
	LastKey           // the identity would have no key left
	KeyTaken          // the key belongs to an identity with several keys, or to an operator
	NotAuthor         // another identity wrote the message
	TooOld            // the message is too old to be changed (Refusal.Limit)
	NoGuests          // guests are not allowed
	NoKey             // guests cannot have or keep this
	Barred            // the identity is banned there (Refusal.Ban)
	Silenced          // the identity is muted there (Refusal.Ban)
	TooSoon           // the room is in slow mode (Refusal.Wait)
	Uninvited         // the room is private and the identity is not invited
	NotOperator       // the identity is not an operator of the room
	LastOperator      // the room would have no operator left
	IsOperator        // this cannot be done to an operator of the cluster
	NotAllowed        // the key is not on the allowlist
	Alike             // another room looks like it (Refusal.Room)
	Outdated          // Register: the node does not know the feature level of the state
	HeldBack          // RaiseLevel: a member does not know the level
	NeedsLevel        // the cluster is not at the command's feature level yet (Refusal.Limit); nodes refuse it before they propose it
	Full              // the state has no room for more about people (limit.all.people.bytes)
	Unwanted          // operators refuse the name
	Unregistered      // only users with a registered name may do that
	ReadOnly          // only the operators of the room write in it
	Unwelcome         // the other user takes no private messages from the identity (Refusal.Why)
	OfTeam            // the name belongs to the team, and only LeaveTeam takes it from its owner
	NoForget          // the setting forget is 0

	codes // one more than the last code
)

// Codes returns all codes, so that tests can check that each one is handled.
func Codes() (all []Code) {
	for c := OK; c < codes; c++ {
		all = append(all, c)
	}
	return all
}

// String returns a short text for logs.
func (c Code) String() string {
	words := [...]string{
		OK: "ok", Stale: "its incarnation has ended", Superseded: "another incarnation is registered", Denied: "no member",
		NoSession: "no such session", Fenced: "stale token", BadName: "malformed", Taken: "another's", TooMany: "limit reached",
		TooLong: "too long", NotInRoom: "not in the room", NoSuchName: "nobody has it", NoSuchNode: "no such node",
		NoSuchToken: "no such join token", NotThere: "not there", Exists: "exists", BadValue: "out of range",
		LastVoter: "the last voter", InUse: "in use", NotTheirs: "another's by now",
		KeyDenied: "the key was removed", NotByKey: "the key is another's", NoSuchCode: "no such code", LastKey: "the last key",
		KeyTaken:  "the key is bound already",
		NotAuthor: "another's words", TooOld: "too old", NoGuests: "no guests", NoKey: "a guest's",
		Barred: "banned", Silenced: "muted", TooSoon: "too soon", Uninvited: "not invited", NotOperator: "does not run the room",
		LastOperator: "the last who runs the room", IsOperator: "an operator", NotAllowed: "not on the list",
		Alike: "looks like another", Outdated: "its release is too old", HeldBack: "a member's release is too old",
		NeedsLevel: "needs a newer feature level",
		Full:       "the state is full",
		Unwanted:   "operators refuse the name", Unregistered: "not registered",
		ReadOnly: "the room is read-only", Unwelcome: "not welcome in private",
		OfTeam: "a name of the team", NoForget: "users cannot erase themselves",
	}
	if int(c) < len(words) && words[c] != "" {
		return words[c]
	}
	return "unknown code"
}

// Refusal holds the details that the user is told beside the code.
type Refusal struct {
	Rival lease.Status // Taken: the conflicting name
	Limit int64        // TooMany, TooLong, NeedsLevel
	Why   string       // BadValue; Unwelcome: the value of the preference private; TooSoon: set by ForgetSelf
	Ban   ban.Ban      // Barred, Silenced
	Wait  id.Duration  // TooSoon: the shortest time to wait
	Room  string       // Alike: the other room; empty if the identity may not know of it
	// Setting is setting.LimitSessions in the answer of TooManySessions, and empty in all others.
	Setting setting.Name
}

// Answer is the result of a proposal. The command was executed by this entry only if
// Verdict is stream.Next.
type Answer struct {
	From    id.Incarnation
	Number  uint64
	Verdict stream.Verdict
	Code    Code
	Event   id.Event // the event that reports it, if any
	Token   id.Token // the token of the name concerned, if any
	Refusal *Refusal
}

// encode writes a for the rolling hash.
func (a *Answer) encode(x *wire.Coder) {
	wire.Byte(x, &a.Verdict)
	wire.Uint(x, &a.Code)
	a.Event.Code(x)
	wire.Uint(x, &a.Token)
}

func refuse(c Code) Answer { return Answer{Code: c} }

func tooMany(limit int64) Answer { return Answer{Code: TooMany, Refusal: &Refusal{Limit: limit}} }

// TooManySessions returns the refusal of a command or bot whose user has limit sessions already.
func TooManySessions(limit int64) Answer {
	return Answer{Code: TooMany, Refusal: &Refusal{Limit: limit, Setting: setting.LimitSessions}}
}

func done(at id.Event) Answer { return Answer{Code: OK, Event: at} }
