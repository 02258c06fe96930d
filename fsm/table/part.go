package table

import (
	"maps"
	"slices"

	"moniker/fsm/wire"
)

const maxRows = 1 << 24

// reserveFactor limits how far the row count of a snapshot is trusted. A map reserves memory for n rows only after it
// has decoded n/reserveFactor of them, so that a damaged count cannot cause a huge allocation.
const reserveFactor = 32

// Part is one section of a snapshot.
type Part struct {
	Section Section
	// Code writes the section, or reads it into an empty table.
	Code func(*wire.Coder)
	// Clone captures the section's current contents and returns a function that encodes them. That function is safe
	// to call while the table is being modified.
	Clone func() func(*wire.Coder)
	Watch func(*int) // enables counting of scanned rows (see Map.Watch); nil if the section has no rows
}

// RowsPart returns the snapshot section that holds the rows of t in key order. If add is not nil, it is called for
// each decoded row.
func RowsPart[K comparable, R Row[K], P interface {
	*R
	wire.Serializable
}](s Section, t Map[K, R], add func(R)) Part {
	row := func(x *wire.Coder, r *R) { P(r).Serialize(x) }
	return Part{
		Section: s,
		Code:    func(x *wire.Coder) { t.Serialize(x, maxRows, row, add) },
		Clone:   func() func(*wire.Coder) { return t.Image(row) },
		Watch:   t.Watch,
	}
}

// ColumnPart returns a snapshot section that holds one field of each row of t, in key order. It is used for fields
// added by a later feature level, so that the encoding of the original section does not change. If add is not nil, it
// is called for each row after its field is decoded.
func ColumnPart[K comparable, R Row[K]](s Section, t Map[K, R], field func(*R, *wire.Coder), add func(R)) Part {
	row := func(x *wire.Coder, r *R) { field(r, x) }
	return Part{
		Section: s,
		Code: func(x *wire.Coder) {
			if !x.Reading() {
				t.encodeRows(x, row)
				return
			}
			if x.Count(0, maxRows) != t.Len() {
				x.Fail(wire.ErrCanonical)
			}
			for _, k := range t.sortedKeys() {
				r, _ := t.Get(k)
				field(&r, x)
				if x.Err() != nil {
					return
				}
				t.Put(r)
				if add != nil {
					add(r)
				}
			}
		},
		Clone: func() func(*wire.Coder) { return t.Image(row) },
	}
}

func (m *shardedMap[K, R]) Serialize(x *wire.Coder, limit int, row func(*wire.Coder, *R), add func(R)) {
	if !x.Reading() {
		m.encodeRows(x, row)
		return
	}
	var last K
	r := new(R)
	n := x.Count(0, limit)
	for i := range n {
		*r = *new(R)
		row(x, r)
		if x.Err() != nil {
			return
		}
		k := (*r).Key()
		if i > 0 && m.compare(last, k) >= 0 {
			x.Fail(wire.ErrCanonical)
			return
		}
		last = k
		if i == n/reserveFactor {
			m.reserve(n)
		}
		m.Put(*r)
		if add != nil {
			add(*r)
		}
	}
	if m.Len() != n { // the snapshot lacks a built-in row, such as the lobby
		x.Fail(wire.ErrCanonical)
	}
}

// reserve makes room for a total of n rows, of which the map already has n/reserveFactor. It underestimates the size
// of each shard by an eighth, because a Go map grows when needed but never shrinks.
func (m *shardedMap[K, R]) reserve(n int) {
	if m.ordered {
		m.order = slices.Grow(m.order, max(0, n-m.n))
	}
	for i, p := range m.parts {
		if size := min(n/Shards, len(p.rows)*reserveFactor) * 7 / 8; size > len(p.rows) {
			rows := make(map[K]R, size)
			maps.Copy(rows, p.rows)
			m.parts[i] = mapShard[K, R]{rows: rows}
		}
	}
}

func (m *shardedMap[K, R]) Image(row func(*wire.Coder, *R)) func(*wire.Coder) {
	clone := m.clone()
	return func(x *wire.Coder) { clone.encodeRows(x, row) }
}

func (m *shardedMap[K, R]) encodeRows(x *wire.Coder, row func(*wire.Coder, *R)) {
	m.recordScannedRows(m.n)
	x.Count(m.n, 0)
	r := new(R)
	if x.Measuring() { // skip sorting, which is the slowest step and does not affect the size
		for i := range m.parts {
			for _, *r = range m.parts[i].rows {
				row(x, r)
				x.Pass()
			}
		}
		return
	}
	for _, k := range m.sortedKeys() {
		*r, _ = m.Get(k)
		row(x, r)
		x.Pass()
		if x.Err() != nil {
			return
		}
	}
}
