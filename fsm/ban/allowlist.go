package ban

import (
	"fmt"

	"moniker/fsm/id"
	"moniker/fsm/table"
	"moniker/fsm/turn"
	"moniker/fsm/wire"
)

// AllowanceCost is the approximate maximum memory use of an Allowance, in bytes.
const AllowanceCost = 690

// Allowance is an allowlist entry. At feature level 4 and above, it admits only the key Who.First(), regardless of
// which identity owns that key.
type Allowance struct {
	Who  id.Identity
	Note string // describes the user, for display
	By   id.Identity
	Wall id.Wall

	// Inherited is set if an upgrade derived the entry from the entry of its user, and the key has not been listed
	// since. It is false below feature level 5.
	Inherited bool
}

// Key returns the identity.
func (a Allowance) Key() id.Identity { return a.Who }

// Serialize implements wire.Serializable.
func (a *Allowance) Serialize(x *wire.Coder) {
	wire.String(x, &a.Who, maxName)
	wire.String(x, &a.Note, maxName)
	wire.String(x, &a.By, maxName)
	wire.Int(x, &a.Wall)
}

func (a *Allowance) serializeInherited(x *wire.Coder) { x.Bool(&a.Inherited) }

// Allowance returns the allowlist entry of an identity.
func (t *Table) Allowance(who id.Identity) (Allowance, bool) { return t.allowed.Get(who) }

// Allowances returns the allowlist, in byte order.
func (t *Table) Allowances() []Allowance { return t.allowed.Sorted() }

// AllowedLen returns the length of the allowlist.
func (t *Table) AllowedLen() int { return t.allowed.Len() }

// Allow adds an entry to the allowlist, or replaces it.
func (t *Table) Allow(tn *turn.Turn, a Allowance) id.Event {
	t.putAllowlistEntry(tn, a)
	return tn.Emit(turn.Event{Kind: turn.Allowed, Identity: a.Who, Text: a.Note, By: a.By})
}

// AllowKey adds or replaces the allowlist entry of a key. The emitted event names the key and its owner.
func (t *Table) AllowKey(tn *turn.Turn, a Allowance, owner id.Identity) id.Event {
	t.putAllowlistEntry(tn, a)
	return tn.Emit(turn.Event{Kind: turn.Allowed, Identity: owner, Key: string(a.Who), Text: a.Note, By: a.By})
}

// Disallow removes an identity from the allowlist.
func (t *Table) Disallow(tn *turn.Turn, who, by id.Identity) id.Event {
	t.deleteAllowlistEntry(tn, who)
	return tn.Emit(turn.Event{Kind: turn.NotAllowed, Identity: who, By: by})
}

// DisallowKey removes the allowlist entry of a key. The emitted event names the key and its owner.
func (t *Table) DisallowKey(tn *turn.Turn, key id.Fingerprint, owner, by id.Identity) id.Event {
	t.deleteAllowlistEntry(tn, key.Own())
	return tn.Emit(turn.Event{Kind: turn.NotAllowed, Identity: owner, Key: string(key), By: by})
}

// ReplaceAllowances replaces the whole allowlist without emitting events.
func (t *Table) ReplaceAllowances(tn *turn.Turn, all []Allowance) {
	for _, a := range t.Allowances() {
		t.deleteAllowlistEntry(tn, a.Who)
	}
	for _, a := range all {
		t.allowed.Put(a)
		a.Serialize(tn.Journal.Put(table.Allowances))
		if a.Inherited {
			a.serializeInherited(tn.Journal.Put(table.InheritedKeys))
		}
	}
}

func (t *Table) putAllowlistEntry(tn *turn.Turn, a Allowance) {
	a.Wall = tn.Wall
	t.allowed.Put(a)
	a.Serialize(tn.Journal.Put(table.Allowances))
}

func (t *Table) deleteAllowlistEntry(tn *turn.Turn, who id.Identity) {
	t.allowed.Delete(who)
	tn.Journal.Delete(table.Allowances, string(who))
}

func (t *Table) checkAllowlist() error {
	if _, ok := t.allowed.Get(""); ok {
		return fmt.Errorf("ban: nobody is allowed to come in")
	}
	return nil
}
