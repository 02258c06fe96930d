package ops

import (
	"cmp"
	"errors"
	"strings"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/profile"
	"moniker/sshfront/internal/chathistory"
	"moniker/sshfront/internal/texts"
	"moniker/sshfront/lang"
)

// Actor is the context of an operation: the user who performs it and the place that it applies to.
type Actor struct {
	View    func(func(*fsm.State)) // calls a function with the state under a read lock
	Archive chathistory.Archive    // may be nil
	Node    string                 // the name of this node
	Stale   bool                   // the node is cut off, so the state may be out of date

	Who   id.Identity
	Key   id.Fingerprint // key that the user logged in with
	Nick  lease.Nick     // nickname of the session
	Lang  lang.Lang
	Clock func(id.Wall) string // formats a time for the user; nil means UTC

	Place string // a room or a conversation; may be empty
	Room  string // same as Place in a room; in a conversation, the room to return to
	With  string // nickname of the conversation partner; empty in a room

	Person bool   // set by the interface if a human can answer confirmation prompts
	Asked  string // pending confirmation from the previous action, see Refusal.Question
	Screen        // zero without a terminal
}

// Change is an operation that is ready to be proposed.
type Change struct {
	Command func(id.Session, id.Token) fsm.Command
	Repeat  bool          // propose Command repeatedly until it is refused because no work is left
	Note    func() string // returns the text to show after Command is accepted; may be nil

	// Audit returns the text of the audit entry, or "" if the current state requires no entry. It may be nil.
	Audit func() string

	// Then returns the next step of a multi-step operation after Command is accepted. It may be nil. A step without a
	// Command is the last step. Only slash commands have multiple steps.
	Then   func() (Change, error)
	Undone string // says which steps are left undone if Command is refused

	// Obstacle and Needless are predictions based on this node's state, which may lag. Text interfaces show them and
	// propose nothing. The JSON interface proposes the command anyway, so that a bot gets the state machine's answer.
	Obstacle error        // why the command will fail
	Needless *lang.Phrase // why the command will have no effect
}

// Check returns the error that a text interface should show, or nil. err is the error that was returned with the
// change. Obstacle takes precedence, so that the user is not asked to confirm an action that will fail.
func (c Change) Check(err error) error { return cmp.Or(c.Obstacle, err) }

// Explain returns the text to show when Command is refused: the reason, followed by the steps that were left undone.
func (c Change) Explain(reason string) string { return strings.TrimSpace(reason + "\n" + c.Undone) }

// Refusal is the error type of operations. The name parsers return other errors, which AsRefusal converts.
type Refusal struct {
	*lang.Phrase              // the reason
	Code         fsm.Code     // the corresponding state machine code
	Hint         *lang.Phrase // suggests a slash command to use instead; may be nil

	Question string // if set, repeating the action with this value in Actor.Asked confirms it
	Doubt    bool   // the audience is ambiguous, so the text is returned to its author
	Similar  string // an owned nickname that looks like the requested, unowned one
}

func newRefusal(code fsm.Code, format string, args ...any) *Refusal {
	return &Refusal{Code: code, Phrase: lang.New(format, args...)}
}

// refusalForCode returns a Refusal with the standard text for a state machine code. It is used to refuse a command
// before proposing it.
func (a Actor) refusalForCode(code fsm.Code) *Refusal {
	return newRefusal(code, "%s", texts.User{View: a.View, Node: a.Node, Key: a.Key, Lang: a.Lang}.Refused(fsm.Answer{Code: code}))
}

func (r *Refusal) withHint(format string, args ...any) *Refusal {
	r.Hint = lang.New(format, args...)
	return r
}

// AsRefusal returns the Refusal that err wraps. Any other error is converted to a Refusal with the code BadName.
func AsRefusal(err error) *Refusal {
	var r *Refusal
	if errors.As(err, &r) {
		return r
	}
	return newRefusal(fsm.BadName, "%s", err)
}

// staticNote returns a Change.Note function that produces a fixed text.
func (a Actor) staticNote(format string, args ...any) func() string {
	return func() string { return a.Lang.Text(format, args...) }
}

// historyReader returns a reader for the message history that the actor may see.
func (a Actor) historyReader() chathistory.Reader {
	return chathistory.Reader{View: a.View, Archive: a.Archive, Who: a.Who}
}

// Profile returns the actor's preferences and ignore list.
func (a Actor) Profile() profile.Row {
	return fsm.Query(a.View, func(st *fsm.State) profile.Row { return st.Profiles().Of(a.Who) })
}
