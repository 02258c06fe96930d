// Package draft keeps what users had typed and not sent when their connection was lost, until
// their next login. Each user has one draft at most. The table is bounded in bytes, and the
// oldest drafts are dropped first.
package draft

import (
	"cmp"
	"fmt"

	"moniker/fsm/id"
	"moniker/fsm/table"
	"moniker/fsm/turn"
	"moniker/fsm/wire"
)

// Life is how long a draft is kept.
const Life = 7 * id.Day

// Bounds of a draft.
const (
	MaxBytes = 16 << 10 // of all lines: as many as a prompt holds
	MaxLines = 32

	maxIdentity = 96
	maxPlace    = 200
)

// MaxAll is about how much memory all drafts take at most.
const MaxAll = 4 << 20

// overhead is the memory that a draft takes beside its lines.
const overhead = 1 << 10

// Text is what was typed in a place and not sent.
type Text struct {
	Place string   // a room, or a conversation
	Lines []string // the one in the prompt, and then those that waited
}

// Whole reports whether t has a place and lines, and is within the bounds of a draft.
func (t Text) Whole() bool {
	return t.Place != "" && len(t.Lines) > 0 && len(t.Lines) <= MaxLines && t.bytes() <= MaxBytes
}

func (t Text) bytes() (n int) {
	for _, l := range t.Lines {
		n += len(l)
	}
	return n
}

// Code implements wire.Coded.
func (t *Text) Code(x *wire.Coder) {
	wire.String(x, &t.Place, maxPlace)
	wire.List(x, &t.Lines, MaxLines, func(x *wire.Coder, l *string) { wire.String(x, l, MaxBytes) })
}

// Draft is the draft of a user. It never changes.
type Draft struct {
	Who   id.Identity
	Kept  id.Index // the entry that it was kept by
	Until id.Time
	Text
}

// Key returns the identity.
func (d Draft) Key() id.Identity { return d.Who }

func (d Draft) cost() int { return overhead + d.bytes() }

// Code implements wire.Coded.
func (d *Draft) Code(x *wire.Coder) {
	wire.String(x, &d.Who, maxIdentity)
	wire.Uint(x, &d.Kept)
	wire.Int(x, &d.Until)
	d.Text.Code(x)
}

// Table holds all drafts.
type Table struct {
	drafts table.Table[id.Identity, Draft]
	oldest table.Queue[id.Identity, id.Index] // worked out from the rows
}

// New returns an empty table.
func New() *Table {
	return &Table{
		drafts: table.ByText[id.Identity, Draft]().Counted(Draft.cost),
		oldest: table.NewQueue(cmp.Compare[id.Index], cmp.Compare[id.Identity]),
	}
}

// Of returns the draft of an identity.
func (t *Table) Of(who id.Identity) (Draft, bool) { return t.drafts.Get(who) }

// Keep keeps a draft instead of the identity's last one, and drops the oldest ones over MaxAll.
func (t *Table) Keep(tn *turn.Turn, who id.Identity, text Text) {
	d := Draft{Who: who, Kept: tn.Index, Until: tn.Now.Add(Life), Text: text}
	t.drafts.Put(d)
	t.index(d)
	d.Code(tn.Journal.Put(table.Drafts))
	for t.drafts.Bytes() > MaxAll {
		old, _, _ := t.oldest.First()
		t.Drop(tn, old)
	}
}

func (t *Table) index(d Draft) { t.oldest.Set(d.Who, d.Kept) }

// Drop removes the draft of an identity, if there is one.
func (t *Table) Drop(tn *turn.Turn, who id.Identity) {
	if !t.drafts.Has(who) {
		return
	}
	t.drafts.Delete(who)
	t.oldest.Delete(who)
	tn.Journal.Delete(table.Drafts, string(who))
}

// Due returns when the next draft expires, or false if there is none.
func (t *Table) Due() (id.Time, bool) {
	who, _, some := t.oldest.First()
	d, _ := t.drafts.Get(who)
	return d.Until, some
}

// Tick removes up to budget expired drafts, and returns the rest of the budget.
func (t *Table) Tick(tn *turn.Turn, budget int) int {
	for ; budget > 0; budget-- {
		until, some := t.Due()
		if !some || until > tn.Now {
			break
		}
		who, _, _ := t.oldest.First()
		t.Drop(tn, who)
	}
	return budget
}

// Parts returns the section of the table.
func (t *Table) Parts() []table.Part {
	return []table.Part{table.Rows(table.Drafts, &t.drafts, t.index)}
}

// Check returns an error for the first invariant that is broken, or nil. No draft may be newer
// than the newest entry.
func (t *Table) Check(applied id.Index) error {
	for _, d := range t.drafts.Sorted() {
		if d.Kept > applied || !d.Whole() {
			return fmt.Errorf("draft: %s has %d lines of %d bytes, kept by entry %d after entry %d", d.Who, len(d.Lines), d.bytes(), d.Kept, applied)
		}
	}
	if t.drafts.Bytes() > MaxAll || t.oldest.Len() != t.drafts.Len() {
		return fmt.Errorf("draft: %d drafts take %d bytes, and %d are in order", t.drafts.Len(), t.drafts.Bytes(), t.oldest.Len())
	}
	return nil
}
