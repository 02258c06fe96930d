// Package draft stores the text that users had typed but not sent when their connection was lost, until their next
// login. Memory is limited both per user and for the whole table, and the oldest drafts are evicted first.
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
	MaxBytes = 16 << 10 // the maximum total size of a draft's lines, which equals the capacity of a prompt
	MaxLines = 32

	maxIdentity = 96
	maxPlace    = 200
)

// These are the per-user limits that Add enforces. They leave space for the maximum number of drafts from two
// terminals, or for the typical number from many more terminals.
const (
	MaxEach         = 72
	maxBytesPerUser = 256 << 10 // includes draftOverhead
)

// MaxAll is the approximate memory limit for all drafts, in bytes.
const MaxAll = 4 << 20

// draftOverhead is the memory use of a draft in bytes, excluding its lines.
const draftOverhead = 1 << 10

// Text is the unsent input that a user typed in a place.
type Text struct {
	Place string   // a room, or a conversation
	Lines []string // the line in the prompt, followed by the queued lines
}

// Valid reports whether t is valid. A valid Text has a place and at least one line, and stays within MaxLines and
// MaxBytes.
func (t Text) Valid() bool {
	return t.Place != "" && len(t.Lines) > 0 && len(t.Lines) <= MaxLines && t.byteLen() <= MaxBytes
}

func (t Text) byteLen() (n int) {
	for _, l := range t.Lines {
		n += len(l)
	}
	return n
}

// Serialize implements wire.Serializable.
func (t *Text) Serialize(x *wire.Coder) {
	wire.String(x, &t.Place, maxPlace)
	wire.List(x, &t.Lines, MaxLines, func(x *wire.Coder, l *string) { wire.String(x, l, MaxBytes) })
}

// Draft is a user's saved unsent input. It is immutable.
type Draft struct {
	Who   id.Identity
	Kept  id.Index // identifies the draft among its user's drafts. It is the log index at which the draft was saved, or a lower number if another draft has that index.
	Until id.Time
	Text
}

// Key returns the identity.
func (d Draft) Key() id.Identity { return d.Who }

func (d Draft) cost() int { return draftOverhead + d.byteLen() }

// Serialize implements wire.Serializable.
func (d *Draft) Serialize(x *wire.Coder) {
	wire.String(x, &d.Who, maxIdentity)
	wire.Uint(x, &d.Kept)
	wire.Int(x, &d.Until)
	d.Text.Serialize(x)
}

// userDrafts holds all drafts of one user. The embedded Draft is the newest.
type userDrafts struct {
	Draft
	earlier []Draft // the older drafts, oldest first; the slice is copy-on-write
}

// all returns a new list of the drafts, oldest first.
func (u userDrafts) all() []Draft { return append(slices.Clone(u.earlier), u.Draft) }

func (u userDrafts) oldest() Draft {
	if len(u.earlier) > 0 {
		return u.earlier[0]
	}
	return u.Draft
}

func (u userDrafts) cost() int {
	n := u.Draft.cost()
	for _, d := range u.earlier {
		n += d.cost()
	}
	return n
}

func (u *userDrafts) serializeOlderDrafts(x *wire.Coder) {
	wire.List(x, &u.earlier, MaxEach-1, func(x *wire.Coder, d *Draft) { d.Serialize(x) })
}

// Table holds all drafts.
type Table struct {
	drafts draftMap
	oldest ageQueue // an index of users, ordered by their oldest draft
}

type (
	draftMap table.Map[id.Identity, userDrafts]
	ageQueue table.Ordered[id.Identity, id.Index]
)

// New returns an empty table.
func New() *Table {
	return &Table{
		drafts: table.NewTextMap[id.Identity, userDrafts](userDrafts.cost),
		oldest: new(table.NewQueue(cmp.Compare[id.Index], cmp.Compare[id.Identity])),
	}
}

// NewestOf returns the newest draft of an identity.
func (t *Table) NewestOf(who id.Identity) (Draft, bool) {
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

// Keep stores a draft, replacing all other drafts of the identity. It evicts the oldest drafts while the table
// exceeds MaxAll.
func (t *Table) Keep(tn *turn.Turn, who id.Identity, text Text) { t.storeDraft(tn, who, text, nil) }

// Add stores a draft in addition to the identity's other drafts, replacing any draft with the same place and lines.
// It evicts the oldest drafts that exceed the per-user limits or MaxAll.
func (t *Table) Add(tn *turn.Turn, who id.Identity, text Text) {
	others := slices.DeleteFunc(t.All(who), func(d Draft) bool {
		return d.Place == text.Place && slices.Equal(d.Lines, text.Lines)
	})
	maxDrafts := int(min(MaxEach, tn.Index)) // each of a user's drafts is identified by a distinct log index, so there cannot be more drafts than indexes
	for len(others) > 0 && (len(others) >= maxDrafts || (userDrafts{Draft{Text: text}, others}).cost() > maxBytesPerUser) {
		others = others[1:]
	}
	t.storeDraft(tn, who, text, others)
}

func (t *Table) storeDraft(tn *turn.Turn, who id.Identity, text Text, others []Draft) {
	d := Draft{Who: who, Kept: tn.Index, Until: tn.Now.Add(Life), Text: text}
	for findDraft(others, d.Kept) >= 0 { // find an unused index, because one log entry can save several drafts of the same user
		d.Kept--
	}
	t.replaceDrafts(tn, who, append(others, d))
	for t.drafts.Bytes() > MaxAll {
		t.evictOldestDraft(tn)
	}
}

func findDraft(all []Draft, savedAt id.Index) int {
	return slices.IndexFunc(all, func(d Draft) bool { return d.Kept == savedAt })
}

// replaceDrafts replaces the drafts of an identity.
func (t *Table) replaceDrafts(tn *turn.Turn, who id.Identity, all []Draft) {
	if len(all) == 0 {
		t.Drop(tn, who)
		return
	}
	r := userDrafts{Draft: all[len(all)-1]}
	r.Serialize(tn.Journal.Put(table.Drafts))
	if len(all) > 1 {
		r.earlier = slices.Clone(all[:len(all)-1])
		r.serializeOlderDrafts(tn.Journal.Put(table.EarlierDrafts))
	}
	t.drafts.Put(r)
	t.updateAgeIndex(r)
}

func (t *Table) updateAgeIndex(r userDrafts) { t.oldest.Set(r.Who, r.oldest().Kept) }

// Take removes one draft of an identity, and reports whether it was there.
func (t *Table) Take(tn *turn.Turn, who id.Identity, savedAt id.Index) bool {
	all := t.All(who)
	i := findDraft(all, savedAt)
	if i >= 0 {
		t.replaceDrafts(tn, who, slices.Delete(all, i, i+1))
	}
	return i >= 0
}

func (t *Table) evictOldestDraft(tn *turn.Turn) {
	who, savedAt, _ := t.oldest.First()
	t.Take(tn, who, savedAt)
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

// DropIn removes all users' drafts in the places for which match returns true.
func (t *Table) DropIn(tn *turn.Turn, match func(place string) bool) {
	inMatchingPlace := func(d Draft) bool { return match(d.Place) }
	for _, r := range t.drafts.Where(func(r userDrafts) bool {
		return inMatchingPlace(r.Draft) || slices.ContainsFunc(r.earlier, inMatchingPlace)
	}) {
		t.replaceDrafts(tn, r.Who, slices.DeleteFunc(r.all(), inMatchingPlace))
	}
}

// Due returns when the next draft expires, or false if there is none.
func (t *Table) Due() (id.Time, bool) {
	who, _, ok := t.oldest.First()
	r, _ := t.drafts.Get(who)
	return r.oldest().Until, ok
}

// Tick removes expired drafts. Each removal costs one unit of budget. Tick returns the remaining budget.
func (t *Table) Tick(tn *turn.Turn, budget int) int {
	for ; budget > 0; budget-- {
		until, ok := t.Due()
		if !ok || until > tn.Now {
			break
		}
		t.evictOldestDraft(tn)
	}
	return budget
}

// Parts returns the table's snapshot sections.
func (t *Table) Parts() []table.Part {
	return []table.Part{
		table.RowsPart(table.Drafts, t.drafts, t.updateAgeIndex),
		table.ColumnPart(table.EarlierDrafts, t.drafts, (*userDrafts).serializeOlderDrafts, t.updateAgeIndex),
	}
}

// Check returns an error for the first violated invariant, or nil. No draft may be newer than the applied index.
func (t *Table) Check(applied id.Index) error {
	for _, r := range t.drafts.Sorted() {
		all := r.all()
		for i, d := range all {
			if d.Kept > applied || !d.Valid() || d.Who != r.Who || findDraft(all, d.Kept) != i {
				return fmt.Errorf("draft: %s has %d lines of %d bytes, kept by entry %d after entry %d", d.Who, len(d.Lines), d.byteLen(), d.Kept, applied)
			}
		}
	}
	if t.drafts.Bytes() > MaxAll || t.oldest.Len() != t.drafts.Len() {
		return fmt.Errorf("draft: %d drafts take %d bytes, and %d are in order", t.drafts.Len(), t.drafts.Bytes(), t.oldest.Len())
	}
	return nil
}
