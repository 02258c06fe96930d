package ops

import (
	"cmp"
	"errors"
	"strings"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/profile"
	"moniker/sshfront/internal/past"
	"moniker/sshfront/internal/texts"
	"moniker/sshfront/lang"
)

// Actor is a user who does something in a place.
type Actor struct {
	View    func(func(*fsm.State)) // calls a function with the state under a read lock
	Archive past.Archive           // may be nil
	Node    string                 // the name of this node
	Stale   bool                   // the node is cut off, so the state may be out of date

	Who   id.Identity
	Key   id.Fingerprint // by which the user logged in
	Nick  lease.Nick     // of the session
	Lang  lang.Lang
	Clock func(id.Wall) string // formats a time for the user; nil means UTC

	Place string // a room or a conversation; may be empty
	Room  string // Place, or the room to which the user returns from a conversation
	With  string // the partner's name; empty in a room

	Person bool   // a person is here, who can be asked; the interface states this
	Asked  string // the question that the actor's previous act raised
	Screen        // zero without a terminal
}

// Change is an operation that is ready to be proposed.
type Change struct {
	Command func(id.Session, id.Token) fsm.Command
	Repeat  bool          // propose it again until it is refused because nothing is left
	Note    func() string // returns the text to show once it is accepted; may be nil

	// Audit returns the line for the audit of operators, or "" while the state calls for none. It may be nil.
	Audit func() string

	// Then returns the next step of an operation that has several, once Command is accepted. It may be nil. A step without a
	// Command is the last one. Only slash commands have several steps.
	Then   func() (Change, error)
	Undone string // says which steps are left undone if Command is refused

	// These two come from this node's state, which may lag. An interface with prose shows them and proposes nothing.
	// JSON proposes the command anyway, so that a bot gets the state machine's answer.
	Obstacle error        // why the command will fail
	Needless *lang.Phrase // why it will change nothing
}

// Check returns the refusal that an interface with prose shows, or nil. err is the error that came with the change. The
// Obstacle comes first, so that a person is not asked about an act that will fail.
func (c Change) Check(err error) error { return cmp.Or(c.Obstacle, err) }

// Explain returns the text for a refusal of the change's command, which begins with the reason.
func (c Change) Explain(reason string) string { return strings.TrimSpace(reason + "\n" + c.Undone) }

// Refusal is an operation's error. The parsers of names return other errors, which RefusalOf converts.
type Refusal struct {
	*lang.Phrase              // the reason
	Code         fsm.Code     // the state machine's code for a reason of this kind
	Hint         *lang.Phrase // what a user can type instead, as a slash command; may be nil

	Question string // if it is set, the same act is done when Actor.Asked has this value
	Doubt    bool   // the audience is in doubt, so the text returns to its writer
	Similar  string // an owned name that looks like the one that has no owner
}

func refuse(code fsm.Code, format string, args ...any) *Refusal {
	return &Refusal{Code: code, Phrase: lang.New(format, args...)}
}

// refuseAs returns a refusal of the state machine before a command is proposed.
func (a Actor) refuseAs(code fsm.Code) *Refusal {
	return refuse(code, "%s", texts.User{View: a.View, Node: a.Node, Key: a.Key, Lang: a.Lang}.Refused(fsm.Answer{Code: code}))
}

func (r *Refusal) hint(format string, args ...any) *Refusal {
	r.Hint = lang.New(format, args...)
	return r
}

// RefusalOf returns an error of this package as a Refusal. Any other error gets the code BadName.
func RefusalOf(err error) *Refusal {
	var r *Refusal
	if errors.As(err, &r) {
		return r
	}
	return refuse(fsm.BadName, "%s", err)
}

// note returns a Note with a fixed text.
func (a Actor) note(format string, args ...any) func() string {
	return func() string { return a.Lang.Text(format, args...) }
}

// past returns the reader of the actor's old messages.
func (a Actor) past() past.Reader { return past.Reader{View: a.View, Archive: a.Archive, Who: a.Who} }

// Profile returns the actor's preferences, and whom they ignore.
func (a Actor) Profile() profile.Row {
	return fsm.Query(a.View, func(st *fsm.State) profile.Row { return st.Profiles().Of(a.Who) })
}
