// Package people holds the known identities: their last name, the ids of their last
// messages, so that a repeat is not sent twice, and notices for their next login. It does
// not know who is online.
package people

import (
	"cmp"
	"fmt"
	"iter"
	"slices"

	"moniker/fsm/id"
	"moniker/fsm/table"
	"moniker/fsm/turn"
	"moniker/fsm/wire"
)

// Lines is the number of message ids that are remembered per identity. FewLines is enough
// for most repeats.
const (
	Lines    = 64
	FewLines = 4
)

// MaxLine is the longest message id, in bytes.
const MaxLine = 32

const maxName = 128

// Line is a message that was sent under an id of its sender.
type Line struct {
	ID string
	At id.Event
}

// News is the number of notices that are kept for an offline identity.
const News = 8

const (
	maxPlace  = 200
	maxReason = 480
)

// PutOut is the notice that an offline identity was removed from a room.
type PutOut struct {
	Place  string
	Barred bool // they were banned
	By     id.Identity
	ByNick string
	Reason string
	Wall   id.Wall

	Deleted bool // an operator has deleted the room; from feature level 3 on
}

// Person is a known identity.
type Person struct {
	ID    id.Identity
	Nick  string // its last name, as it writes it
	Seen  id.Time
	Wall  id.Wall  // Seen, for display
	Lines []Line   // newest last; replaced, never modified
	News  []PutOut // oldest first; replaced, never modified
}

// Key returns the identity.
func (p Person) Key() id.Identity { return p.ID }

func (p Person) cost() int {
	n := 340 + len(p.Nick)
	for _, l := range p.Lines {
		n += 40 + len(l.ID)
	}
	for _, m := range p.News {
		n += 160 + len(m.Place) + len(m.ByNick) + len(m.Reason)
	}
	return n
}

// Code implements wire.Coded.
func (p *Person) Code(x *wire.Coder) {
	wire.String(x, &p.ID, maxName)
	wire.String(x, &p.Nick, maxName)
	wire.Int(x, &p.Seen)
	wire.Int(x, &p.Wall)
	wire.List(x, &p.Lines, Lines, func(x *wire.Coder, l *Line) {
		wire.String(x, &l.ID, MaxLine)
		l.At.Code(x)
	})
	wire.List(x, &p.News, News, func(x *wire.Coder, n *PutOut) {
		wire.String(x, &n.Place, maxPlace)
		x.Flags(&n.Barred, &n.Deleted)
		wire.String(x, &n.By, maxName)
		wire.String(x, &n.ByNick, maxName)
		wire.String(x, &n.Reason, maxReason)
		wire.Int(x, &n.Wall)
	})
}

// Table holds all known people.
type Table struct {
	rows personMap
	// worked out from the rows: the people without a name, and when each was last seen
	gone    goneQueue
	hasName func(id.Identity) bool
}

type (
	personMap table.Map[id.Identity, Person]
	goneQueue table.Ordered[id.Identity, id.Time]
)

// New returns an empty table. hasName reports whether an identity has a name.
func New(hasName func(id.Identity) bool) *Table {
	return &Table{
		rows:    table.NewTextMap[id.Identity, Person](Person.cost),
		gone:    new(table.NewQueue(cmp.Compare[id.Time], cmp.Compare[id.Identity])),
		hasName: hasName,
	}
}

// Get returns a person.
func (t *Table) Get(who id.Identity) (Person, bool) { return t.rows.Get(who) }

// Bytes returns about how much memory the table takes.
func (t *Table) Bytes() int { return t.rows.Bytes() }

// Len returns the number of known people.
func (t *Table) Len() int { return t.rows.Len() }

// In returns the people of one of lease.Groups, in no particular order.
func (t *Table) In(group int) iter.Seq[Person] { return t.rows.Shard(group) }

// See records that an identity is online, with its name.
func (t *Table) See(tn *turn.Turn, who id.Identity, nick string) {
	p, _ := t.rows.Get(who)
	p.ID = who
	p.Nick = nick
	p.Seen = tn.Now
	p.Wall = tn.Wall
	t.put(tn, p)
}

// Use records that a command of an identity runs. Its user is not online because of that, so what
// is known of their last visit stays.
func (t *Table) Use(tn *turn.Turn, who id.Identity, nick string) {
	p, known := t.rows.Get(who)
	if !known {
		t.See(tn, who, nick)
		return
	}
	p.Seen = tn.Now
	t.put(tn, p)
}

// Left records that an identity was online until now, and removes its notices.
func (t *Table) Left(tn *turn.Turn, who id.Identity) {
	p, ok := t.rows.Get(who)
	if !ok || (p.Seen == tn.Now && p.Wall == tn.Wall && len(p.News) == 0) {
		return
	}
	p.Seen = tn.Now
	p.Wall = tn.Wall
	p.News = nil
	t.put(tn, p)
}

// AddNotice adds a notice for an offline identity, and drops the oldest if there are too
// many.
func (t *Table) AddNotice(tn *turn.Turn, who id.Identity, n PutOut) {
	p, ok := t.rows.Get(who)
	if !ok {
		return
	}
	p.News = newest(p.News, n, News)
	t.put(tn, p)
}

// Unsign removes the names and reasons of some identities from the notices of all others.
func (t *Table) Unsign(tn *turn.Turn, all []id.Identity) {
	signed := func(n PutOut) bool { return slices.Contains(all, n.By) }
	for _, p := range t.rows.Where(func(p Person) bool { return slices.ContainsFunc(p.News, signed) }) {
		p.News = slices.Clone(p.News)
		for i := range p.News {
			if n := &p.News[i]; signed(*n) {
				n.By = ""
				n.ByNick = ""
				n.Reason = ""
			}
		}
		t.put(tn, p)
	}
}

// newest returns a list with v, and without its oldest items if there are more than most.
func newest[T any](list []T, v T, most int) []T {
	keep := list[max(0, len(list)+1-most):]
	return append(append(make([]T, 0, len(keep)+1), keep...), v)
}

// Said returns the event of a message by its id, if it is remembered.
func (t *Table) Said(who id.Identity, line string) (id.Event, bool) {
	p, _ := t.rows.Get(who)
	for _, l := range p.Lines {
		if l.ID == line {
			return l.At, true
		}
	}
	return id.Event{}, false
}

// Say remembers a message id, and forgets the oldest if there are more than most.
func (t *Table) Say(tn *turn.Turn, who id.Identity, l Line, most int) {
	p, _ := t.rows.Get(who)
	p.ID = who
	p.Lines = newest(p.Lines, l, most)
	t.put(tn, p)
}

// LongestGone returns the person without a name who was seen longest ago, or false if all
// have names.
func (t *Table) LongestGone() (id.Identity, bool) {
	who, _, ok := t.gone.First()
	return who, ok
}

// NamesChanged must be called after an identity got a name or lost one.
func (t *Table) NamesChanged(who id.Identity) {
	if p, ok := t.rows.Get(who); ok {
		t.index(p)
	}
}

// index keeps the queue of people without a name.
func (t *Table) index(p Person) {
	if t.hasName(p.ID) {
		t.gone.Delete(p.ID)
	} else {
		t.gone.Set(p.ID, p.Seen)
	}
}

// Guests returns the known guests, in byte order.
func (t *Table) Guests() []id.Identity {
	var all []id.Identity
	for _, p := range t.rows.Sorted() {
		if p.ID.Guest() {
			all = append(all, p.ID)
		}
	}
	return all
}

// Forget removes a person.
func (t *Table) Forget(tn *turn.Turn, who id.Identity) {
	t.rows.Delete(who)
	t.gone.Delete(who)
	tn.Journal.Delete(table.People, string(who))
}

func (t *Table) put(tn *turn.Turn, p Person) {
	t.rows.Put(p)
	t.index(p)
	p.Code(tn.Journal.Put(table.People))
}

// Parts returns the section of the table. Names must be read before it.
func (t *Table) Parts() []table.Part {
	return []table.Part{table.RowsPart(table.People, t.rows, t.index)}
}

// Check returns an error for the first invariant that is broken, or nil.
func (t *Table) Check() error {
	for _, p := range t.rows.Sorted() {
		if len(p.Lines) > Lines || len(p.News) > News {
			return fmt.Errorf("people: of %s %d lines are remembered, and %d things that befell them", p.ID, len(p.Lines), len(p.News))
		}
		if t.gone.Has(p.ID) == t.hasName(p.ID) {
			return fmt.Errorf("people: %s has a name: %v, and is listed as gone: %v", p.ID, t.hasName(p.ID), t.gone.Has(p.ID))
		}
	}
	return nil
}
