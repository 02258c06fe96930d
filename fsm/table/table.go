// Package table is the map that the tables of the state machine are built on. Rows never
// change once they are put. They are kept in shards, which a clone shares until the next
// write to them, so that an image of any size costs the apply loop a few microseconds.
package table

import (
	"iter"
	"maps"
	"slices"
	"strings"
)

// Shards is the number of groups that the rows of a table are in.
const Shards = 128

// Row is immutable and knows its key.
type Row[K comparable] interface{ Key() K }

// Table maps keys to rows. It is not safe for concurrent use; a Clone may be read
// while the original is written.
type Table[K comparable, R Row[K]] struct {
	shard   func(K) uint32
	compare func(a, b K) int
	parts   [Shards]part[K, R]
	n       int
	// order lists all keys while they were put in order and none was deleted. Restored tables
	// are like this, and need not be sorted to be checked.
	order   []K
	ordered bool
	visited *int // see Watch; usually nil

	cost  func(R) int // nil: Bytes is not kept
	bytes int
}

type part[K comparable, R Row[K]] struct {
	rows   map[K]R
	shared bool // shared with a clone: copy before the next write
}

// New returns an empty table. shard spreads the keys, and compare orders them.
func New[K comparable, R Row[K]](shard func(K) uint32, compare func(a, b K) int) Table[K, R] {
	return Table[K, R]{shard: shard, compare: compare, ordered: true}
}

// ByText returns an empty table whose keys are texts, in the order of their bytes.
func ByText[K ~string, R Row[K]]() Table[K, R] {
	return New[K, R](ShardString[K], func(a, b K) int { return strings.Compare(string(a), string(b)) }) // cmp.Compare reads them twice
}

// Counted returns the empty table t, whose Bytes is the sum of what cost returns for each
// row: about how much memory it takes, with what the package keeps beside it.
func (t Table[K, R]) Counted(cost func(R) int) Table[K, R] {
	t.cost = cost
	return t
}

// Bytes returns about how much memory the rows take, if the table is Counted.
func (t *Table[K, R]) Bytes() int { return t.bytes }

// count adds the difference that a row makes to Bytes.
func (t *Table[K, R]) count(p *part[K, R], k K, r R, stays bool) {
	if t.cost == nil {
		return
	}
	if old, had := p.rows[k]; had {
		t.bytes -= t.cost(old)
	}
	if stays {
		t.bytes += t.cost(r)
	}
}

// Get returns the row under k.
func (t *Table[K, R]) Get(k K) (R, bool) {
	r, ok := t.parts[t.shard(k)%Shards].rows[k]
	return r, ok
}

// Has reports whether there is a row under k.
func (t *Table[K, R]) Has(k K) bool {
	_, ok := t.Get(k)
	return ok
}

// Len returns the number of rows.
func (t *Table[K, R]) Len() int { return t.n }

// Put stores r under its key and replaces an earlier row.
func (t *Table[K, R]) Put(r R) {
	k := r.Key()
	p := t.own(k)
	before := len(p.rows)
	t.count(p, k, r, true)
	p.rows[k] = r
	if len(p.rows) == before {
		return
	}
	t.n++
	if t.ordered && (len(t.order) == 0 || t.compare(t.order[len(t.order)-1], k) < 0) {
		t.order = append(t.order, k)
	} else {
		t.disorder()
	}
}

func (t *Table[K, R]) disorder() { t.order, t.ordered = nil, false }

// Delete removes the row under k, if there is one.
func (t *Table[K, R]) Delete(k K) {
	if !t.Has(k) {
		return
	}
	p := t.own(k)
	t.count(p, k, *new(R), false)
	delete(p.rows, k)
	t.n--
	t.disorder()
}

// own returns the shard of k for writing. It copies a shard that a clone shares.
func (t *Table[K, R]) own(k K) *part[K, R] {
	p := &t.parts[t.shard(k)%Shards]
	switch {
	case p.rows == nil:
		p.rows = make(map[K]R)
	case p.shared:
		p.rows = maps.Clone(p.rows)
	}
	p.shared = false
	return p
}

// Watch adds the number of rows that are visited one after the other from now on to n. Tests
// use it to find commands that walk through a whole table.
func (t *Table[K, R]) Watch(n *int) { t.visited = n }

func (t *Table[K, R]) visit(rows int) {
	if t.visited != nil {
		*t.visited += rows
	}
}

// Clone returns a table with the same rows. Later writes to one do not affect the other.
func (t *Table[K, R]) Clone() Table[K, R] {
	for i := range t.parts {
		t.parts[i].shared = true
	}
	c := *t
	c.visited = nil
	c.order = slices.Clip(c.order) // appending to the clone must not write behind the original's keys
	return c
}

// Sorted returns all rows in the order of their keys.
func (t *Table[K, R]) Sorted() []R {
	t.visit(t.n)
	keys := t.sortedKeys()
	rows := make([]R, len(keys))
	for i, k := range keys {
		rows[i], _ = t.Get(k)
	}
	return rows
}

func (t *Table[K, R]) sortedKeys() []K {
	if t.ordered {
		return t.order
	}
	keys := make([]K, 0, t.n) // sorting keys is cheaper than sorting rows
	for i := range t.parts {
		for k := range t.parts[i].rows {
			keys = append(keys, k)
		}
	}
	slices.SortFunc(keys, t.compare)
	return keys
}

// Shard visits the rows of one group, in no particular order.
func (t *Table[K, R]) Shard(i int) iter.Seq[R] {
	t.visit(len(t.parts[i].rows))
	return maps.Values(t.parts[i].rows)
}

// Any reports whether f holds for some row. It calls f in no particular order.
func (t *Table[K, R]) Any(f func(R) bool) bool {
	for i := range t.parts {
		for _, r := range t.parts[i].rows {
			if t.visit(1); f(r) {
				return true
			}
		}
	}
	return false
}

// ShardString hashes a string (FNV-1a).
func ShardString[S ~string](s S) uint32 {
	h := uint32(2166136261)
	for i := 0; i < len(s); i++ {
		h = (h ^ uint32(s[i])) * 16777619
	}
	return h
}
