package table

import "moniker/fsm/wire"

// Table maps keys to rows. Copies of a Table share the same data, and the zero value is not usable.
//
// Deprecated: Use Map. A field of this type slows the build of every package that can reach it.
type Table[K comparable, R Row[K]] struct{ Methods[K, R] }

// Methods are the methods of a Table.
//
// Deprecated: Use Map.
type Methods[K comparable, R Row[K]] interface {
	Map[K, R]
	// Counted sets the cost function of an empty table, and returns the table.
	Counted(cost func(R) int) Table[K, R]
	// Clone returns a table with the same rows. Later writes to one do not affect the other.
	Clone() Table[K, R]
}

// tableMethods implements Methods.
type tableMethods[K comparable, R Row[K]] struct{ *shardedMap[K, R] }

func (t tableMethods[K, R]) Counted(cost func(R) int) Table[K, R] {
	t.cost = cost
	return Table[K, R]{t}
}

func (t tableMethods[K, R]) Clone() Table[K, R] {
	return Table[K, R]{tableMethods[K, R]{t.clone()}}
}

// New returns an empty table. The shard function hashes a key to select its shard, and compare orders the keys.
//
// Deprecated: Use NewMap.
func New[K comparable, R Row[K]](shard func(K) uint32, compare func(a, b K) int) Table[K, R] {
	rows := NewMap[K, R](shard, compare, nil).(*shardedMap[K, R])
	return Table[K, R]{tableMethods[K, R]{rows}}
}

// ByText returns an empty table with string keys in byte order.
//
// Deprecated: Use NewTextMap.
func ByText[K ~string, R Row[K]]() Table[K, R] {
	return New[K, R](ShardString[K], compareText[K])
}

// Rows returns the snapshot section that holds the rows of t.
//
// Deprecated: Use RowsPart.
func Rows[K comparable, R Row[K], P interface {
	*R
	wire.Coded
}](s Section, t *Table[K, R], add func(R)) Part {
	return RowsPart[K, R, P](s, t, add)
}

// Column returns the snapshot section that holds one field of the rows of t.
//
// Deprecated: Use ColumnPart.
func Column[K comparable, R Row[K]](s Section, t *Table[K, R], field func(*R, *wire.Coder), add func(R)) Part {
	return ColumnPart[K, R](s, t, field, add)
}
