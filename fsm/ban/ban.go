// Package ban holds the allowlist and the bans and mutes of rooms and of the cluster. It does not know which users
// are online, or which are operators and therefore exempt.
package ban

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"moniker/fsm/id"
	"moniker/fsm/table"
	"moniker/fsm/turn"
	"moniker/fsm/wire"
)

// Size limits for the fields of a row, in bytes.
const (
	MaxReason  = 480
	MaxSubject = 96
	maxName    = 128
)

// Kind distinguishes a ban from a mute.
type Kind byte

// Kinds of rows.
const (
	Out  Kind = iota + 1 // a ban: forbids joining a room or logging in
	Mute                 // forbids sending messages
)

// Key says who is banned or muted, and where.
type Key struct {
	Place   string // a room, or empty for the whole cluster
	Kind    Kind
	Subject string // an identity or, for a cluster-wide ban, a network such as "192.0.2.0/24"
}

// Compare orders keys by place, kind and subject.
func (k Key) Compare(o Key) int {
	return cmp.Or(cmp.Compare(k.Place, o.Place), cmp.Compare(k.Kind, o.Kind), cmp.Compare(k.Subject, o.Subject))
}

func (k Key) shard() uint32 { return table.ShardString(k.Subject) }

// Ban is a ban or mute.
type Ban struct {
	ID     Key
	Nick   string // the subject's nickname when banned; empty for a network
	By     id.Identity
	ByNick string
	Reason string
	Wall   id.Wall // when the ban was issued, for display
	Until  id.Time // when the ban expires; zero means never
}

// Key implements table.Row.
func (b Ban) Key() Key { return b.ID }

func (b Ban) cost() int {
	return 500 + len(b.ID.Place) + len(b.ID.Subject) + len(b.Nick) + len(b.ByNick) + len(b.Reason)
}

// Serialize implements wire.Serializable.
func (b *Ban) Serialize(x *wire.Coder) {
	wire.String(x, &b.ID.Place, maxName)
	wire.Byte(x, &b.ID.Kind)
	wire.String(x, &b.ID.Subject, MaxSubject)
	wire.String(x, &b.Nick, maxName)
	wire.String(x, &b.By, maxName)
	wire.String(x, &b.ByNick, maxName)
	wire.String(x, &b.Reason, MaxReason)
	wire.Int(x, &b.Wall)
	wire.Int(x, &b.Until)
}

// Network reports whether subject is a network in CIDR notation, in the normalised form that the proposer produces.
func Network(subject string) bool {
	addr, bits, ok := strings.Cut(subject, "/")
	consistsOf := func(s, chars string) bool { return s != "" && strings.Trim(s, chars) == "" }
	return ok && len(subject) <= len("ffff:ffff:ffff:ffff:ffff:ffff:255.255.255.255/128") &&
		consistsOf(addr, "0123456789abcdef.:") && strings.ContainsAny(addr, ".:") && consistsOf(bits, "0123456789") && len(bits) <= 3
}

// Table holds the bans, the mutes and the allowlist.
type Table struct {
	rows    banMap
	allowed allowanceMap
	// Indexes derived from the rows.
	byPlace  map[string][]Key // the sorted ban keys of each place
	byGuest  map[string][]Key // the sorted ban keys of each guest
	expiries expiryQueue      // temporary bans and mutes, ordered by expiry time
	networks *Networks
}

type (
	banMap       table.Map[Key, Ban]
	allowanceMap table.Map[id.Identity, Allowance]
	expiryQueue  table.Ordered[Key, id.Time]
)

// Networks is an immutable list of banned networks. The table replaces the list whenever a network ban changes.
type Networks struct{ List []string }

// New returns an empty table.
func New() *Table {
	return &Table{
		rows:    table.NewMap[Key, Ban](Key.shard, Key.Compare, Ban.cost),
		allowed: table.NewTextMap[id.Identity, Allowance](nil),
		byPlace: map[string][]Key{}, byGuest: map[string][]Key{}, networks: &Networks{},
		expiries: new(table.NewQueue(cmp.Compare[id.Time], Key.Compare)),
	}
}

// Get returns the ban or mute with the given key.
func (t *Table) Get(k Key) (Ban, bool) { return t.rows.Get(k) }

// In returns the bans and mutes of a place, sorted by key. An empty place selects the cluster-wide ones.
func (t *Table) In(place string) []Ban {
	all := make([]Ban, 0, len(t.byPlace[place]))
	for _, k := range t.byPlace[place] {
		b, _ := t.rows.Get(k)
		all = append(all, b)
	}
	return all
}

// Bytes returns the approximate memory use of bans and mutes. The allowlist is not counted.
func (t *Table) Bytes() int { return t.rows.Bytes() }

// Size returns the number of bans and mutes in a place.
func (t *Table) Size(place string) int { return len(t.byPlace[place]) }

// Places returns the places that have bans or mutes, in byte order.
func (t *Table) Places() []string { return slices.Sorted(maps.Keys(t.byPlace)) }

// Networks returns the banned networks. Callers can compare the pointer to see whether the
// list has changed.
func (t *Table) Networks() *Networks { return t.networks }

// Put adds or replaces a ban or mute.
func (t *Table) Put(tn *turn.Turn, b Ban) id.Event {
	if old, ok := t.rows.Get(b.ID); ok {
		t.removeFromIndexes(old)
	}
	b.Wall = tn.Wall
	t.rows.Put(b)
	t.addToIndexes(b)
	t.rebuildNetworks(b.ID)
	b.Serialize(tn.Journal.Put(table.Bans))
	e := b.newEvent(turn.Banned, turn.Muted)
	if b.Until > 0 {
		e.For = b.Until.Sub(tn.Now)
	}
	e.By = b.By
	e.ByNick = b.ByNick
	e.Text = b.Reason
	return tn.Emit(e)
}

// End lifts a ban or mute, which must exist, and emits an event.
func (t *Table) End(tn *turn.Turn, b Ban, reason turn.Cause, by id.Identity, byNick string) id.Event {
	t.removeFromIndexes(b)
	t.rows.Delete(b.ID)
	t.rebuildNetworks(b.ID)
	tn.Journal.Delete(table.Bans, b.ID.Place+" "+b.ID.Subject)
	e := b.newEvent(turn.Unbanned, turn.Unmuted)
	e.Cause = reason
	e.By = by
	e.ByNick = byNick
	return tn.Emit(e)
}

// newEvent returns an event that describes b. Its kind is banKind for a ban and muteKind for a mute.
func (b Ban) newEvent(banKind, muteKind turn.Kind) turn.Event {
	e := turn.Event{Kind: banKind, Place: b.ID.Place, Key: b.ID.Subject, Nick: b.Nick}
	if b.ID.Kind == Mute {
		e.Kind = muteKind
	}
	if !Network(b.ID.Subject) {
		e.Identity = id.Identity(b.ID.Subject)
	}
	return e
}

// Drop removes all bans and mutes of a deleted room without emitting events.
func (t *Table) Drop(tn *turn.Turn, place string) { t.deleteRows(tn, t.In(place)) }

// Forget removes all bans and mutes of a guest who has left, without emitting events.
func (t *Table) Forget(tn *turn.Turn, guest string) {
	var all []Ban
	for _, k := range t.byGuest[guest] {
		b, _ := t.rows.Get(k)
		all = append(all, b)
	}
	t.deleteRows(tn, all)
}

// HasIdentity reports whether an identity is banned or muted anywhere. It visits all rows.
func (t *Table) HasIdentity(who id.Identity) bool {
	return t.rows.Any(func(b Ban) bool { return b.ID.Subject == string(who) })
}

// Unsign clears the issuer and the reason from the room bans and mutes that the given identities issued. The bans and
// mutes stay in force.
func (t *Table) Unsign(tn *turn.Turn, all []id.Identity) {
	for _, b := range t.rows.Where(func(b Ban) bool { return b.ID.Place != "" && slices.Contains(all, b.By) }) {
		b.By = ""
		b.ByNick = ""
		b.Reason = ""
		t.rows.Put(b)
		b.Serialize(tn.Journal.Put(table.Bans))
	}
}

func (t *Table) deleteRows(tn *turn.Turn, all []Ban) {
	for _, b := range all {
		t.removeFromIndexes(b)
		t.rows.Delete(b.ID)
		tn.Journal.Delete(table.Bans, b.ID.Place+" "+b.ID.Subject)
	}
}

// Due returns when the next ban or mute expires, or false if all are permanent.
func (t *Table) Due() (id.Time, bool) {
	_, until, ok := t.expiries.First()
	return until, ok
}

// Tick removes expired bans and mutes in (time, key) order. Each removal costs one unit of budget. Tick returns the
// remaining budget.
func (t *Table) Tick(tn *turn.Turn, budget int) int {
	for ; budget > 0; budget-- {
		k, until, ok := t.expiries.First()
		if !ok || until > tn.Now {
			break
		}
		b, _ := t.rows.Get(k)
		t.End(tn, b, turn.Over, "", "")
	}
	return budget
}

func (t *Table) addToIndexes(b Ban) {
	insertSortedKey(t.byPlace, b.ID.Place, b.ID)
	if id.Identity(b.ID.Subject).Guest() {
		insertSortedKey(t.byGuest, b.ID.Subject, b.ID)
	}
	if b.Until > 0 {
		t.expiries.Set(b.ID, b.Until)
	}
}

func (t *Table) removeFromIndexes(b Ban) {
	deleteSortedKey(t.byPlace, b.ID.Place, b.ID)
	deleteSortedKey(t.byGuest, b.ID.Subject, b.ID)
	t.expiries.Delete(b.ID)
}

// insertSortedKey inserts k into the sorted slice m[group].
func insertSortedKey(m map[string][]Key, group string, k Key) {
	at, _ := slices.BinarySearchFunc(m[group], k, Key.Compare)
	m[group] = slices.Insert(m[group], at, k)
}

func deleteSortedKey(m map[string][]Key, group string, k Key) {
	if at, found := slices.BinarySearchFunc(m[group], k, Key.Compare); found {
		m[group] = slices.Delete(m[group], at, at+1)
	}
	if len(m[group]) == 0 {
		delete(m, group)
	}
}

// rebuildNetworks rebuilds the list of banned networks if k is the key of a network ban.
func (t *Table) rebuildNetworks(k Key) {
	if k.Place != "" || !Network(k.Subject) {
		return
	}
	n := &Networks{}
	for _, other := range t.byPlace[""] {
		if Network(other.Subject) {
			n.List = append(n.List, other.Subject)
		}
	}
	t.networks = n
}

// Parts returns the table's snapshot sections.
func (t *Table) Parts() []table.Part {
	bans := table.RowsPart(table.Bans, t.rows, t.addToIndexes)
	return []table.Part{
		{
			Section: table.Bans, Clone: bans.Clone,
			Code: func(x *wire.Coder) {
				bans.Code(x)
				if x.Reading() {
					t.rebuildNetworks(Key{Subject: "::/0"})
				}
			},
		},
		table.RowsPart(table.Allowances, t.allowed, nil),
		table.ColumnPart(table.InheritedKeys, t.allowed, (*Allowance).serializeInherited, nil),
	}
}

// Check returns an error for the first violated invariant, or nil.
func (t *Table) Check() error {
	n := 0
	for _, b := range t.rows.Sorted() {
		network := Network(b.ID.Subject)
		switch {
		case (b.ID.Kind != Out && b.ID.Kind != Mute) || b.ID.Subject == "" || b.Until < 0:
			return fmt.Errorf("ban: %+v is none", b)
		case network && (b.ID.Place != "" || b.ID.Kind != Out):
			return fmt.Errorf("ban: %s is a network, and %s is of people", b.ID.Subject, b.ID.Place)
		}
		if b.Until > 0 {
			n++
		}
	}
	if n != t.expiries.Len() {
		return fmt.Errorf("ban: %d rows end by themselves, %d are listed", n, t.expiries.Len())
	}
	return t.checkAllowlist()
}
