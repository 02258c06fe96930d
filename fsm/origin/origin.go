// Package origin records the addresses from which users log in, so that operators can ban those addresses. It stores
// the address of each session, and the last address of a user who has left. The table is limited in bytes, and evicts
// the users with the oldest logins first.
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

// MaxAll is the approximate memory limit of the table, in bytes. It is enough for 25,000 users.
const MaxAll = 5 << 20

const (
	maxIdentity = 96
	maxLogins   = 1 << 10 // slightly above the highest per-user session limit that the settings allow
)

// Login is a session and the address that it came from.
type Login struct {
	Session id.Session
	Address string
}

// UserLogins holds the logins of a user, oldest first. The slice is copy-on-write.
type UserLogins struct {
	Who    id.Identity
	Noted  id.Index // log index of the last login
	Logins []Login
}

// Key returns the identity.
func (p UserLogins) Key() id.Identity { return p.Who }

func (p UserLogins) cost() int { return 150 + 50*len(p.Logins) }

// Address returns the address of the given session, or the user's most recent address if the session is not recorded.
// It returns "" if no address is known.
func (p UserLogins) Address(session id.Session) string {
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

// Addresses returns the user's distinct addresses, in byte order.
func (p UserLogins) Addresses() []string {
	var all []string
	for _, l := range p.Logins {
		all = append(all, l.Address)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// Serialize implements wire.Serializable.
func (p *UserLogins) Serialize(x *wire.Coder) {
	wire.String(x, &p.Who, maxIdentity)
	wire.Uint(x, &p.Noted)
	wire.List(x, &p.Logins, maxLogins, func(x *wire.Coder, l *Login) {
		l.Session.Serialize(x)
		wire.String(x, &l.Address, MaxAddress)
	})
}

// Table holds the login addresses of users.
type Table struct {
	users  userMap
	oldest ageQueue // an index of users, least recent login first
}

type (
	userMap  table.Map[id.Identity, UserLogins]
	ageQueue table.Ordered[id.Identity, id.Index]
)

// New returns an empty table.
func New() *Table {
	return &Table{
		users:  table.NewTextMap[id.Identity, UserLogins](UserLogins.cost),
		oldest: new(table.NewQueue(cmp.Compare[id.Index], cmp.Compare[id.Identity])),
	}
}

// OfUser returns the recorded logins of an identity.
func (t *Table) OfUser(who id.Identity) UserLogins {
	p, _ := t.users.Get(who)
	return p
}

// In returns the users in one shard (see lease.Groups), in no particular order.
func (t *Table) In(group int) (all []UserLogins) {
	for p := range t.users.Shard(group) {
		all = append(all, p)
	}
	return all
}

// Note records a login. It retains the identity's earlier logins only if their sessions are still open.
func (t *Table) Note(tn *turn.Turn, who id.Identity, l Login, isOpen func(id.Session) bool) {
	p := UserLogins{Who: who, Noted: tn.Index}
	for _, old := range t.OfUser(who).Logins {
		if old.Session != l.Session && isOpen(old.Session) && len(p.Logins) < maxLogins-1 {
			p.Logins = append(p.Logins, old)
		}
	}
	p.Logins = append(p.Logins, l)
	t.users.Put(p)
	t.updateAgeIndex(p)
	p.Serialize(tn.Journal.Put(table.Origins))
	for t.users.Bytes() > MaxAll {
		old, _, _ := t.oldest.First()
		t.Forget(tn, old)
	}
}

func (t *Table) updateAgeIndex(p UserLogins) { t.oldest.Set(p.Who, p.Noted) }

// Forget removes the recorded login addresses of an identity.
func (t *Table) Forget(tn *turn.Turn, who id.Identity) {
	if t.users.Has(who) {
		t.users.Delete(who)
		t.oldest.Delete(who)
		tn.Journal.Delete(table.Origins, string(who))
	}
}

// Parts returns the table's snapshot section.
func (t *Table) Parts() []table.Part {
	return []table.Part{table.RowsPart(table.Origins, t.users, t.updateAgeIndex)}
}

// Check returns an error for the first violated invariant, or nil. The callback must report whether an identity is a
// known user.
func (t *Table) Check(known func(id.Identity) bool) error {
	for _, p := range t.users.Sorted() {
		if len(p.Logins) == 0 || !known(p.Who) {
			return fmt.Errorf("origin: %s has %d logins, and is remembered: %v", p.Who, len(p.Logins), known(p.Who))
		}
	}
	if t.users.Bytes() > MaxAll || t.oldest.Len() != t.users.Len() {
		return fmt.Errorf("origin: %d people take %d bytes, and %d are in order", t.users.Len(), t.users.Bytes(), t.oldest.Len())
	}
	return nil
}
