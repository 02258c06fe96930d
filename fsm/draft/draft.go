// Package draft keeps what users had typed and not sent when their connection was lost, until
// their next login. The drafts of each user and the whole table are bounded in bytes, and the
// oldest drafts are dropped first.
package draft

import (
	"cmp"
	"fmt"
	"slices"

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

// Bounds of what Add keeps for one user. They hold two terminals that have all the drafts that a
// terminal can have, and many more ordinary ones.
const (
	MaxEach      = 72
	maxBytesEach = 256 << 10 // with the overhead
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
	Kept  id.Index // the entry that it was kept by, or one just before; no other draft of Who has it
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

// row holds the drafts of a user: the newest one, and those before it.
type row struct {
	Draft
	earlier []Draft // oldest first; replaced, never modified
}

// all returns a new list of the drafts, oldest first.
func (r row) all() []Draft { return append(slices.Clone(r.earlier), r.Draft) }

func (r row) first() Draft {
	if len(r.earlier) > 0 {
		return r.earlier[0]
	}
	return r.Draft
}

func (r row) cost() int {
	n := r.Draft.cost()
	for _, d := range r.earlier {
		n += d.cost()
	}
	return n
}

func (r *row) codeEarlier(x *wire.Coder) {
	wire.List(x, &r.earlier, MaxEach-1, func(x *wire.Coder, d *Draft) { d.Code(x) })
}

// Table holds all drafts.
type Table struct {
	drafts draftMap
	oldest ageQueue // worked out from the rows
}

type (
	draftMap table.Map[id.Identity, row]
	ageQueue table.Ordered[id.Identity, id.Index]
)

// New returns an empty table.
func New() *Table {
	return &Table{
		drafts: table.NewTextMap[id.Identity, row](row.cost),
		oldest: new(table.NewQueue(cmp.Compare[id.Index], cmp.Compare[id.Identity])),
	}
}

// Of returns the newest draft of an identity.
func (t *Table) Of(who id.Identity) (Draft, bool) {
	r, ok := t.drafts.Get(who)
	return r.Draft, ok
}

// All returns the drafts of an identity, oldest first.
func (t *Table) All(who id.Identity) []Draft {
	if r, ok := t.drafts.Get(who); ok {
		return r.all()
	}
	return nil
}

// Keep keeps a draft instead of the identity's other ones, and drops the oldest ones over MaxAll.
func (t *Table) Keep(tn *turn.Turn, who id.Identity, text Text) { t.keep(tn, who, text, nil) }

// Add keeps a draft beside the identity's other ones. It replaces one with the same text, and drops
// the oldest ones over the bounds of the identity and over MaxAll.
func (t *Table) Add(tn *turn.Turn, who id.Identity, text Text) {
	others := slices.DeleteFunc(t.All(who), func(d Draft) bool {
		return d.Place == text.Place && slices.Equal(d.Lines, text.Lines)
	})
	most := int(min(MaxEach, tn.Index)) // each needs an index of its own
	for len(others) > 0 && (len(others) >= most || (row{Draft{Text: text}, others}).cost() > maxBytesEach) {
		others = others[1:]
	}
	t.keep(tn, who, text, others)
}

func (t *Table) keep(tn *turn.Turn, who id.Identity, text Text, others []Draft) {
	d := Draft{Who: who, Kept: tn.Index, Until: tn.Now.Add(Life), Text: text}
	for find(others, d.Kept) >= 0 { // the drafts of a terminal can share an entry
		d.Kept--
	}
	t.put(tn, who, append(others, d))
	for t.drafts.Bytes() > MaxAll {
		t.dropOldest(tn)
	}
}

func find(all []Draft, kept id.Index) int {
	return slices.IndexFunc(all, func(d Draft) bool { return d.Kept == kept })
}

// put replaces the drafts of an identity.
func (t *Table) put(tn *turn.Turn, who id.Identity, all []Draft) {
	if len(all) == 0 {
		t.Drop(tn, who)
		return
	}
	r := row{Draft: all[len(all)-1]}
	r.Code(tn.Journal.Put(table.Drafts))
	if len(all) > 1 {
		r.earlier = slices.Clone(all[:len(all)-1])
		r.codeEarlier(tn.Journal.Put(table.EarlierDrafts))
	}
	t.drafts.Put(r)
	t.index(r)
}

func (t *Table) index(r row) { t.oldest.Set(r.Who, r.first().Kept) }

// Take removes one draft of an identity, and reports whether it was there.
func (t *Table) Take(tn *turn.Turn, who id.Identity, kept id.Index) bool {
	all := t.All(who)
	i := find(all, kept)
	if i >= 0 {
		t.put(tn, who, slices.Delete(all, i, i+1))
	}
	return i >= 0
}

func (t *Table) dropOldest(tn *turn.Turn) {
	who, kept, _ := t.oldest.First()
	t.Take(tn, who, kept)
}

// Drop removes all drafts of an identity.
func (t *Table) Drop(tn *turn.Turn, who id.Identity) {
	if !t.drafts.Has(who) {
		return
	}
	t.drafts.Delete(who)
	t.oldest.Delete(who)
	tn.Journal.Delete(table.Drafts, string(who))
}

// DropIn removes the drafts of all users in the places for which gone holds.
func (t *Table) DropIn(tn *turn.Turn, gone func(place string) bool) {
	there := func(d Draft) bool { return gone(d.Place) }
	for _, r := range t.drafts.Where(func(r row) bool { return there(r.Draft) || slices.ContainsFunc(r.earlier, there) }) {
		t.put(tn, r.Who, slices.DeleteFunc(r.all(), there))
	}
}

// Due returns when the next draft expires, or false if there is none.
func (t *Table) Due() (id.Time, bool) {
	who, _, some := t.oldest.First()
	r, _ := t.drafts.Get(who)
	return r.first().Until, some
}

// Tick removes up to budget expired drafts, and returns the rest of the budget.
func (t *Table) Tick(tn *turn.Turn, budget int) int {
	for ; budget > 0; budget-- {
		until, some := t.Due()
		if !some || until > tn.Now {
			break
		}
		t.dropOldest(tn)
	}
	return budget
}

// Parts returns the sections of the table.
func (t *Table) Parts() []table.Part {
	return []table.Part{
		table.RowsPart(table.Drafts, t.drafts, t.index),
		table.ColumnPart(table.EarlierDrafts, t.drafts, (*row).codeEarlier, t.index),
	}
}

// Check returns an error for the first invariant that is broken, or nil. No draft may be newer
// than the newest entry.
func (t *Table) Check(applied id.Index) error {
	for _, r := range t.drafts.Sorted() {
		all := r.all()
		for i, d := range all {
			if d.Kept > applied || !d.Whole() || d.Who != r.Who || find(all, d.Kept) != i {
				return fmt.Errorf("draft: %s has %d lines of %d bytes, kept by entry %d after entry %d", d.Who, len(d.Lines), d.bytes(), d.Kept, applied)
			}
		}
	}
	if t.drafts.Bytes() > MaxAll || t.oldest.Len() != t.drafts.Len() {
		return fmt.Errorf("draft: %d drafts take %d bytes, and %d are in order", t.drafts.Len(), t.drafts.Bytes(), t.oldest.Len())
	}
	return nil
}
