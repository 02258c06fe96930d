// Package ban holds bans and mutes, of rooms and of the cluster, and the allowlist. It
// does not know who is online, nor who is an operator and exempt from them.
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

// Bounds on what a row may hold, in bytes.
const (
	MaxReason  = 480
	MaxSubject = 96
	maxName    = 128
)

// Kind says what a row forbids.
type Kind byte

// Kinds of rows.
const (
	Out  Kind = iota + 1 // joining a room, or logging in
	Mute                 // sending messages
)

// Key says who is banned or muted, and where.
type Key struct {
	Place   string // a room; empty: the cluster
	Kind    Kind
	Subject string // an identity; or, of Out in the cluster, a network: "192.0.2.0/24"
}

// Compare orders keys by place, kind and subject.
func (k Key) Compare(o Key) int {
	return cmp.Or(cmp.Compare(k.Place, o.Place), cmp.Compare(k.Kind, o.Kind), cmp.Compare(k.Subject, o.Subject))
}

func (k Key) shard() uint32 { return table.ShardString(k.Subject) }

// Ban is a ban or mute.
type Ban struct {
	ID     Key
	Nick   string // the name of the subject at that time; empty for a network
	By     id.Identity
	ByNick string
	Reason string
	Wall   id.Wall // for display
	Until  id.Time // when Tick ends it; zero: never
}

// Key implements table.Row.
func (b Ban) Key() Key { return b.ID }

func (b Ban) cost() int {
	return 500 + len(b.ID.Place) + len(b.ID.Subject) + len(b.Nick) + len(b.ByNick) + len(b.Reason)
}

// Code implements wire.Coded.
func (b *Ban) Code(x *wire.Coder) {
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

// Network reports whether subject is a network: an address and a prefix length, as the
// proposer has normalised them.
func Network(subject string) bool {
	addr, bits, ok := strings.Cut(subject, "/")
	sound := func(s, of string) bool { return s != "" && strings.Trim(s, of) == "" }
	return ok && len(subject) <= len("ffff:ffff:ffff:ffff:ffff:ffff:255.255.255.255/128") &&
		sound(addr, "0123456789abcdef.:") && strings.ContainsAny(addr, ".:") && sound(bits, "0123456789") && len(bits) <= 3
}

// Table holds the rows.
type Table struct {
	rows    banMap
	allowed allowanceMap
	// worked out from the rows
	byPlace  map[string][]Key // place -> keys, in order
	guests   map[string][]Key // guest -> keys, in order
	ends     expiryQueue      // rows that expire, and when
	networks *Networks
}

type (
	banMap       table.Map[Key, Ban]
	allowanceMap table.Map[id.Identity, Allowance]
	expiryQueue  table.Ordered[Key, id.Time]
)

// Networks is an immutable list of networks. A change makes a new list.
type Networks struct{ List []string }

// New returns an empty table.
func New() *Table {
	return &Table{
		rows:    table.NewMap[Key, Ban](Key.shard, Key.Compare, Ban.cost),
		allowed: table.NewTextMap[id.Identity, Allowance](nil),
		byPlace: map[string][]Key{}, guests: map[string][]Key{}, networks: &Networks{},
		ends: new(table.NewQueue(cmp.Compare[id.Time], Key.Compare)),
	}
}

// Get returns a row.
func (t *Table) Get(k Key) (Ban, bool) { return t.rows.Get(k) }

// In returns the rows of a place in order. An empty place is the cluster.
func (t *Table) In(place string) []Ban {
	all := make([]Ban, 0, len(t.byPlace[place]))
	for _, k := range t.byPlace[place] {
		b, _ := t.rows.Get(k)
		all = append(all, b)
	}
	return all
}

// Bytes returns about how much memory bans and mutes take. The allowlist is not counted.
func (t *Table) Bytes() int { return t.rows.Bytes() }

// Size returns the number of rows of a place.
func (t *Table) Size(place string) int { return len(t.byPlace[place]) }

// Places returns the places that have rows, in byte order.
func (t *Table) Places() []string { return slices.Sorted(maps.Keys(t.byPlace)) }

// Networks returns the banned networks. Callers can compare the pointer to see whether the
// list has changed.
func (t *Table) Networks() *Networks { return t.networks }

// Put adds a row, or replaces it.
func (t *Table) Put(tn *turn.Turn, b Ban) id.Event {
	if was, ok := t.rows.Get(b.ID); ok {
		t.drop(was)
	}
	b.Wall = tn.Wall
	t.rows.Put(b)
	t.add(b)
	t.listNetworks(b.ID)
	b.Code(tn.Journal.Put(table.Bans))
	e := b.event(turn.Banned, turn.Muted)
	if b.Until > 0 {
		e.For = b.Until.Sub(tn.Now)
	}
	e.By = b.By
	e.ByNick = b.ByNick
	e.Text = b.Reason
	return tn.Emit(e)
}

// End removes a row, which must exist, and reports it.
func (t *Table) End(tn *turn.Turn, b Ban, why turn.Why, by id.Identity, byNick string) id.Event {
	t.drop(b)
	t.rows.Delete(b.ID)
	t.listNetworks(b.ID)
	tn.Journal.Delete(table.Bans, b.ID.Place+" "+b.ID.Subject)
	e := b.event(turn.Unbanned, turn.Unmuted)
	e.Why = why
	e.By = by
	e.ByNick = byNick
	return tn.Emit(e)
}

// event returns the event for a row: of kind out for a ban, of kind mute for a mute.
func (b Ban) event(out, mute turn.Kind) turn.Event {
	e := turn.Event{Kind: out, Place: b.ID.Place, Key: b.ID.Subject, Nick: b.Nick}
	if b.ID.Kind == Mute {
		e.Kind = mute
	}
	if !Network(b.ID.Subject) {
		e.Identity = id.Identity(b.ID.Subject)
	}
	return e
}

// Drop removes all rows of a deleted room, without events.
func (t *Table) Drop(tn *turn.Turn, place string) { t.remove(tn, t.In(place)) }

// Forget removes all rows of a guest who has left, without events.
func (t *Table) Forget(tn *turn.Turn, guest string) {
	var all []Ban
	for _, k := range t.guests[guest] {
		b, _ := t.rows.Get(k)
		all = append(all, b)
	}
	t.remove(tn, all)
}

// Names reports whether an identity is banned or muted anywhere. It visits all rows.
func (t *Table) Names(who id.Identity) bool {
	return t.rows.Any(func(b Ban) bool { return b.ID.Subject == string(who) })
}

// Unsign removes the names and reasons of some identities from the rows of rooms. The rows stay.
func (t *Table) Unsign(tn *turn.Turn, all []id.Identity) {
	for _, b := range t.rows.Where(func(b Ban) bool { return b.ID.Place != "" && slices.Contains(all, b.By) }) {
		b.By = ""
		b.ByNick = ""
		b.Reason = ""
		t.rows.Put(b)
		b.Code(tn.Journal.Put(table.Bans))
	}
}

func (t *Table) remove(tn *turn.Turn, all []Ban) {
	for _, b := range all {
		t.drop(b)
		t.rows.Delete(b.ID)
		tn.Journal.Delete(table.Bans, b.ID.Place+" "+b.ID.Subject)
	}
}

// Due returns when the next row expires, or false if none does.
func (t *Table) Due() (id.Time, bool) {
	_, until, some := t.ends.First()
	return until, some
}

// Tick ends up to budget expired rows in the order of (time, key), and returns the rest of
// the budget.
func (t *Table) Tick(tn *turn.Turn, budget int) int {
	for ; budget > 0; budget-- {
		k, until, some := t.ends.First()
		if !some || until > tn.Now {
			break
		}
		b, _ := t.rows.Get(k)
		t.End(tn, b, turn.Over, "", "")
	}
	return budget
}

func (t *Table) add(b Ban) {
	list(t.byPlace, b.ID.Place, b.ID)
	if id.Identity(b.ID.Subject).Guest() {
		list(t.guests, b.ID.Subject, b.ID)
	}
	if b.Until > 0 {
		t.ends.Set(b.ID, b.Until)
	}
}

func (t *Table) drop(b Ban) {
	unlist(t.byPlace, b.ID.Place, b.ID)
	unlist(t.guests, b.ID.Subject, b.ID)
	t.ends.Delete(b.ID)
}

// list adds k to a sorted list of the map.
func list(m map[string][]Key, of string, k Key) {
	at, _ := slices.BinarySearchFunc(m[of], k, Key.Compare)
	m[of] = slices.Insert(m[of], at, k)
}

func unlist(m map[string][]Key, of string, k Key) {
	if at, found := slices.BinarySearchFunc(m[of], k, Key.Compare); found {
		m[of] = slices.Delete(m[of], at, at+1)
	}
	if len(m[of]) == 0 {
		delete(m, of)
	}
}

// listNetworks rebuilds the list of networks if k is one.
func (t *Table) listNetworks(k Key) {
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

// Parts returns the sections of the table.
func (t *Table) Parts() []table.Part {
	bans := table.RowsPart(table.Bans, t.rows, t.add)
	return []table.Part{
		{
			Section: table.Bans, Clone: bans.Clone,
			Code: func(x *wire.Coder) {
				bans.Code(x)
				if x.Reading() {
					t.listNetworks(Key{Subject: "::/0"})
				}
			},
		},
		table.RowsPart(table.Allowances, t.allowed, nil),
	}
}

// Check returns an error for the first invariant that is broken, or nil.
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
	if n != t.ends.Len() {
		return fmt.Errorf("ban: %d rows end by themselves, %d are listed", n, t.ends.Len())
	}
	return t.checkAllowed()
}
