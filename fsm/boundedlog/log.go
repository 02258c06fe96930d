// Package boundedlog keeps the newest entries of many keys. The number and the bytes of
// each key are bounded, and so are those in all. The oldest entries are dropped first, on
// every replica in the same way. It does not know what the entries mean.
package boundedlog

import (
	"cmp"
	"fmt"
	"slices"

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

// Log holds the entries of all keys. It is not safe for concurrent use.
type Log[T Entry] struct {
	section table.Section
	code    func(*wire.Coder, *T)
	logs    table.Table[string, keyLog[T]]
	total   int
	bytes   int
	oldest  table.Queue[string, id.Event] // all keys by their oldest entry
}

// keyLog holds the entries of one key. The slice is only appended to, cut at the front or
// copied, because images share it.
type keyLog[T Entry] struct {
	key     string
	bytes   int
	cut     int // bytes of entries that were cut off and are still in memory
	entries []T
}

// Key implements table.Row.
func (l keyLog[T]) Key() string { return l.key }

// New returns an empty log that records its changes under section. code writes and reads
// an entry.
func New[T Entry](section table.Section, code func(*wire.Coder, *T)) Log[T] {
	return Log[T]{
		section: section, code: code,
		logs:   table.ByText[string, keyLog[T]](),
		oldest: table.NewQueue(id.Event.Compare, cmp.Compare[string]),
	}
}

// Append adds an entry and drops the oldest ones over the limits. It returns the other
// keys that have no entries left.
func (s *Log[T]) Append(tn *turn.Turn, key string, entry T, lim Limits) (emptied []string) {
	l, _ := s.logs.Get(key)
	l.key = key
	l.entries = append(l.entries, entry)
	l.bytes += entry.Cost()
	s.bytes += entry.Cost()
	s.total++
	s.code(tn.Journal.Put(s.section), &entry)
	drops := s.shrink(tn, l, lim)
	emptied, _ = s.Trim(tn, lim, drops)
	return emptied
}

// Replace replaces the entry of key that has the same event. It reports false if there is
// none. Readers and clones keep the old entry. The oldest entries over the limits are
// dropped, and emptied has the keys that have none left.
func (s *Log[T]) Replace(tn *turn.Turn, key string, entry T, lim Limits) (emptied []string, ok bool) {
	l, _ := s.logs.Get(key)
	i := place(l.entries, entry.Event())
	if i == len(l.entries) || l.entries[i].Event() != entry.Event() {
		return nil, false
	}
	grown := entry.Cost() - l.entries[i].Cost()
	l.bytes += grown
	s.bytes += grown
	l.entries, l.cut = slices.Clone(l.entries), 0
	l.entries[i] = entry
	s.code(tn.Journal.Put(s.section), &entry)
	perKey := lim
	perKey.PerKey = len(l.entries)
	if drops := s.shrink(tn, l, perKey); lim.Drops > 0 {
		emptied, _ = s.Trim(tn, lim, drops)
	}
	return emptied, true
}

// Revise passes the entries of key to revise, the newest first, until it has changed most of them.
// It returns how many it has. A changed entry may not cost more than before.
func (s *Log[T]) Revise(tn *turn.Turn, key string, most int, revise func(*T) bool) (changed int) {
	l, _ := s.logs.Get(key)
	entries := slices.Clone(l.entries)
	for i := len(entries) - 1; i >= 0 && changed < most; i-- {
		before := entries[i].Cost()
		if !revise(&entries[i]) {
			continue
		}
		changed++
		saved := before - entries[i].Cost()
		l.bytes -= saved
		s.bytes -= saved
		s.code(tn.Journal.Put(s.section), &entries[i])
	}
	if changed > 0 {
		l.entries, l.cut = entries, 0
		s.put(l)
	}
	return changed
}

// Remove removes the entries of key for which gone holds, and the key if none is left. gone must not
// modify an entry.
func (s *Log[T]) Remove(tn *turn.Turn, key string, gone func(*T) bool) {
	l, _ := s.logs.Get(key)
	kept := keyLog[T]{key: key, entries: make([]T, 0, len(l.entries))}
	for i := range l.entries {
		if e := &l.entries[i]; !gone(e) {
			kept.entries, kept.bytes = append(kept.entries, *e), kept.bytes+(*e).Cost()
		}
	}
	if len(kept.entries) == 0 {
		s.Drop(tn, key)
		return
	}
	s.total -= len(l.entries) - len(kept.entries)
	s.bytes -= l.bytes - kept.bytes
	s.put(kept)
	for range len(l.entries) - len(kept.entries) {
		tn.Journal.Delete(s.section, key)
	}
}

// KeysWith returns the keys that have an entry for which f holds, in order. f must not modify an entry.
func (s *Log[T]) KeysWith(f func(*T) bool) (keys []string) {
	for _, l := range s.logs.Where(func(l keyLog[T]) bool {
		for i := range l.entries {
			if f(&l.entries[i]) {
				return true
			}
		}
		return false
	}) {
		keys = append(keys, l.key)
	}
	return keys
}

// shrink stores the log of a key without the oldest entries over its limits. It returns how
// many more entries may be dropped.
func (s *Log[T]) shrink(tn *turn.Turn, l keyLog[T], lim Limits) (drops int) {
	drops = cmp.Or(lim.Drops, s.total)
	for ; drops > 0 && len(l.entries) > 1 && (len(l.entries) > lim.PerKey || lim.BytesPerKey > 0 && l.bytes > lim.BytesPerKey); drops-- {
		l = s.forget(tn, l)
	}
	s.put(l)
	return drops
}

// Over reports whether the log is over its limits for all keys.
func (s *Log[T]) Over(lim Limits) bool {
	return s.total > lim.All || lim.AllBytes > 0 && s.Bytes() > lim.AllBytes
}

// Trim drops up to drops of the oldest entries while the log is over its limits for all
// keys. It returns the keys that have no entries left, and how many more may be dropped.
func (s *Log[T]) Trim(tn *turn.Turn, lim Limits, drops int) (emptied []string, left int) {
	for ; drops > 0 && s.Over(lim); drops-- {
		if key, _, _ := s.oldest.First(); s.dropFirst(tn, key) {
			emptied = append(emptied, key)
		}
	}
	return emptied, drops
}

// DropThrough drops up to drops of the oldest entries of key, as far as an event. The empty key stands for
// all keys. The results are those of Trim.
func (s *Log[T]) DropThrough(tn *turn.Turn, key string, through id.Event, drops int) (emptied []string, left int) {
	for ; drops > 0; drops-- {
		if first, some := s.First(key); !some || first.After(through) {
			break
		}
		oldest, _, _ := s.oldest.First()
		if from := cmp.Or(key, oldest); s.dropFirst(tn, from) {
			emptied = append(emptied, from)
		}
	}
	return emptied, drops
}

// First returns the event of the oldest entry of key, or of all keys if key is empty.
func (s *Log[T]) First(key string) (at id.Event, some bool) {
	if key == "" {
		_, at, some = s.oldest.First()
	} else if l, has := s.logs.Get(key); has {
		at, some = l.entries[0].Event(), true
	}
	return at, some
}

// dropFirst drops the oldest entry of key, and reports whether that was its last one.
func (s *Log[T]) dropFirst(tn *turn.Turn, key string) (emptied bool) {
	l, _ := s.logs.Get(key)
	if l = s.forget(tn, l); len(l.entries) > 0 {
		s.put(l)
		return false
	}
	s.logs.Delete(key)
	s.oldest.Delete(key)
	return true
}

// put stores the log of a key, which has entries. Entries that were cut off are freed when
// they take more than a quarter of what is left.
func (s *Log[T]) put(l keyLog[T]) {
	if l.cut > l.bytes/4 {
		n := len(l.entries)
		l.entries, l.cut = append(make([]T, 0, n+n/4+1), l.entries...), 0 // with room until the next time
	}
	s.logs.Put(l)
	s.oldest.Set(l.key, l.entries[0].Event())
}

func (s *Log[T]) forget(tn *turn.Turn, l keyLog[T]) keyLog[T] {
	tn.Journal.Delete(s.section, l.key)
	cost := l.entries[0].Cost()
	l.bytes -= cost
	l.cut += cost
	l.entries = l.entries[1:]
	s.bytes -= cost
	s.total--
	return l
}

// Drop removes a key.
func (s *Log[T]) Drop(tn *turn.Turn, key string) {
	if l, ok := s.logs.Get(key); ok {
		s.total -= len(l.entries)
		s.bytes -= l.bytes
		s.logs.Delete(key)
		s.oldest.Delete(key)
		tn.Journal.Delete(s.section, key)
	}
}

// Keys returns the keys that have entries, in order.
func (s *Log[T]) Keys() (all []string) {
	for _, l := range s.logs.Sorted() {
		all = append(all, l.key)
	}
	return all
}

// Last returns up to n of the newest entries of key, oldest first. Callers must not modify
// the slice.
func (s *Log[T]) Last(key string, n int) []T {
	l, _ := s.logs.Get(key)
	return l.entries[max(0, len(l.entries)-n):]
}

// After returns the entries of key after e, oldest first. Callers must not modify the
// slice.
func (s *Log[T]) After(key string, e id.Event) []T {
	l, _ := s.logs.Get(key)
	i := place(l.entries, e)
	if i < len(l.entries) && l.entries[i].Event() == e {
		i++
	}
	return l.entries[i:]
}

// From returns the entries of key from e on, oldest first. Callers must not modify the
// slice.
func (s *Log[T]) From(key string, e id.Event) []T {
	l, _ := s.logs.Get(key)
	return l.entries[place(l.entries, e):]
}

// Full reports whether the limits of a key may have dropped entries, because it has no room for another
// one of maxCost bytes.
func (s *Log[T]) Full(key string, lim Limits, maxCost int) bool {
	l, _ := s.logs.Get(key)
	return len(l.entries) >= lim.PerKey || lim.BytesPerKey > 0 && l.bytes+maxCost > lim.BytesPerKey
}

// Oldest returns the oldest entry of all keys, and whether their limits may have dropped older ones.
func (s *Log[T]) Oldest(lim Limits, maxCost int) (entry T, full bool) {
	key, _, some := s.oldest.First()
	if !some {
		return entry, false
	}
	l, _ := s.logs.Get(key)
	return l.entries[0], s.total >= lim.All || lim.AllBytes > 0 && s.Bytes()+maxCost+EntryCost+KeyCost > lim.AllBytes
}

// place returns the index of the entry with event e, or where it would be.
func place[T Entry](entries []T, e id.Event) int {
	i, _ := slices.BinarySearchFunc(entries, e, func(t T, e id.Event) int { return t.Event().Compare(e) })
	return i
}

// Len returns the number of entries in all.
func (s *Log[T]) Len() int { return s.total }

// Bytes returns about how much memory all entries and keys take.
func (s *Log[T]) Bytes() int { return s.bytes + EntryCost*s.total + KeyCost*s.logs.Len() }

// Parts returns the section of the log.
func (s *Log[T]) Parts() []table.Part {
	return []table.Part{{
		Section: s.section,
		Code:    func(x *wire.Coder) { s.codeLogs(x, &s.logs) },
		Clone: func() func(*wire.Coder) {
			logs := s.logs.Clone()
			return func(x *wire.Coder) { s.codeLogs(x, &logs) }
		},
		Watch: s.logs.Watch,
	}}
}

// codeLogs codes every key with its entries.
func (s *Log[T]) codeLogs(x *wire.Coder, logs *table.Table[string, keyLog[T]]) {
	logs.Code(x, maxRows, func(x *wire.Coder, l *keyLog[T]) {
		wire.String(x, &l.key, MaxKey)
		wire.List(x, &l.entries, maxRows, s.code)
		if x.Reading() {
			for _, t := range l.entries {
				l.bytes += t.Cost()
			}
			s.total += len(l.entries)
			s.bytes += l.bytes
			if len(l.entries) > 0 { // else Check finds it
				s.oldest.Set(l.key, l.entries[0].Event())
			}
		}
	}, nil)
}

// Check returns an error for the first invariant that is broken, or nil. No entry may be
// newer than newest.
func (s *Log[T]) Check(newest id.Index) error {
	total, all := 0, 0
	for _, l := range s.logs.Sorted() {
		if len(l.entries) == 0 {
			return fmt.Errorf("log %d: %q is kept and empty", s.section, l.key)
		}
		bytes := 0
		for i, t := range l.entries {
			bytes += t.Cost()
			if t.Event().Index > newest || i > 0 && !t.Event().After(l.entries[i-1].Event()) {
				return fmt.Errorf("log %d: %q has %v out of its place; the newest entry is %d", s.section, l.key, t.Event(), newest)
			}
		}
		if bytes != l.bytes {
			return fmt.Errorf("log %d: %q counts %d bytes, has %d", s.section, l.key, l.bytes, bytes)
		}
		total += len(l.entries)
		all += bytes
	}
	if total != s.total || all != s.bytes || s.oldest.Len() != s.logs.Len() {
		return fmt.Errorf("log %d: counts %d entries of %d bytes, and has %d of %d", s.section, s.total, s.bytes, total, all)
	}
	return nil
}
