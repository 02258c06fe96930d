// Package boundedlog retains the newest entries for each of many keys. The entry count and the size in bytes are
// limited both per key and in total. The oldest entries are evicted first, identically on every replica. The package
// does not interpret the entries.
package boundedlog

import (
	"moniker/fsm/id"
	"moniker/fsm/table"
	"moniker/fsm/turn"
	"moniker/fsm/wire"
)

// Bounds of a snapshot section.
const (
	MaxKey  = 256 // the maximum length of a key, in bytes
	maxRows = 1 << 22
)

// Memory overhead per entry and per key, in bytes. An entry's Cost does not include it.
const (
	EntryCost = 300
	KeyCost   = 512
)

// Entry is an entry of a log. It never changes.
type Entry interface {
	Event() id.Event // the event that created the entry; entries are sorted by it
	Cost() int       // the size of the entry, in bytes
}

// Limits bounds the size of a log. PerKey and BytesPerKey never evict the newest entry of a key.
type Limits struct {
	PerKey      int
	BytesPerKey int // zero means no limit
	All         int
	AllBytes    int // total size, including EntryCost and KeyCost; zero means no limit
	// Drops is the maximum number of entries that one Append or Replace evicts, so that lowering a limit does not
	// stall the state machine. Later calls, and Trim, evict the remaining excess. If Drops is zero, evictions are
	// unlimited and Replace does not enforce All and AllBytes.
	Drops int
}

// Log holds the entries of all keys. It is not safe for concurrent use. Copies of a Log share the same data, and the
// zero value is not usable.
type Log[T Entry] struct{ Methods[T] }

// New returns an empty log that journals its changes under the given section. The code function encodes or decodes an
// entry.
func New[T Entry](section table.Section, code func(*wire.Coder, *T)) Log[T] {
	return Log[T]{newStore(section, code)}
}

// Methods is the method set of a Log. It is an interface so that the generic code is not compiled again in every
// package that imports the state. See package table for details.
type Methods[T Entry] interface {
	// Append adds an entry under key, and evicts the oldest entries that exceed the limits. It returns the keys that
	// the eviction left empty.
	Append(tn *turn.Turn, key string, entry T, lim Limits) (emptied []string)

	// Replace overwrites the entry under key that has the same event ID as the given entry. It returns false if there
	// is no such entry. Existing readers and clones still see the old entry. Replace then evicts the oldest entries
	// that exceed the limits, and returns the keys that became empty.
	Replace(tn *turn.Turn, key string, entry T, lim Limits) (emptied []string, ok bool)

	// Revise calls revise on the key's entries, newest first, and stops once limit entries have changed. It returns
	// the number of changed entries. A change must not increase an entry's cost.
	Revise(tn *turn.Turn, key string, limit int, revise func(*T) bool) (changed int)

	// Remove removes the key's entries for which shouldRemove returns true, and removes the key if it becomes empty.
	// shouldRemove must not modify an entry.
	Remove(tn *turn.Turn, key string, shouldRemove func(*T) bool)

	// KeysWith returns the sorted keys that have an entry for which f returns true. f must not modify an entry.
	KeysWith(f func(*T) bool) (keys []string)

	// Over reports whether the log exceeds its limit on the total entry count or the total size.
	Over(lim Limits) bool

	// Trim evicts the oldest entries, at most maxDrops of them, while the log exceeds its total limits. It returns
	// the keys that became empty and the unused part of maxDrops.
	Trim(tn *turn.Turn, lim Limits, maxDrops int) (emptied []string, left int)

	// DropThrough evicts the key's oldest entries up to and including the given event, at most maxDrops of them. An
	// empty key means all keys. It returns the keys that became empty and the unused part of maxDrops.
	DropThrough(tn *turn.Turn, key string, through id.Event, maxDrops int) (emptied []string, left int)

	// First returns the event of the oldest entry of key, or of all keys if key is empty.
	First(key string) (at id.Event, ok bool)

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

	// From returns the key's entries at or after e, oldest first. Callers must not modify the slice.
	From(key string, e id.Event) []T

	// Full reports whether adding an entry of maxCost bytes under key would exceed the per-key limits. If the key is
	// full, some of its entries may already have been evicted.
	Full(key string, lim Limits, maxCost int) bool

	// Oldest returns the oldest entry across all keys, and reports whether the total limits may have evicted older
	// entries.
	Oldest(lim Limits, maxCost int) (entry T, full bool)

	// Len returns the total number of entries.
	Len() int

	// Bytes returns the approximate memory use of all entries and keys.
	Bytes() int

	// Parts returns the log's snapshot section.
	Parts() []table.Part

	// Check returns an error for the first violated invariant, or nil. No entry may be newer than the given Raft
	// index.
	Check(newest id.Index) error
}
