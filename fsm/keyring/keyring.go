// Package keyring says which identity a key belongs to, where the key alone does not tell:
// it holds the keys that were added to an identity, and those that were removed. A key
// without a row belongs to its own identity. It also holds the codes that let a key be
// added, in a derived form only.
package keyring

import (
	"cmp"
	"fmt"
	"slices"

	"moniker/fsm/id"
	"moniker/fsm/table"
	"moniker/fsm/turn"
	"moniker/fsm/wire"
)

// CodeLife is how long a code is valid.
const CodeLife = 10 * id.Minute

const maxName = 128

// Key is a key of an identity that has, or had, several.
type Key struct {
	Print   id.Fingerprint
	Who     id.Identity
	Since   id.Time // when it was added or removed; zero for a first key
	Wall    id.Wall // Since, for display
	Used    id.Wall // the last login with it, for display
	Removed bool    // refused until its identity adds it again
}

// Key returns the fingerprint.
func (k Key) Key() id.Fingerprint { return k.Print }

// First reports whether the identity is made from this key.
func (k Key) First() bool { return k.Print == k.Who.First() }

func (k Key) cost() int { return 350 }

// Code implements wire.Coded.
func (k *Key) Code(x *wire.Coder) {
	wire.String(x, &k.Print, maxName)
	wire.String(x, &k.Who, maxName)
	wire.Int(x, &k.Since)
	wire.Int(x, &k.Wall)
	wire.Int(x, &k.Used)
	x.Bool(&k.Removed)
}

// Proof is derived from a code. The code cannot be derived from it.
type Proof [32]byte

// Code lets an identity add one key.
type Code struct {
	Who   id.Identity
	Proof Proof
	Until id.Time
}

// Key returns the identity.
func (c Code) Key() id.Identity { return c.Who }

func (c Code) cost() int { return 350 }

// Code implements wire.Coded.
func (c *Code) Code(x *wire.Coder) {
	wire.String(x, &c.Who, maxName)
	x.Raw(c.Proof[:])
	wire.Int(x, &c.Until)
}

// Table holds keys and codes.
type Table struct {
	keys  keyMap
	codes codeMap
	// worked out from the rows
	of   map[id.Identity][]id.Fingerprint // in byte order, with removed keys
	by   map[Proof]id.Identity
	ends expiryQueue // identities with a code, and when it expires
}

type (
	keyMap      table.Map[id.Fingerprint, Key]
	codeMap     table.Map[id.Identity, Code]
	expiryQueue table.Ordered[id.Identity, id.Time]
)

// New returns an empty table.
func New() *Table {
	return &Table{
		keys:  table.NewTextMap[id.Fingerprint, Key](Key.cost),
		codes: table.NewTextMap[id.Identity, Code](Code.cost),
		of:    map[id.Identity][]id.Fingerprint{},
		by:    map[Proof]id.Identity{},
		ends:  new(table.NewQueue(cmp.Compare[id.Time], cmp.Compare[id.Identity])),
	}
}

// Who returns the identity that a key belongs to. It reports false if the key was removed
// from it.
func (t *Table) Who(print id.Fingerprint) (id.Identity, bool) {
	k, ok := t.keys.Get(print)
	if !ok {
		return print.Own(), true
	}
	return k.Who, !k.Removed
}

// Key returns the row of a key that has one.
func (t *Table) Key(print id.Fingerprint) (Key, bool) { return t.keys.Get(print) }

// Of returns the keys that authenticate an identity: its first, if it was not removed,
// then the others in the order in which they were added.
func (t *Table) Of(who id.Identity) []Key {
	if len(t.of[who]) == 0 {
		return []Key{{Print: who.First(), Who: who}}
	}
	return t.keysWhere(who, func(k Key) bool { return !k.Removed })
}

// keysWhere returns the keys of an identity for which that holds, oldest first.
func (t *Table) keysWhere(who id.Identity, that func(Key) bool) []Key {
	var all []Key
	for _, print := range t.of[who] {
		if k, _ := t.keys.Get(print); that(k) {
			all = append(all, k)
		}
	}
	slices.SortStableFunc(all, func(a, b Key) int { return cmp.Compare(a.Since, b.Since) })
	return all
}

// Moved returns the keys that were added to another identity than their own, in byte
// order, with removed ones.
func (t *Table) Moved() []Key {
	all := t.keys.Sorted()
	return slices.DeleteFunc(all, Key.First)
}

// Bytes returns about how much memory the table takes.
func (t *Table) Bytes() int { return t.keys.Bytes() + t.codes.Bytes() }

// Len returns the number of keys that have a row.
func (t *Table) Len() int { return t.keys.Len() }

// Codes returns the number of codes, with expired ones.
func (t *Table) Codes() int { return t.codes.Len() }

// Code returns the code that a proof was derived from, and whether it is valid.
func (t *Table) Code(p Proof, now id.Time) (Code, bool) {
	who, ok := t.by[p]
	if !ok {
		return Code{}, false
	}
	c, _ := t.codes.Get(who)
	return c, now < c.Until
}

// Due returns when the next code expires, or false if there is none.
func (t *Table) Due() (id.Time, bool) {
	_, until, some := t.ends.First()
	return until, some
}

// Tick removes up to budget expired codes, and returns the rest of the budget.
func (t *Table) Tick(tn *turn.Turn, budget int) int {
	for ; budget > 0; budget-- {
		who, until, some := t.ends.First()
		if !some || until > tn.Now {
			break
		}
		c, _ := t.codes.Get(who)
		t.dropCode(tn, c)
	}
	return budget
}

// Open adds a code for CodeLife. It replaces the identity's old one, and removes the expired
// ones if expire is set.
func (t *Table) Open(tn *turn.Turn, who id.Identity, p Proof, expire bool) {
	var old []id.Identity
	if t.codes.Has(who) {
		old = append(old, who)
		t.ends.Delete(who)
	}
	for next, until, some := t.ends.First(); expire && some && until <= tn.Now; next, until, some = t.ends.First() {
		old = append(old, next)
		t.ends.Delete(next)
	}
	slices.Sort(old)
	for _, other := range old {
		c, _ := t.codes.Get(other)
		t.dropCode(tn, c)
	}
	c := Code{Who: who, Proof: p, Until: tn.Now.Add(CodeLife)}
	t.codes.Put(c)
	t.indexCode(c)
	c.Code(tn.Journal.Put(table.Codes))
}

// HasCode reports whether an identity has a code that is valid.
func (t *Table) HasCode(who id.Identity, now id.Time) bool {
	c, ok := t.codes.Get(who)
	return ok && now < c.Until
}

// Close removes the code of an identity, if it has one.
func (t *Table) Close(tn *turn.Turn, who id.Identity) {
	if c, ok := t.codes.Get(who); ok {
		t.dropCode(tn, c)
	}
}

func (t *Table) indexCode(c Code) {
	t.by[c.Proof] = c.Who
	t.ends.Set(c.Who, c.Until)
}

func (t *Table) dropCode(tn *turn.Turn, c Code) {
	t.codes.Delete(c.Who)
	delete(t.by, c.Proof)
	t.ends.Delete(c.Who)
	tn.Journal.Delete(table.Codes, string(c.Who))
}

// Change says who changes the keys of an identity.
type Change struct {
	Session id.Session // one of the identity's own
	Why     turn.Why   // ByOperator, or zero
	By      id.Identity
	NoLogin bool // the key is added without having authenticated, so its last login stays as it is
}

// Redeem adds a key to the identity of a code, and removes the code.
func (t *Table) Redeem(tn *turn.Turn, c Code, print id.Fingerprint) id.Event {
	t.dropCode(tn, c)
	return t.Add(tn, c.Who, print, Change{})
}

// Add adds a key to an identity. The key must have no row, or have been removed from this
// identity.
func (t *Table) Add(tn *turn.Turn, who id.Identity, print id.Fingerprint, by Change) id.Event {
	if len(t.of[who]) == 0 {
		t.put(tn, Key{Print: who.First(), Who: who})
	}
	k, _ := t.keys.Get(print)
	k.Print = print
	k.Who = who
	k.Removed = false
	if !k.First() {
		k.Since, k.Wall = tn.Now, tn.Wall
	}
	if !by.NoLogin {
		k.Used = tn.Wall
	}
	t.put(tn, k)
	return tn.Emit(turn.Event{Kind: turn.KeyAdded, Identity: who, Key: string(print), Session: by.Session, Why: by.Why, By: by.By})
}

// Remove removes a key from an identity that has others. At most keep removed keys are
// remembered, and the first key always is. A forgotten key is a new identity at its next
// login.
func (t *Table) Remove(tn *turn.Turn, k Key, keep int, by Change) id.Event {
	k.Removed = true
	if !k.First() {
		k.Since, k.Wall = tn.Now, tn.Wall
	}
	t.put(tn, k)
	gone := t.keysWhere(k.Who, func(k Key) bool { return k.Removed && !k.First() })
	for _, old := range gone[:max(0, len(gone)-keep)] {
		t.drop(tn, old)
	}
	return tn.Emit(turn.Event{Kind: turn.KeyRemoved, Identity: k.Who, Key: string(k.Print), Session: by.Session, Why: by.Why, By: by.By})
}

// Use records a login with a key.
func (t *Table) Use(tn *turn.Turn, print id.Fingerprint) {
	if k, ok := t.keys.Get(print); ok && k.Used != tn.Wall {
		k.Used = tn.Wall
		t.put(tn, k)
	}
}

// Forget removes the keys of a forgotten identity. If its first key was removed,
// everything stays, so that this key cannot become the identity again.
func (t *Table) Forget(tn *turn.Turn, who id.Identity) {
	if first, ok := t.keys.Get(who.First()); ok && first.Removed {
		return
	}
	t.Erase(tn, who)
}

// Prints returns the keys that an identity has or had, in byte order.
func (t *Table) Prints(who id.Identity) []id.Fingerprint {
	if len(t.of[who]) == 0 {
		return []id.Fingerprint{who.First()}
	}
	return slices.Clone(t.of[who])
}

// Erase removes the code and all keys of an identity. Each key is an identity of its own then.
func (t *Table) Erase(tn *turn.Turn, who id.Identity) {
	t.Close(tn, who)
	for _, print := range slices.Clone(t.of[who]) {
		k, _ := t.keys.Get(print)
		t.drop(tn, k)
	}
}

func (t *Table) put(tn *turn.Turn, k Key) {
	t.keys.Put(k)
	t.index(k)
	k.Code(tn.Journal.Put(table.Keys))
}

func (t *Table) index(k Key) {
	if at, found := slices.BinarySearch(t.of[k.Who], k.Print); !found {
		t.of[k.Who] = slices.Insert(t.of[k.Who], at, k.Print)
	}
}

func (t *Table) drop(tn *turn.Turn, k Key) {
	t.keys.Delete(k.Print)
	if at, found := slices.BinarySearch(t.of[k.Who], k.Print); found {
		t.of[k.Who] = slices.Delete(t.of[k.Who], at, at+1)
	}
	if len(t.of[k.Who]) == 0 {
		delete(t.of, k.Who)
	}
	tn.Journal.Delete(table.Keys, string(k.Print))
}

// Parts returns the sections of the table.
func (t *Table) Parts() []table.Part {
	return []table.Part{
		table.RowsPart(table.Keys, t.keys, t.index),
		table.RowsPart(table.Codes, t.codes, t.indexCode),
	}
}

// Check returns an error for the first invariant that is broken, or nil.
func (t *Table) Check() error {
	in := map[id.Identity]int{}
	for _, k := range t.keys.Sorted() {
		if !k.Removed {
			in[k.Who]++
		}
		if first, ok := t.keys.Get(k.Who.First()); !ok || first.Who != k.Who {
			return fmt.Errorf("keyring: %s is %s's, whose first key is %+v", k.Print, k.Who, first)
		}
	}
	for _, k := range t.keys.Sorted() {
		if in[k.Who] == 0 {
			return fmt.Errorf("keyring: %s has no key left of %d", k.Who, len(t.of[k.Who]))
		}
	}
	for _, c := range t.codes.Sorted() {
		if first, ok := t.keys.Get(c.Who.First()); ok && first.Who != c.Who {
			return fmt.Errorf("keyring: %s has a code, and its key is %s's", c.Who, first.Who)
		}
	}
	if len(t.by) != t.codes.Len() || t.ends.Len() != t.codes.Len() {
		return fmt.Errorf("keyring: %d codes have %d proofs, and %d expire", t.codes.Len(), len(t.by), t.ends.Len())
	}
	return nil
}
