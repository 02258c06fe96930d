// Package ledger judges the two laws of the archive for test/linear, test/year and test/chaos:
//
//   - History is kept. Every acknowledged message is in every complete archive, once and with its newest
//     text, until it is deleted or expires.
//   - Nothing erased comes back. A node that has applied an erasure, a deletion or an edit does not show
//     the old text.
//
// It compares what clients were told with what readers were shown, and imports nothing of the product. An
// act without an answer allows both outcomes, until a reader is shown its text.
//
// Acts and looks lie on one axis. That is the index of the log in a simulation, and real time for
// processes. One comes before another for certain if its To is less than the other's From.
//
// Package scribe is the load for simulated nodes, and package faulty has archives with planted faults.
package ledger

import (
	"fmt"
	"math"
	"slices"
)

// The laws.
const (
	Kept   = "History is kept"
	Erased = "Nothing erased comes back"
)

// Never is the To of an act without an answer.
const Never = math.MaxInt64

// Kind is what an act does.
type Kind string

// Kinds of acts.
const (
	Post       Kind = "post"        // Who says Text in Place; Partner is set in private
	Edit       Kind = "edit"        // the message that was posted as Of gets Text
	Delete     Kind = "delete"      // the message that was posted as Of is deleted
	Clear      Kind = "clear"       // the messages of Who in Place are deleted; those up to After may be of a closed room, and stay
	Forget     Kind = "forget"      // the messages and conversations of Who are erased
	DeleteRoom Kind = "delete room" // the messages of Place are erased
	Expire     Kind = "expire"      // the messages up to Through expire, in Place or everywhere
)

// Kinds returns all kinds of acts.
func Kinds() []Kind { return []Kind{Post, Edit, Delete, Clear, Forget, DeleteRoom, Expire} }

// Outcome is what the client of an act was told.
type Outcome string

// Outcomes.
const (
	Unknown Outcome = ""
	Done    Outcome = "done"
	Refused Outcome = "refused" // or not sent
)

// Span is a part of the axis, with both ends.
type Span struct{ From, To int64 }

func (s Span) before(o Span) bool { return s.To < o.From }

// Act is a request of a client. If it has taken effect, it did so within its Span.
type Act struct {
	Span
	Kind    Kind
	Outcome Outcome `json:",omitempty"`
	Who     string  `json:",omitempty"`
	Partner string  `json:",omitempty"`
	Place   string  `json:",omitempty"`
	Text    string  `json:",omitempty"` // no other act has the same
	Of      string  `json:",omitempty"`
	After   int64   `json:",omitempty"`
	Through int64   `json:",omitempty"`
}

func (a *Act) String() string {
	return fmt.Sprintf("%s %q from %d to %d", a.Kind, slices.DeleteFunc([]string{a.Who, a.Place, a.Of, a.Text}, func(s string) bool { return s == "" }), a.From, a.To)
}

// Look is what a node has shown to a reader. The node had applied all acts before From, and knew none
// after To.
type Look struct {
	Span
	Node  string
	Way   string   // how it was asked
	Place string   `json:",omitempty"` // empty for all places
	Whole bool     // the answer claims to have all messages of Place
	Texts []string // without deleted messages
	Lost  []Span   `json:",omitempty"` // faults have destroyed every copy of the acts in these
}

// lacks reports whether every copy of an act may have been destroyed.
func (l *Look) lacks(a *Act) bool {
	return slices.ContainsFunc(l.Lost, func(s Span) bool { return !s.before(a.Span) && !a.before(s) })
}

// Ledger is the record of a run.
type Ledger struct {
	Acts  []Act
	Looks []Look
}

// DropAfter removes what was done after a point, because a new cluster continues from there. It also
// removes the looks, which were those of the old cluster.
func (l *Ledger) DropAfter(at int64) {
	l.Acts, l.Looks = slices.DeleteFunc(l.Acts, func(a Act) bool { return a.From > at }), nil
}
