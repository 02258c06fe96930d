// Package table is the map that the tables of the state machine are built on. Rows never
// change once they are put. They are kept in shards, which a clone shares until the next
// write to them, so that an image of any size costs the apply loop a few microseconds.
//
// # Give each map and queue a type of its own
//
//	type Table struct{ rows botMap }
//	type botMap table.Map[id.Identity, Bot]
//
// Go compiles the methods of a generic type again in every package that can reach the type through
// fields or signatures. Most packages can reach the whole state, which has dozens of maps. A type like
// botMap is an ordinary interface, so only its own package compiles the generic code. For the same
// reason, no method of Map or Ordered has a generic type with methods in its signature.
package table

import (
	"iter"
	"maps"
	"slices"
	"strings"

	"moniker/fsm/wire"
)

// Shards is the number of groups that the rows of a table are in.
const Shards = 128

// Row is immutable and knows its key.
type Row[K comparable] interface{ Key() K }

// Map maps keys to rows. It is not safe for concurrent use.
type Map[K comparable, R Row[K]] interface {
	// Bytes returns the sum of the rows' costs, or zero if the map has no cost function.
	Bytes() int
	// Get returns the row under k.
	Get(k K) (R, bool)
	// Has reports whether there is a row under k.
	Has(k K) bool
	// Len returns the number of rows.
	Len() int
	// Put stores r under its key and replaces an earlier row.
	Put(r R)
	// Delete removes the row under k, if there is one.
	Delete(k K)
	// Watch adds the number of rows that are visited one after the other from now on to n. Tests
	// use it to find commands that walk through a whole table.
	Watch(n *int)
	// Sorted returns all rows in the order of their keys.
	Sorted() []R
	// Shard visits the rows of one group, in no particular order.
	Shard(i int) iter.Seq[R]
	// Any reports whether f holds for some row. It calls f in no particular order.
	Any(f func(R) bool) bool
	// Where returns the rows for which f holds, in the order of their keys. It visits all rows, and sorts only those.
	Where(f func(R) bool) []R
	// Code codes the number of rows, which is at most limit, and the rows in the order of their
	// keys. row codes one of them. add is called for each row after it was read; it may be nil.
	// Reading fails if a row is out of order or stands twice, so that a table has one form.
	Code(x *wire.Coder, limit int, row func(*wire.Coder, *R), add func(R))
	// Image returns a function that writes the rows as they are now, in the form that Code reads. The
	// function may be called while the map changes.
	Image(row func(*wire.Coder, *R)) func(*wire.Coder)

	sortedKeys() []K
	write(x *wire.Coder, row func(*wire.Coder, *R))
}

// shards is the one implementation of Map.
type shards[K comparable, R Row[K]] struct {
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

// NewMap returns an empty map. shard spreads the keys, and compare orders them. cost returns about how
// much memory a row takes, with what its package keeps beside it. cost may be nil.
func NewMap[K comparable, R Row[K]](shard func(K) uint32, compare func(a, b K) int, cost func(R) int) Map[K, R] {
	return &shards[K, R]{shard: shard, compare: compare, cost: cost, ordered: true}
}

// NewTextMap returns an empty map whose keys are texts, in the order of their bytes. NewMap describes cost.
func NewTextMap[K ~string, R Row[K]](cost func(R) int) Map[K, R] {
	return NewMap(ShardString[K], compareText[K], cost)
}

// compareText is faster than cmp.Compare, which reads both texts twice.
func compareText[K ~string](a, b K) int { return strings.Compare(string(a), string(b)) }

func (t *shards[K, R]) Bytes() int { return t.bytes }

// count adds the difference that a row makes to Bytes.
func (t *shards[K, R]) count(p *part[K, R], k K, r R, stays bool) {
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

func (t *shards[K, R]) Get(k K) (R, bool) {
	r, ok := t.parts[t.shard(k)%Shards].rows[k]
	return r, ok
}

func (t *shards[K, R]) Has(k K) bool {
	_, ok := t.Get(k)
	return ok
}

func (t *shards[K, R]) Len() int { return t.n }

func (t *shards[K, R]) Put(r R) {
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

func (t *shards[K, R]) disorder() { t.order, t.ordered = nil, false }

func (t *shards[K, R]) Delete(k K) {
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
func (t *shards[K, R]) own(k K) *part[K, R] {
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

func (t *shards[K, R]) Watch(n *int) { t.visited = n }

func (t *shards[K, R]) visit(rows int) {
	if t.visited != nil {
		*t.visited += rows
	}
}

// clone returns a map with the same rows. Later writes to one do not affect the other.
func (t *shards[K, R]) clone() *shards[K, R] {
	for i := range t.parts {
		t.parts[i].shared = true
	}
	c := *t
	c.visited = nil
	c.order = slices.Clip(c.order) // appending to the clone must not write behind the original's keys
	return &c
}

func (t *shards[K, R]) Sorted() []R {
	t.visit(t.n)
	return t.rowsOf(t.sortedKeys())
}

func (t *shards[K, R]) rowsOf(keys []K) []R {
	rows := make([]R, len(keys))
	for i, k := range keys {
		rows[i], _ = t.Get(k)
	}
	return rows
}

func (t *shards[K, R]) sortedKeys() []K {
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

func (t *shards[K, R]) Shard(i int) iter.Seq[R] {
	t.visit(len(t.parts[i].rows))
	return maps.Values(t.parts[i].rows)
}

func (t *shards[K, R]) Any(f func(R) bool) bool {
	for i := range t.parts {
		for _, r := range t.parts[i].rows {
			t.visit(1)
			if f(r) {
				return true
			}
		}
	}
	return false
}

func (t *shards[K, R]) Where(f func(R) bool) []R {
	var keys []K
	t.Any(func(r R) bool {
		if f(r) {
			keys = append(keys, r.Key())
		}
		return false
	})
	if keys == nil {
		return nil
	}
	slices.SortFunc(keys, t.compare)
	return t.rowsOf(keys)
}

// ShardString hashes a string (FNV-1a).
func ShardString[S ~string](s S) uint32 {
	h := uint32(2166136261)
	for i := 0; i < len(s); i++ {
		h = (h ^ uint32(s[i])) * 16777619
	}
	return h
}
