// Package boundedlog keeps the newest entries of many keys. The number and the bytes of
// each key are bounded, and so are those in all. The oldest entries are dropped first, on
// every replica in the same way. It does not know what the entries mean.
package boundedlog

import (
	"moniker/fsm/id"
	"moniker/fsm/table"
	"moniker/fsm/turn"
	"moniker/fsm/wire"
)

// Bounds of a snapshot section.
const (
	MaxKey  = 256 // bytes
	maxRows = 1 << 22
)

// Memory that is not in the Cost of an entry, in bytes: of each entry, and of each key.
const (
	EntryCost = 300
	KeyCost   = 512
)

// Entry is an entry of a log. It never changes.
type Entry interface {
	Event() id.Event // the event that it belongs to; entries are in this order
	Cost() int       // in bytes
}

// Limits bound a log. The newest entry of a key is kept whatever PerKey and BytesPerKey
// are.
type Limits struct {
	PerKey      int
	BytesPerKey int // zero: no limit
	All         int
	AllBytes    int // of all entries and keys, with EntryCost and KeyCost; zero: no limit
	// Drops is how many entries one change drops at most, so that a lower limit does not hold
	// up the log: later changes and Trim drop the rest. Zero means no limit, and that Replace
	// leaves All alone.
	Drops int
}

// Log holds the entries of all keys. It is not safe for concurrent use. A copy is the same log, and
// the zero value is not usable.
type Log[T Entry] struct{ Methods[T] }

// New returns an empty log that records its changes under section. code writes and reads
// an entry.
func New[T Entry](section table.Section, code func(*wire.Coder, *T)) Log[T] {
	return Log[T]{newStore(section, code)}
}

// Methods are the methods of a Log. They stand behind an interface so that their code is not compiled
// again in every package that imports the state. Package table explains that.
type Methods[T Entry] interface {
	// Append adds an entry and drops the oldest ones over the limits. It returns the other
	// keys that have no entries left.
	Append(tn *turn.Turn, key string, entry T, lim Limits) (emptied []string)

	// Replace replaces the entry of key that has the same event. It reports false if there is
	// none. Readers and clones keep the old entry. The oldest entries over the limits are
	// dropped, and emptied has the keys that have none left.
	Replace(tn *turn.Turn, key string, entry T, lim Limits) (emptied []string, ok bool)

	// Revise passes the entries of key to revise, the newest first, until it has changed most of them.
	// It returns how many it has. A changed entry may not cost more than before.
	Revise(tn *turn.Turn, key string, most int, revise func(*T) bool) (changed int)

	// Remove removes the entries of key for which gone holds, and the key if none is left. gone must not
	// modify an entry.
	Remove(tn *turn.Turn, key string, gone func(*T) bool)

	// KeysWith returns the keys that have an entry for which f holds, in order. f must not modify an entry.
	KeysWith(f func(*T) bool) (keys []string)

	// Over reports whether the log is over its limits for all keys.
	Over(lim Limits) bool

	// Trim drops up to drops of the oldest entries while the log is over its limits for all
	// keys. It returns the keys that have no entries left, and how many more may be dropped.
	Trim(tn *turn.Turn, lim Limits, drops int) (emptied []string, left int)

	// DropThrough drops up to drops of the oldest entries of key, as far as an event. The empty key stands for
	// all keys. The results are those of Trim.
	DropThrough(tn *turn.Turn, key string, through id.Event, drops int) (emptied []string, left int)

	// First returns the event of the oldest entry of key, or of all keys if key is empty.
	First(key string) (at id.Event, some bool)

	// Drop removes a key.
	Drop(tn *turn.Turn, key string)

	// Keys returns the keys that have entries, in order.
	Keys() (all []string)

	// Last returns up to n of the newest entries of key, oldest first. Callers must not modify
	// the slice.
	Last(key string, n int) []T

	// After returns the entries of key after e, oldest first. Callers must not modify the
	// slice.
	After(key string, e id.Event) []T

	// From returns the entries of key from e on, oldest first. Callers must not modify the
	// slice.
	From(key string, e id.Event) []T

	// Full reports whether the limits of a key may have dropped entries, because it has no room for another
	// one of maxCost bytes.
	Full(key string, lim Limits, maxCost int) bool

	// Oldest returns the oldest entry of all keys, and whether their limits may have dropped older ones.
	Oldest(lim Limits, maxCost int) (entry T, full bool)

	// Len returns the number of entries in all.
	Len() int

	// Bytes returns about how much memory all entries and keys take.
	Bytes() int

	// Parts returns the section of the log.
	Parts() []table.Part

	// Check returns an error for the first invariant that is broken, or nil. No entry may be
	// newer than newest.
	Check(newest id.Index) error
}
