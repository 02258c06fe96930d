// Package table provides the map on which the state machine's tables are built. Stored rows are immutable. They are
// divided into copy-on-write shards, so taking a snapshot image of any size costs the apply loop only a few
// microseconds.
//
// # Declare a named type for each map and queue
//
//	type Table struct{ rows botMap }
//	type botMap table.Map[id.Identity, Bot]
//
// Go recompiles the methods of a generic type in every package that can reach the type through fields or signatures.
// Most packages can reach the whole state, which has dozens of maps. A named type like botMap is an ordinary,
// non-generic interface, so only its own package compiles the generic code. To preserve this saving, the method
// signatures of Map and Ordered must not mention any generic type that has methods.
package table

import (
	"iter"
	"maps"
	"slices"
	"strings"

	"moniker/fsm/wire"
)

// Shards is the number of shards into which a table's rows are divided.
const Shards = 128

// Row is an immutable value that provides its own map key.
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
	// Watch enables counting of scanned rows. Every later scan adds the number of rows that it visits to *n. Tests
	// use the count to find commands that scan a whole table.
	Watch(n *int)
	// Sorted returns all rows in the order of their keys.
	Sorted() []R
	// Shard iterates over the rows of shard i, in no particular order.
	Shard(i int) iter.Seq[R]
	// Any reports whether f returns true for any row. It calls f in no particular order.
	Any(f func(R) bool) bool
	// Where returns the rows for which f returns true, in key order. It scans all rows but sorts only the matches.
	Where(f func(R) bool) []R
	// Serialize encodes or decodes the row count, which may not exceed limit, followed by the rows in key order. The row
	// function encodes or decodes a single row. If add is not nil, it is called for each decoded row. Decoding fails
	// on a duplicate or out-of-order row, so that a table has exactly one encoding.
	Serialize(x *wire.Coder, limit int, row func(*wire.Coder, *R), add func(R))
	// Image captures the current rows and returns a function that encodes them in the format that Serialize decodes. That
	// function is safe to call while the map is being modified.
	Image(row func(*wire.Coder, *R)) func(*wire.Coder)

	sortedKeys() []K
	encodeRows(x *wire.Coder, row func(*wire.Coder, *R))
}

// shardedMap is the only implementation of Map.
type shardedMap[K comparable, R Row[K]] struct {
	shard   func(K) uint32
	compare func(a, b K) int
	parts   [Shards]mapShard[K, R]
	n       int
	// order caches all keys in sorted order. It is valid only while keys have been inserted in ascending order and
	// none has been deleted. A table just restored from a snapshot meets that condition, so checking its invariants
	// needs no sort.
	order   []K
	ordered bool
	visited *int // counts scanned rows for tests (see Map.Watch); usually nil

	cost  func(R) int // if nil, memory use is not tracked
	bytes int
}

type mapShard[K comparable, R Row[K]] struct {
	rows   map[K]R
	shared bool // shared with a clone: copy before the next write
}

// NewMap returns an empty map. The shard function hashes a key to select its shard, and compare orders the keys. The
// optional cost function estimates a row's memory use, including any index entries that the caller maintains for the
// row.
func NewMap[K comparable, R Row[K]](shard func(K) uint32, compare func(a, b K) int, cost func(R) int) Map[K, R] {
	return &shardedMap[K, R]{shard: shard, compare: compare, cost: cost, ordered: true}
}

// NewTextMap returns an empty map with string keys in byte order. The optional cost function estimates a row's memory
// use.
func NewTextMap[K ~string, R Row[K]](cost func(R) int) Map[K, R] {
	return NewMap(ShardString[K], compareText[K], cost)
}

// compareText compares two strings. It is faster than cmp.Compare, which reads both strings twice.
func compareText[K ~string](a, b K) int { return strings.Compare(string(a), string(b)) }

func (m *shardedMap[K, R]) Bytes() int { return m.bytes }

// updateBytes adjusts the map's byte count before the row under k is stored, replaced or deleted.
func (m *shardedMap[K, R]) updateBytes(p *mapShard[K, R], k K, r R, stays bool) {
	if m.cost == nil {
		return
	}
	if old, had := p.rows[k]; had {
		m.bytes -= m.cost(old)
	}
	if stays {
		m.bytes += m.cost(r)
	}
}

func (m *shardedMap[K, R]) Get(k K) (R, bool) {
	r, ok := m.parts[m.shard(k)%Shards].rows[k]
	return r, ok
}

func (m *shardedMap[K, R]) Has(k K) bool {
	_, ok := m.Get(k)
	return ok
}

func (m *shardedMap[K, R]) Len() int { return m.n }

func (m *shardedMap[K, R]) Put(r R) {
	k := r.Key()
	p := m.writableShard(k)
	before := len(p.rows)
	m.updateBytes(p, k, r, true)
	p.rows[k] = r
	if len(p.rows) == before {
		return
	}
	m.n++
	if m.ordered && (len(m.order) == 0 || m.compare(m.order[len(m.order)-1], k) < 0) {
		m.order = append(m.order, k)
	} else {
		m.markUnordered()
	}
}

func (m *shardedMap[K, R]) markUnordered() { m.order, m.ordered = nil, false }

func (m *shardedMap[K, R]) Delete(k K) {
	if !m.Has(k) {
		return
	}
	p := m.writableShard(k)
	m.updateBytes(p, k, *new(R), false)
	delete(p.rows, k)
	m.n--
	m.markUnordered()
}

// writableShard returns the shard for key k, first copying it if it is shared with a clone.
func (m *shardedMap[K, R]) writableShard(k K) *mapShard[K, R] {
	p := &m.parts[m.shard(k)%Shards]
	switch {
	case p.rows == nil:
		p.rows = make(map[K]R)
	case p.shared:
		p.rows = maps.Clone(p.rows)
	}
	p.shared = false
	return p
}

func (m *shardedMap[K, R]) Watch(n *int) { m.visited = n }

func (m *shardedMap[K, R]) recordScannedRows(rows int) {
	if m.visited != nil {
		*m.visited += rows
	}
}

// clone returns a map with the same rows. Later writes to one do not affect the other.
func (m *shardedMap[K, R]) clone() *shardedMap[K, R] {
	for i := range m.parts {
		m.parts[i].shared = true
	}
	c := *m
	c.visited = nil
	c.order = slices.Clip(c.order) // appending to the clone must not write into the original's backing array
	return &c
}

func (m *shardedMap[K, R]) Sorted() []R {
	m.recordScannedRows(m.n)
	return m.lookupRows(m.sortedKeys())
}

func (m *shardedMap[K, R]) lookupRows(keys []K) []R {
	rows := make([]R, len(keys))
	for i, k := range keys {
		rows[i], _ = m.Get(k)
	}
	return rows
}

func (m *shardedMap[K, R]) sortedKeys() []K {
	if m.ordered {
		return m.order
	}
	keys := make([]K, 0, m.n) // sorting keys is cheaper than sorting rows
	for i := range m.parts {
		for k := range m.parts[i].rows {
			keys = append(keys, k)
		}
	}
	slices.SortFunc(keys, m.compare)
	return keys
}

func (m *shardedMap[K, R]) Shard(i int) iter.Seq[R] {
	m.recordScannedRows(len(m.parts[i].rows))
	return maps.Values(m.parts[i].rows)
}

func (m *shardedMap[K, R]) Any(f func(R) bool) bool {
	for i := range m.parts {
		for _, r := range m.parts[i].rows {
			m.recordScannedRows(1)
			if f(r) {
				return true
			}
		}
	}
	return false
}

func (m *shardedMap[K, R]) Where(f func(R) bool) []R {
	var keys []K
	m.Any(func(r R) bool {
		if f(r) {
			keys = append(keys, r.Key())
		}
		return false
	})
	if keys == nil {
		return nil
	}
	slices.SortFunc(keys, m.compare)
	return m.lookupRows(keys)
}

// ShardString hashes a string (FNV-1a).
func ShardString[S ~string](s S) uint32 {
	h := uint32(2166136261)
	for i := 0; i < len(s); i++ {
		h = (h ^ uint32(s[i])) * 16777619
	}
	return h
}
