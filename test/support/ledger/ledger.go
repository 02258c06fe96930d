// Package ledger checks the two invariants of the archive for test/linear, test/year and test/chaos:
//
//   - History is kept. Every acknowledged message is in every complete archive, once and with its newest
//     text, until it is deleted or expires.
//   - Nothing erased comes back. A node that has applied an erasure, a deletion or an edit does not show
//     the old text.
//
// It compares the responses that clients received with the messages that readers observed, and imports no product
// code. An operation without a response may or may not have taken effect, until a reader observes its text.
//
// Operations and observations share one timeline, which is the log index in a simulation and real time for real
// processes. Each occupies an interval on that timeline. A definitely precedes B if A's interval ends before B's
// interval begins.
//
// Package scribe generates the workload for simulated nodes, and package faulty provides archives with injected bugs.
package ledger

import (
	"fmt"
	"math"
	"slices"
)

// These are the names of the invariants.
const (
	Kept   = "History is kept"
	Erased = "Nothing erased comes back"
)

// Never is the end time (Span.To) of an operation that received no response.
const Never = math.MaxInt64

// Kind is the type of an operation.
type Kind string

// These are the kinds of operations.
const (
	Post       Kind = "post"        // a user posts a message; Op.Partner is set for a direct message
	Edit       Kind = "edit"        // changes a message's text; Op.Of identifies the message by its original text
	Delete     Kind = "delete"      // deletes a message; Op.Of identifies the message by its original text
	Clear      Kind = "clear"       // deletes a user's messages in a room; messages up to Op.After may remain, because they may belong to a closed room
	Forget     Kind = "forget"      // erases a user's messages and direct conversations
	DeleteRoom Kind = "delete room" // erases all messages of a room
	Expire     Kind = "expire"      // expires the messages up to Op.Through, in one place or in all places
)

// Kinds returns all kinds of operations.
func Kinds() []Kind { return []Kind{Post, Edit, Delete, Clear, Forget, DeleteRoom, Expire} }

// Outcome is the result of an operation as seen by its client.
type Outcome string

// These are the possible outcomes.
const (
	Unknown Outcome = ""
	Done    Outcome = "done"
	Refused Outcome = "refused" // rejected or never sent
)

// Span is a closed interval on the timeline.
type Span struct{ From, To int64 }

func (s Span) before(o Span) bool { return s.To < o.From }

// Op is an operation that a client requested. If it took effect, it did so within its Span.
type Op struct {
	Span
	Kind    Kind
	Outcome Outcome `json:",omitempty"`
	Who     string  `json:",omitempty"`
	Partner string  `json:",omitempty"`
	Place   string  `json:",omitempty"`
	Text    string  `json:",omitempty"` // the message text, which is unique among all operations
	Of      string  `json:",omitempty"`
	After   int64   `json:",omitempty"`
	Through int64   `json:",omitempty"`
}

func (o *Op) String() string {
	return fmt.Sprintf("%s %q from %d to %d", o.Kind,
		slices.DeleteFunc([]string{o.Who, o.Place, o.Of, o.Text}, func(s string) bool { return s == "" }), o.From, o.To)
}

// Observation is the result of reading messages from a node. The node had applied all operations that precede the
// observation's interval, and none that follow it.
type Observation struct {
	Span
	Node      string
	Interface string   // the interface through which the node was queried
	Place     string   `json:",omitempty"` // empty for all places
	Complete  bool     // the result claims to include all messages of the queried place
	Texts     []string // texts of the returned messages, excluding deleted messages
	Lost      []Span   `json:",omitempty"` // intervals in which faults destroyed every copy of the operations
}

// mayHaveLost reports whether faults may have destroyed every copy of the operation.
func (o *Observation) mayHaveLost(a *Op) bool {
	return slices.ContainsFunc(o.Lost, func(s Span) bool { return !s.before(a.Span) && !a.before(s) })
}

// Ledger records the operations and observations of a test run.
type Ledger struct {
	Ops   []Op
	Looks []Observation
}

// DropAfter rewinds the ledger for a new cluster that continues from the state at the given time. It removes the
// operations that began after that time. It also removes all observations, because they belong to the old cluster.
func (l *Ledger) DropAfter(at int64) {
	l.Ops, l.Looks = slices.DeleteFunc(l.Ops, func(a Op) bool { return a.From > at }), nil
}
