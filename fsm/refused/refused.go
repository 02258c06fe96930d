// Package refused holds the nicknames that operators have blocked. A nickname is blocked either for all users, or
// only for a former owner whom an operator renamed. The package compares nicknames byte by byte and does not know who
// owns them.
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

// Max is the maximum number of blocked nicknames.
const Max = 1_000

// Size limits for a row, in bytes. MaxCost is the approximate maximum memory use of a row.
const (
	maxName     = 128
	maxSkeleton = 512
	maxIdentity = 96
	MaxCost     = 1200 + 3*maxName + 2*maxSkeleton + 2*maxIdentity
)

// ID identifies a blocked nickname and the user for whom it is blocked.
type ID struct {
	Key string
	Who id.Identity // empty if the nickname is blocked for all users
}

// Compare orders IDs by nickname key, then by identity.
func (i ID) Compare(o ID) int { return cmp.Or(cmp.Compare(i.Key, o.Key), cmp.Compare(i.Who, o.Who)) }

func (i ID) shard() uint32 { return table.ShardString(i.Key) }

// Nick is a blocked nickname. Look-alike nicknames are blocked too.
type Nick struct {
	ID        ID
	Display   string
	Skeletons [2]string
	By        id.Identity // the operator; empty if the command came through a node's socket
	Wall      id.Wall
}

// Key implements table.Row.
func (n Nick) Key() ID { return n.ID }

// Serialize implements wire.Serializable.
func (n *Nick) Serialize(x *wire.Coder) {
	wire.String(x, &n.ID.Key, maxName)
	wire.String(x, &n.ID.Who, maxIdentity)
	wire.String(x, &n.Display, maxName)
	wire.String(x, &n.Skeletons[0], maxSkeleton)
	wire.String(x, &n.Skeletons[1], maxSkeleton)
	wire.String(x, &n.By, maxIdentity)
	wire.Int(x, &n.Wall)
}

// NickTable holds the blocked nicknames.
type NickTable struct {
	rows nameMap
	// Indexes derived from the rows.
	bySkeleton map[string][]ID      // skeleton -> sorted IDs
	byKey      map[string][]ID      // nickname key -> sorted IDs
	byIdentity map[id.Identity][]ID // identity -> sorted IDs of the nicknames blocked only for that identity
}

type nameMap table.Map[ID, Nick]

// New returns an empty table.
func New() *NickTable {
	return &NickTable{rows: table.NewMap[ID, Nick](ID.shard, ID.Compare, nil), bySkeleton: map[string][]ID{},
		byKey: map[string][]ID{}, byIdentity: map[id.Identity][]ID{}}
}

// Nicks returns all blocked nicknames, sorted by ID.
func (t *NickTable) Nicks() []Nick { return t.rows.Sorted() }

// Len returns the number of rows.
func (t *NickTable) Len() int { return t.rows.Len() }

// Has reports whether a row with the given ID exists.
func (t *NickTable) Has(i ID) bool { return t.rows.Has(i) }

// HasNick reports whether a nickname is blocked for at least one user.
func (t *NickTable) HasNick(key string) bool { return len(t.byKey[key]) > 0 }

// Refuses reports whether a nickname with the given skeletons is blocked for an identity.
func (t *NickTable) Refuses(skeletons [2]string, who id.Identity) bool {
	for _, s := range skeletons {
		for _, i := range t.bySkeleton[s] {
			if i.Who == "" || i.Who == who {
				return true
			}
		}
	}
	return false
}

// Put adds a row, or replaces it.
func (t *NickTable) Put(tn *turn.Turn, n Nick) id.Event {
	if old, ok := t.rows.Get(n.ID); ok {
		t.removeFromIndexes(old)
	}
	n.Wall = tn.Wall
	t.rows.Put(n)
	t.addToIndexes(n)
	n.Serialize(tn.Journal.Put(table.RefusedNicks))
	return tn.Emit(turn.Event{Kind: turn.NickRefused, Key: n.ID.Key, Nick: n.Display, Identity: n.ID.Who, By: n.By})
}

// Drop unblocks a nickname by removing both its global and its per-user rows. It returns the last emitted event, or
// false if the nickname had no rows.
func (t *NickTable) Drop(tn *turn.Turn, key string, by id.Identity) (at id.Event, ok bool) {
	for _, i := range slices.Clone(t.byKey[key]) {
		n, _ := t.rows.Get(i)
		t.remove(tn, n)
		at, ok = tn.Emit(turn.Event{Kind: turn.NickPermitted, Key: key, Nick: n.Display, Identity: i.Who, By: by}), true
	}
	return at, ok
}

// Lift removes a row, if it exists, without emitting an event.
func (t *NickTable) Lift(tn *turn.Turn, i ID) {
	if n, ok := t.rows.Get(i); ok {
		t.remove(tn, n)
	}
}

// Forget removes the per-user rows of an identity without emitting events.
func (t *NickTable) Forget(tn *turn.Turn, who id.Identity) {
	for _, i := range slices.Clone(t.byIdentity[who]) {
		n, _ := t.rows.Get(i)
		t.remove(tn, n)
	}
}

func (t *NickTable) remove(tn *turn.Turn, n Nick) {
	t.removeFromIndexes(n)
	t.rows.Delete(n.ID)
	tn.Journal.Delete(table.RefusedNicks, n.ID.Key+" "+string(n.ID.Who))
}

func (t *NickTable) addToIndexes(n Nick) {
	for _, s := range n.Skeletons {
		insertSortedID(t.bySkeleton, s, n.ID)
	}
	insertSortedID(t.byKey, n.ID.Key, n.ID)
	if n.ID.Who != "" {
		insertSortedID(t.byIdentity, n.ID.Who, n.ID)
	}
}

func (t *NickTable) removeFromIndexes(n Nick) {
	for _, s := range n.Skeletons {
		deleteSortedID(t.bySkeleton, s, n.ID)
	}
	deleteSortedID(t.byKey, n.ID.Key, n.ID)
	deleteSortedID(t.byIdentity, n.ID.Who, n.ID)
}

func insertSortedID[K comparable](m map[K][]ID, k K, i ID) {
	if at, found := slices.BinarySearchFunc(m[k], i, ID.Compare); !found {
		m[k] = slices.Insert(m[k], at, i)
	}
}

func deleteSortedID[K comparable](m map[K][]ID, k K, i ID) {
	if at, found := slices.BinarySearchFunc(m[k], i, ID.Compare); found {
		m[k] = slices.Delete(m[k], at, at+1)
	}
	if len(m[k]) == 0 {
		delete(m, k)
	}
}

// Parts returns the table's snapshot section.
func (t *NickTable) Parts() []table.Part {
	return []table.Part{table.RowsPart(table.RefusedNicks, t.rows, t.addToIndexes)}
}

// Check returns an error for the first violated invariant, or nil.
func (t *NickTable) Check() error {
	perUser := 0
	for _, n := range t.rows.Sorted() {
		if n.ID.Key == "" || n.Display == "" || !t.Refuses(n.Skeletons, n.ID.Who) {
			return fmt.Errorf("refused: %+v is not refused", n)
		}
		if n.ID.Who != "" {
			perUser++
		}
	}
	for _, all := range t.byIdentity {
		perUser -= len(all)
	}
	if perUser != 0 || t.rows.Len() > Max {
		return fmt.Errorf("refused: %d rows, and %d of single users are not listed", t.rows.Len(), perUser)
	}
	return nil
}
