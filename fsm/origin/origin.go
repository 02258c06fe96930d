// Package origin keeps from which addresses people log in, for the operators who have to keep
// somebody out. It keeps the address of each session, and the last one of a person who has left. The
// table is bounded in bytes, and forgets those first who logged in longest ago.
package origin

import (
	"cmp"
	"fmt"
	"slices"

	"moniker/fsm/id"
	"moniker/fsm/table"
	"moniker/fsm/turn"
	"moniker/fsm/wire"
)

// MaxAddress is the longest address, in bytes.
const MaxAddress = 45

// MaxAll is about how much memory the table takes at most. It is enough for 25,000 people.
const MaxAll = 5 << 20

const (
	maxIdentity = 96
	maxLogins   = 1 << 10 // the most sessions that the settings allow, and some
)

// Login is a session and the address that it came from.
type Login struct {
	Session id.Session
	Address string
}

// Person is an identity with its logins, oldest first. The list is replaced, never modified.
type Person struct {
	Who    id.Identity
	Noted  id.Index // the entry of the last login
	Logins []Login
}

// Key returns the identity.
func (p Person) Key() id.Identity { return p.Who }

func (p Person) cost() int { return 150 + 50*len(p.Logins) }

// Address returns from where a session came, or else the identity was last seen. It is empty if
// that is not known.
func (p Person) Address(session id.Session) string {
	for _, l := range p.Logins {
		if l.Session == session {
			return l.Address
		}
	}
	if len(p.Logins) == 0 {
		return ""
	}
	return p.Logins[len(p.Logins)-1].Address
}

// Addresses returns the different addresses of an identity, in byte order.
func (p Person) Addresses() []string {
	var all []string
	for _, l := range p.Logins {
		all = append(all, l.Address)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// Code implements wire.Coded.
func (p *Person) Code(x *wire.Coder) {
	wire.String(x, &p.Who, maxIdentity)
	wire.Uint(x, &p.Noted)
	wire.List(x, &p.Logins, maxLogins, func(x *wire.Coder, l *Login) {
		l.Session.Code(x)
		wire.String(x, &l.Address, MaxAddress)
	})
}

// Table holds the people whose address is known.
type Table struct {
	people personMap
	oldest ageQueue // worked out from the rows
}

type (
	personMap table.Map[id.Identity, Person]
	ageQueue  table.Ordered[id.Identity, id.Index]
)

// New returns an empty table.
func New() *Table {
	return &Table{
		people: table.NewTextMap[id.Identity, Person](Person.cost),
		oldest: new(table.NewQueue(cmp.Compare[id.Index], cmp.Compare[id.Identity])),
	}
}

// Of returns what is known of an identity.
func (t *Table) Of(who id.Identity) Person {
	p, _ := t.people.Get(who)
	return p
}

// In returns the people of one of lease.Groups, in no particular order.
func (t *Table) In(group int) (all []Person) {
	for p := range t.people.Shard(group) {
		all = append(all, p)
	}
	return all
}

// Note records a login. Of the earlier ones it keeps those whose session is open.
func (t *Table) Note(tn *turn.Turn, who id.Identity, l Login, open func(id.Session) bool) {
	p := Person{Who: who, Noted: tn.Index}
	for _, old := range t.Of(who).Logins {
		if old.Session != l.Session && open(old.Session) && len(p.Logins) < maxLogins-1 {
			p.Logins = append(p.Logins, old)
		}
	}
	p.Logins = append(p.Logins, l)
	t.people.Put(p)
	t.index(p)
	p.Code(tn.Journal.Put(table.Origins))
	for t.people.Bytes() > MaxAll {
		old, _, _ := t.oldest.First()
		t.Forget(tn, old)
	}
}

func (t *Table) index(p Person) { t.oldest.Set(p.Who, p.Noted) }

// Forget removes an identity.
func (t *Table) Forget(tn *turn.Turn, who id.Identity) {
	if t.people.Has(who) {
		t.people.Delete(who)
		t.oldest.Delete(who)
		tn.Journal.Delete(table.Origins, string(who))
	}
}

// Parts returns the section of the table.
func (t *Table) Parts() []table.Part {
	return []table.Part{table.RowsPart(table.Origins, t.people, t.index)}
}

// Check returns an error for the first invariant that is broken, or nil. known reports whether an
// identity is remembered.
func (t *Table) Check(known func(id.Identity) bool) error {
	for _, p := range t.people.Sorted() {
		if len(p.Logins) == 0 || !known(p.Who) {
			return fmt.Errorf("origin: %s has %d logins, and is remembered: %v", p.Who, len(p.Logins), known(p.Who))
		}
	}
	if t.people.Bytes() > MaxAll || t.oldest.Len() != t.people.Len() {
		return fmt.Errorf("origin: %d people take %d bytes, and %d are in order", t.people.Len(), t.people.Bytes(), t.oldest.Len())
	}
	return nil
}
