// Package refused holds the names that operators refuse: to everybody, or to one user who was
// renamed. It compares the bytes of names, and does not know who has which.
package refused

import (
	"cmp"
	"fmt"
	"slices"

	"moniker/fsm/id"
	"moniker/fsm/table"
	"moniker/fsm/turn"
	"moniker/fsm/wire"
)

// Max is how many names can be refused.
const Max = 1_000

// Bounds of a row, in bytes. MaxCost is about how much memory it takes at most.
const (
	maxName     = 128
	maxSkeleton = 512
	maxIdentity = 96
	MaxCost     = 1200 + 3*maxName + 2*maxSkeleton + 2*maxIdentity
)

// ID says which name is refused, and to whom.
type ID struct {
	Key string
	Who id.Identity // empty: to everybody
}

// Compare orders by name, then identity.
func (i ID) Compare(o ID) int { return cmp.Or(cmp.Compare(i.Key, o.Key), cmp.Compare(i.Who, o.Who)) }

func (i ID) shard() uint32 { return table.ShardString(i.Key) }

// Name is a refused name. Names that look like it are refused as well.
type Name struct {
	ID        ID
	Display   string
	Skeletons [2]string
	By        id.Identity // empty if it came through a node's socket
	Wall      id.Wall
}

// Key implements table.Row.
func (n Name) Key() ID { return n.ID }

// Code implements wire.Coded.
func (n *Name) Code(x *wire.Coder) {
	wire.String(x, &n.ID.Key, maxName)
	wire.String(x, &n.ID.Who, maxIdentity)
	wire.String(x, &n.Display, maxName)
	wire.String(x, &n.Skeletons[0], maxSkeleton)
	wire.String(x, &n.Skeletons[1], maxSkeleton)
	wire.String(x, &n.By, maxIdentity)
	wire.Int(x, &n.Wall)
}

// Table holds the refused names.
type Table struct {
	rows nameMap
	// worked out from the rows
	alike map[string][]ID      // skeleton -> names, in order
	named map[string][]ID      // key -> names, in order
	of    map[id.Identity][]ID // identity -> names that only it is refused, in order
}

type nameMap table.Map[ID, Name]

// New returns an empty table.
func New() *Table {
	return &Table{rows: table.NewMap[ID, Name](ID.shard, ID.Compare, nil), alike: map[string][]ID{}, named: map[string][]ID{}, of: map[id.Identity][]ID{}}
}

// Names returns the refused names in order.
func (t *Table) Names() []Name { return t.rows.Sorted() }

// Len returns the number of rows.
func (t *Table) Len() int { return t.rows.Len() }

// Has reports whether there is a row.
func (t *Table) Has(i ID) bool { return t.rows.Has(i) }

// Named reports whether a name is refused to anybody.
func (t *Table) Named(key string) bool { return len(t.named[key]) > 0 }

// Refuses reports whether an identity is refused a name with these skeletons.
func (t *Table) Refuses(skeletons [2]string, who id.Identity) bool {
	for _, s := range skeletons {
		for _, i := range t.alike[s] {
			if i.Who == "" || i.Who == who {
				return true
			}
		}
	}
	return false
}

// Put adds a row, or replaces it.
func (t *Table) Put(tn *turn.Turn, n Name) id.Event {
	if was, ok := t.rows.Get(n.ID); ok {
		t.unlist(was)
	}
	n.Wall = tn.Wall
	t.rows.Put(n)
	t.list(n)
	n.Code(tn.Journal.Put(table.RefusedNames))
	return tn.Emit(turn.Event{Kind: turn.NameRefused, Key: n.ID.Key, Nick: n.Display, Identity: n.ID.Who, By: n.By})
}

// Drop removes the rows of a name, for everybody and for single users. It returns the event that
// reports it, or false if there are none.
func (t *Table) Drop(tn *turn.Turn, key string, by id.Identity) (at id.Event, ok bool) {
	for _, i := range slices.Clone(t.named[key]) {
		n, _ := t.rows.Get(i)
		t.remove(tn, n)
		at, ok = tn.Emit(turn.Event{Kind: turn.NamePermitted, Key: key, Nick: n.Display, Identity: i.Who, By: by}), true
	}
	return at, ok
}

// Lift removes a row, if there is one, without an event.
func (t *Table) Lift(tn *turn.Turn, i ID) {
	if n, ok := t.rows.Get(i); ok {
		t.remove(tn, n)
	}
}

// Forget removes the rows of an identity, without events.
func (t *Table) Forget(tn *turn.Turn, who id.Identity) {
	for _, i := range slices.Clone(t.of[who]) {
		n, _ := t.rows.Get(i)
		t.remove(tn, n)
	}
}

func (t *Table) remove(tn *turn.Turn, n Name) {
	t.unlist(n)
	t.rows.Delete(n.ID)
	tn.Journal.Delete(table.RefusedNames, n.ID.Key+" "+string(n.ID.Who))
}

func (t *Table) list(n Name) {
	for _, s := range n.Skeletons {
		add(t.alike, s, n.ID)
	}
	add(t.named, n.ID.Key, n.ID)
	if n.ID.Who != "" {
		add(t.of, n.ID.Who, n.ID)
	}
}

func (t *Table) unlist(n Name) {
	for _, s := range n.Skeletons {
		drop(t.alike, s, n.ID)
	}
	drop(t.named, n.ID.Key, n.ID)
	drop(t.of, n.ID.Who, n.ID)
}

func add[K comparable](m map[K][]ID, k K, i ID) {
	if at, found := slices.BinarySearchFunc(m[k], i, ID.Compare); !found {
		m[k] = slices.Insert(m[k], at, i)
	}
}

func drop[K comparable](m map[K][]ID, k K, i ID) {
	if at, found := slices.BinarySearchFunc(m[k], i, ID.Compare); found {
		m[k] = slices.Delete(m[k], at, at+1)
	}
	if len(m[k]) == 0 {
		delete(m, k)
	}
}

// Parts returns the section of the table.
func (t *Table) Parts() []table.Part {
	return []table.Part{table.RowsPart(table.RefusedNames, t.rows, t.list)}
}

// Check returns an error for the first invariant that is broken, or nil.
func (t *Table) Check() error {
	own := 0
	for _, n := range t.rows.Sorted() {
		if n.ID.Key == "" || n.Display == "" || !t.Refuses(n.Skeletons, n.ID.Who) {
			return fmt.Errorf("refused: %+v is not refused", n)
		}
		if n.ID.Who != "" {
			own++
		}
	}
	for _, all := range t.of {
		own -= len(all)
	}
	if own != 0 || t.rows.Len() > Max {
		return fmt.Errorf("refused: %d rows, and %d of single users are not listed", t.rows.Len(), own)
	}
	return nil
}
