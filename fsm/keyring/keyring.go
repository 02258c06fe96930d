// Package keyring maps SSH keys to identities. It stores the keys that were added to or removed from an identity. A
// key without a row belongs to the identity derived from its own fingerprint. The package also stores the one-time
// codes that authorize adding a key, but only in a derived form.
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

// CodeLife is how long a one-time code for adding a key is valid.
const CodeLife = 10 * id.Minute

const maxName = 128

// Key is an SSH key of an identity that has, or once had, more than one key.
type Key struct {
	Print   id.Fingerprint
	Who     id.Identity
	Since   id.Time // when the key was added or removed; zero for an identity's original key
	Wall    id.Wall // the wall-clock time at which the key was added or removed, for display
	Used    id.Wall // time of the key's last login, for display
	Removed bool    // the key is rejected until its identity adds it again
	Cause   Cause   // why the key was removed; zero unless Removed is set
}

// Cause is the reason for the removal of a key. Below feature level 6 it is always Revoked.
type Cause uint16

// The causes. Existing values must not be renumbered.
const (
	Revoked  Cause = iota // the key may be stolen, so certificates for it are rejected too
	Retired               // the team file no longer lists the key
	Misfiled              // the team file lists the key under another nickname
)

// IsRevoked reports whether the key was removed together with its certificates.
func (k Key) IsRevoked() bool { return k.Removed && k.Cause == Revoked }

// Key returns the fingerprint.
func (k Key) Key() id.Fingerprint { return k.Print }

// First reports whether k is the first key of its identity, from which the identity is derived.
func (k Key) First() bool { return k.Print == k.Who.First() }

func (k Key) cost() int { return 350 }

// Serialize implements wire.Serializable.
func (k *Key) Serialize(x *wire.Coder) {
	wire.String(x, &k.Print, maxName)
	wire.String(x, &k.Who, maxName)
	wire.Int(x, &k.Since)
	wire.Int(x, &k.Wall)
	wire.Int(x, &k.Used)
	x.Bool(&k.Removed)
}

func (k *Key) serializeCause(x *wire.Coder) { wire.Uint(x, &k.Cause) }

// Proof is the value that the state stores in place of a one-time code. The code cannot be recovered from it.
type Proof [32]byte

// Code is the record of a one-time code that lets an identity add one key.
type Code struct {
	Who   id.Identity
	Proof Proof
	Until id.Time
}

// Key returns the identity.
func (c Code) Key() id.Identity { return c.Who }

func (c Code) cost() int { return 350 }

// Serialize implements wire.Serializable.
func (c *Code) Serialize(x *wire.Coder) {
	wire.String(x, &c.Who, maxName)
	x.Raw(c.Proof[:])
	wire.Int(x, &c.Until)
}

// Table holds keys and codes.
type Table struct {
	keys  keyMap
	codes codeMap
	// Indexes derived from the rows.
	keysByIdentity  map[id.Identity][]id.Fingerprint // each identity's keys in byte order, including removed keys
	identityByProof map[Proof]id.Identity
	codeExpiries    expiryQueue // identities that have a one-time code, ordered by its expiry time
}

type (
	keyMap      table.Map[id.Fingerprint, Key]
	codeMap     table.Map[id.Identity, Code]
	expiryQueue table.Ordered[id.Identity, id.Time]
)

// New returns an empty table.
func New() *Table {
	return &Table{
		keys:            table.NewTextMap[id.Fingerprint, Key](Key.cost),
		codes:           table.NewTextMap[id.Identity, Code](Code.cost),
		keysByIdentity:  map[id.Identity][]id.Fingerprint{},
		identityByProof: map[Proof]id.Identity{},
		codeExpiries:    new(table.NewQueue(cmp.Compare[id.Time], cmp.Compare[id.Identity])),
	}
}

// Who returns the identity that a key belongs to. The second result is false if the key was removed from that
// identity.
func (t *Table) Who(fingerprint id.Fingerprint) (id.Identity, bool) {
	k, ok := t.keys.Get(fingerprint)
	if !ok {
		return fingerprint.Own(), true
	}
	return k.Who, !k.Removed
}

// Key returns the row for a fingerprint, if there is one.
func (t *Table) Key(fingerprint id.Fingerprint) (Key, bool) { return t.keys.Get(fingerprint) }

// OfUser returns the keys that authenticate an identity, in the order in which they were added. The identity's first key
// comes first, unless it was removed. The result is empty if Disown has taken the last key.
func (t *Table) OfUser(who id.Identity) []Key {
	if len(t.keysByIdentity[who]) == 0 {
		return []Key{{Print: who.First(), Who: who}}
	}
	return t.keysWhere(who, func(k Key) bool { return !k.Removed })
}

// RetiredOf returns the removed keys of an identity that can still be revoked, oldest first.
func (t *Table) RetiredOf(who id.Identity) []Key {
	return t.keysWhere(who, func(k Key) bool { return k.Removed && !k.IsRevoked() })
}

// keysWhere returns the identity's keys for which match returns true, oldest first.
func (t *Table) keysWhere(who id.Identity, match func(Key) bool) []Key {
	var all []Key
	for _, fingerprint := range t.keysByIdentity[who] {
		if k, _ := t.keys.Get(fingerprint); match(k) {
			all = append(all, k)
		}
	}
	slices.SortStableFunc(all, func(a, b Key) int { return cmp.Compare(a.Since, b.Since) })
	return all
}

// Moved returns all keys that are not the first key of their identity, including removed keys, in byte order.
func (t *Table) Moved() []Key {
	all := t.keys.Sorted()
	return slices.DeleteFunc(all, Key.First)
}

// Bytes returns the approximate memory use of the table.
func (t *Table) Bytes() int { return t.keys.Bytes() + t.codes.Bytes() }

// Len returns the number of keys that have a row.
func (t *Table) Len() int { return t.keys.Len() }

// Codes returns the number of one-time codes, including expired ones.
func (t *Table) Codes() int { return t.codes.Len() }

// Code looks up a one-time code by its proof, and reports whether the code exists and has not expired.
func (t *Table) Code(p Proof, now id.Time) (Code, bool) {
	who, ok := t.identityByProof[p]
	if !ok {
		return Code{}, false
	}
	c, _ := t.codes.Get(who)
	return c, now < c.Until
}

// Due returns when the next code expires, or false if there is none.
func (t *Table) Due() (id.Time, bool) {
	_, until, ok := t.codeExpiries.First()
	return until, ok
}

// Tick removes expired codes. Each removal costs one unit of budget. Tick returns the remaining budget.
func (t *Table) Tick(tn *turn.Turn, budget int) int {
	for ; budget > 0; budget-- {
		who, until, ok := t.codeExpiries.First()
		if !ok || until > tn.Now {
			break
		}
		c, _ := t.codes.Get(who)
		t.deletePairingCode(tn, c)
	}
	return budget
}

// Open stores a one-time code that is valid for CodeLife, replacing the identity's previous code. If expire is set,
// Open also removes all expired codes.
func (t *Table) Open(tn *turn.Turn, who id.Identity, p Proof, expire bool) {
	var old []id.Identity
	if t.codes.Has(who) {
		old = append(old, who)
		t.codeExpiries.Delete(who)
	}
	for next, until, ok := t.codeExpiries.First(); expire && ok && until <= tn.Now; next, until, ok = t.codeExpiries.First() {
		old = append(old, next)
		t.codeExpiries.Delete(next)
	}
	slices.Sort(old)
	for _, other := range old {
		c, _ := t.codes.Get(other)
		t.deletePairingCode(tn, c)
	}
	c := Code{Who: who, Proof: p, Until: tn.Now.Add(CodeLife)}
	t.codes.Put(c)
	t.indexPairingCode(c)
	c.Serialize(tn.Journal.Put(table.Codes))
}

// HasCode reports whether an identity has an unexpired one-time code.
func (t *Table) HasCode(who id.Identity, now id.Time) bool {
	c, ok := t.codes.Get(who)
	return ok && now < c.Until
}

// Close removes the identity's one-time code, if it has one.
func (t *Table) Close(tn *turn.Turn, who id.Identity) {
	if c, ok := t.codes.Get(who); ok {
		t.deletePairingCode(tn, c)
	}
}

func (t *Table) indexPairingCode(c Code) {
	t.identityByProof[c.Proof] = c.Who
	t.codeExpiries.Set(c.Who, c.Until)
}

func (t *Table) deletePairingCode(tn *turn.Turn, c Code) {
	t.codes.Delete(c.Who)
	delete(t.identityByProof, c.Proof)
	t.codeExpiries.Delete(c.Who)
	tn.Journal.Delete(table.Codes, string(c.Who))
}

// Change describes who is adding or removing a key.
type Change struct {
	Session id.Session // the session that made the change, if the user changed their own keys
	Cause   turn.Cause // turn.ByOperator if an operator made the change, and zero otherwise
	By      id.Identity
	NoLogin bool // the added key has not authenticated, so its last login time is not updated
}

// Redeem consumes a one-time code and adds the key to the code's identity.
func (t *Table) Redeem(tn *turn.Turn, c Code, fingerprint id.Fingerprint) id.Event {
	t.deletePairingCode(tn, c)
	return t.Add(tn, c.Who, fingerprint, Change{})
}

// Add adds a key to an identity. The key must have no row, or have been removed from this
// identity.
func (t *Table) Add(tn *turn.Turn, who id.Identity, fingerprint id.Fingerprint, by Change) id.Event {
	if len(t.keysByIdentity[who]) == 0 {
		t.putKey(tn, Key{Print: who.First(), Who: who})
	}
	k, _ := t.keys.Get(fingerprint)
	k.Print = fingerprint
	k.Who = who
	k.Removed, k.Cause = false, 0
	if !k.First() {
		k.Since, k.Wall = tn.Now, tn.Wall
	}
	if !by.NoLogin {
		k.Used = tn.Wall
	}
	t.putKey(tn, k)
	return tn.Emit(turn.Event{Kind: turn.KeyAdded, Identity: who, Key: string(fingerprint), Session: by.Session, Cause: by.Cause, By: by.By})
}

// Remove removes a key from an identity, which must have another key. The table keeps a record of the removed key, with
// k.Cause, in order to reject its logins. It keeps at most maxRemoved such records per identity and cause. It
// never evicts the record of the identity's first key. A key whose record was evicted logs in as a new identity.
func (t *Table) Remove(tn *turn.Turn, k Key, maxRemoved int, by Change) id.Event {
	k.Removed = true
	if !k.First() {
		k.Since, k.Wall = tn.Now, tn.Wall
	}
	t.putKey(tn, k)
	removed := t.keysWhere(k.Who, func(old Key) bool { return old.Removed && old.Cause == k.Cause && !old.First() })
	for _, old := range removed[:max(0, len(removed)-maxRemoved)] {
		t.deleteKey(tn, old)
	}
	return emitRemoval(tn, k, by)
}

// Disown deletes the record of a key, which must not be a first key. The key then logs in as a new identity.
func (t *Table) Disown(tn *turn.Turn, k Key, by Change) id.Event {
	t.deleteKey(tn, k)
	return emitRemoval(tn, k, by)
}

func emitRemoval(tn *turn.Turn, k Key, by Change) id.Event {
	return tn.Emit(turn.Event{Kind: turn.KeyRemoved, Identity: k.Who, Key: string(k.Print), Session: by.Session, Cause: by.Cause, By: by.By})
}

// Use records a login with a key.
func (t *Table) Use(tn *turn.Turn, fingerprint id.Fingerprint) {
	if k, ok := t.keys.Get(fingerprint); ok && k.Used != tn.Wall {
		k.Used = tn.Wall
		t.putKey(tn, k)
	}
}

// Forget deletes the key records of an identity that is being evicted. It does nothing if the identity's first key
// was removed. The identity is derived from that key, so without the records the removed key could log in as the
// identity again.
func (t *Table) Forget(tn *turn.Turn, who id.Identity) {
	if first, ok := t.keys.Get(who.First()); ok && first.Removed {
		return
	}
	t.Erase(tn, who)
}

// Prints returns the fingerprints of an identity's current and removed keys, in byte order.
func (t *Table) Prints(who id.Identity) []id.Fingerprint {
	if len(t.keysByIdentity[who]) == 0 {
		return []id.Fingerprint{who.First()}
	}
	return slices.Clone(t.keysByIdentity[who])
}

// Erase removes the one-time code and all keys of an identity. Afterwards, each key is a separate identity.
func (t *Table) Erase(tn *turn.Turn, who id.Identity) {
	t.Close(tn, who)
	for _, fingerprint := range slices.Clone(t.keysByIdentity[who]) {
		k, _ := t.keys.Get(fingerprint)
		t.deleteKey(tn, k)
	}
}

func (t *Table) putKey(tn *turn.Turn, k Key) {
	t.keys.Put(k)
	t.indexKey(k)
	k.Serialize(tn.Journal.Put(table.Keys))
	if k.Cause != 0 {
		k.serializeCause(tn.Journal.Put(table.RemovalCauses))
	}
}

func (t *Table) indexKey(k Key) {
	if at, found := slices.BinarySearch(t.keysByIdentity[k.Who], k.Print); !found {
		t.keysByIdentity[k.Who] = slices.Insert(t.keysByIdentity[k.Who], at, k.Print)
	}
}

func (t *Table) deleteKey(tn *turn.Turn, k Key) {
	t.keys.Delete(k.Print)
	if at, found := slices.BinarySearch(t.keysByIdentity[k.Who], k.Print); found {
		t.keysByIdentity[k.Who] = slices.Delete(t.keysByIdentity[k.Who], at, at+1)
	}
	if len(t.keysByIdentity[k.Who]) == 0 {
		delete(t.keysByIdentity, k.Who)
	}
	tn.Journal.Delete(table.Keys, string(k.Print))
}

// Parts returns the table's snapshot sections.
func (t *Table) Parts() []table.Part {
	return []table.Part{
		table.RowsPart(table.Keys, t.keys, t.indexKey),
		table.RowsPart(table.Codes, t.codes, t.indexPairingCode),
		table.ColumnPart(table.RemovalCauses, t.keys, (*Key).serializeCause, nil),
	}
}

// Check returns an error for the first violated invariant, or nil.
func (t *Table) Check() error {
	for _, k := range t.keys.Sorted() {
		if k.Cause > Misfiled || (k.Cause != 0 && !k.Removed) {
			return fmt.Errorf("keyring: the cause of removal is invalid in %+v", k)
		}
		if first, ok := t.keys.Get(k.Who.First()); !ok || first.Who != k.Who {
			return fmt.Errorf("keyring: %s is %s's, whose first key is %+v", k.Print, k.Who, first)
		}
	}
	for _, c := range t.codes.Sorted() {
		if first, ok := t.keys.Get(c.Who.First()); ok && first.Who != c.Who {
			return fmt.Errorf("keyring: %s has a code, and its key is %s's", c.Who, first.Who)
		}
	}
	if len(t.identityByProof) != t.codes.Len() || t.codeExpiries.Len() != t.codes.Len() {
		return fmt.Errorf("keyring: %d codes have %d proofs, and %d expire", t.codes.Len(), len(t.identityByProof), t.codeExpiries.Len())
	}
	return nil
}

// CheckKeysLeft returns an error if an identity has no key, which only Disown can cause.
func (t *Table) CheckKeysLeft() error {
	for _, k := range t.keys.Sorted() {
		if k.Removed && len(t.OfUser(k.Who)) == 0 {
			return fmt.Errorf("keyring: %s has no key left of %d", k.Who, len(t.keysByIdentity[k.Who]))
		}
	}
	return nil
}
