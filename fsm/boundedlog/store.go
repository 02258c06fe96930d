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

// store is the only implementation of Methods.
type store[T Entry] struct {
	section table.Section
	code    func(*wire.Coder, *T)
	logs    table.Map[string, keyLog[T]]
	total   int
	bytes   int
	oldest  table.Queue[string, id.Event] // all keys, ordered by their oldest entry
}

// keyLog holds the entries of one key. Snapshot images share the slice, so it may only be appended to, resliced at
// the front, or copied.
type keyLog[T Entry] struct {
	key          string
	bytes        int
	evictedBytes int // size of the evicted entries that the backing array still holds
	entries      []T
}

// Key implements table.Row.
func (l keyLog[T]) Key() string { return l.key }

func newStore[T Entry](section table.Section, code func(*wire.Coder, *T)) *store[T] {
	return &store[T]{
		section: section, code: code,
		logs:   table.NewTextMap[string, keyLog[T]](nil),
		oldest: table.NewQueue(id.Event.Compare, cmp.Compare[string]),
	}
}

func (s *store[T]) Append(tn *turn.Turn, key string, entry T, lim Limits) (emptied []string) {
	l, _ := s.logs.Get(key)
	l.key = key
	l.entries = append(l.entries, entry)
	l.bytes += entry.Cost()
	s.bytes += entry.Cost()
	s.total++
	s.code(tn.Journal.Put(s.section), &entry)
	drops := s.enforceKeyLimits(tn, l, lim)
	emptied, _ = s.Trim(tn, lim, drops)
	return emptied
}

func (s *store[T]) Replace(tn *turn.Turn, key string, entry T, lim Limits) (emptied []string, ok bool) {
	l, _ := s.logs.Get(key)
	i := searchByEvent(l.entries, entry.Event())
	if i == len(l.entries) || l.entries[i].Event() != entry.Event() {
		return nil, false
	}
	grown := entry.Cost() - l.entries[i].Cost()
	l.bytes += grown
	s.bytes += grown
	l.entries, l.evictedBytes = slices.Clone(l.entries), 0
	l.entries[i] = entry
	s.code(tn.Journal.Put(s.section), &entry)
	perKey := lim
	perKey.PerKey = len(l.entries)
	if drops := s.enforceKeyLimits(tn, l, perKey); lim.Drops > 0 {
		emptied, _ = s.Trim(tn, lim, drops)
	}
	return emptied, true
}

func (s *store[T]) Revise(tn *turn.Turn, key string, limit int, revise func(*T) bool) (changed int) {
	l, _ := s.logs.Get(key)
	entries := slices.Clone(l.entries)
	for i := len(entries) - 1; i >= 0 && changed < limit; i-- {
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
		l.entries, l.evictedBytes = entries, 0
		s.put(l)
	}
	return changed
}

func (s *store[T]) Remove(tn *turn.Turn, key string, shouldRemove func(*T) bool) {
	l, _ := s.logs.Get(key)
	kept := keyLog[T]{key: key, entries: make([]T, 0, len(l.entries))}
	for i := range l.entries {
		if e := &l.entries[i]; !shouldRemove(e) {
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

func (s *store[T]) KeysWith(f func(*T) bool) (keys []string) {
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

// enforceKeyLimits evicts the oldest entries of l that exceed the per-key limits, and stores the result. It returns
// how many more entries may be evicted.
func (s *store[T]) enforceKeyLimits(tn *turn.Turn, l keyLog[T], lim Limits) (drops int) {
	drops = cmp.Or(lim.Drops, s.total)
	for ; drops > 0 && len(l.entries) > 1 && (len(l.entries) > lim.PerKey || (lim.BytesPerKey > 0 && l.bytes > lim.BytesPerKey)); drops-- {
		l = s.withoutOldestEntry(tn, l)
	}
	s.put(l)
	return drops
}

func (s *store[T]) Over(lim Limits) bool {
	return s.total > lim.All || (lim.AllBytes > 0 && s.Bytes() > lim.AllBytes)
}

func (s *store[T]) Trim(tn *turn.Turn, lim Limits, drops int) (emptied []string, left int) {
	for ; drops > 0 && s.Over(lim); drops-- {
		if key, _, _ := s.oldest.First(); s.evictOldestEntry(tn, key) {
			emptied = append(emptied, key)
		}
	}
	return emptied, drops
}

func (s *store[T]) DropThrough(tn *turn.Turn, key string, through id.Event, drops int) (emptied []string, left int) {
	for ; drops > 0; drops-- {
		if first, ok := s.First(key); !ok || first.After(through) {
			break
		}
		oldest, _, _ := s.oldest.First()
		if from := cmp.Or(key, oldest); s.evictOldestEntry(tn, from) {
			emptied = append(emptied, from)
		}
	}
	return emptied, drops
}

func (s *store[T]) First(key string) (at id.Event, ok bool) {
	if key == "" {
		_, at, ok = s.oldest.First()
	} else if l, has := s.logs.Get(key); has {
		at, ok = l.entries[0].Event(), true
	}
	return at, ok
}

// evictOldestEntry evicts the key's oldest entry and reports whether the key became empty.
func (s *store[T]) evictOldestEntry(tn *turn.Turn, key string) (emptied bool) {
	l, _ := s.logs.Get(key)
	l = s.withoutOldestEntry(tn, l)
	if len(l.entries) > 0 {
		s.put(l)
		return false
	}
	s.logs.Delete(key)
	s.oldest.Delete(key)
	return true
}

// put stores a key's log, which must not be empty. Evicted entries remain in the slice's backing array. Once their
// size exceeds a quarter of the size of the live entries, put copies the slice to free their memory.
func (s *store[T]) put(l keyLog[T]) {
	if l.evictedBytes > l.bytes/4 {
		n := len(l.entries)
		l.entries, l.evictedBytes = append(make([]T, 0, n+n/4+1), l.entries...), 0 // leave spare capacity to last until the next copy
	}
	s.logs.Put(l)
	s.oldest.Set(l.key, l.entries[0].Event())
}

func (s *store[T]) withoutOldestEntry(tn *turn.Turn, l keyLog[T]) keyLog[T] {
	tn.Journal.Delete(s.section, l.key)
	cost := l.entries[0].Cost()
	l.bytes -= cost
	l.evictedBytes += cost
	l.entries = l.entries[1:]
	s.bytes -= cost
	s.total--
	return l
}

func (s *store[T]) Drop(tn *turn.Turn, key string) {
	if l, ok := s.logs.Get(key); ok {
		s.total -= len(l.entries)
		s.bytes -= l.bytes
		s.logs.Delete(key)
		s.oldest.Delete(key)
		tn.Journal.Delete(s.section, key)
	}
}

func (s *store[T]) Keys() (all []string) {
	for _, l := range s.logs.Sorted() {
		all = append(all, l.key)
	}
	return all
}

func (s *store[T]) Last(key string, n int) []T {
	l, _ := s.logs.Get(key)
	return l.entries[max(0, len(l.entries)-n):]
}

func (s *store[T]) After(key string, e id.Event) []T {
	l, _ := s.logs.Get(key)
	i := searchByEvent(l.entries, e)
	if i < len(l.entries) && l.entries[i].Event() == e {
		i++
	}
	return l.entries[i:]
}

func (s *store[T]) From(key string, e id.Event) []T {
	l, _ := s.logs.Get(key)
	return l.entries[searchByEvent(l.entries, e):]
}

func (s *store[T]) Full(key string, lim Limits, maxCost int) bool {
	l, _ := s.logs.Get(key)
	return len(l.entries) >= lim.PerKey || (lim.BytesPerKey > 0 && l.bytes+maxCost > lim.BytesPerKey)
}

func (s *store[T]) Oldest(lim Limits, maxCost int) (entry T, full bool) {
	key, _, ok := s.oldest.First()
	if !ok {
		return entry, false
	}
	l, _ := s.logs.Get(key)
	return l.entries[0], s.total >= lim.All || (lim.AllBytes > 0 && s.Bytes()+maxCost+EntryCost+KeyCost > lim.AllBytes)
}

// searchByEvent returns the index of the entry with event e, or the index at which it would be inserted.
func searchByEvent[T Entry](entries []T, e id.Event) int {
	i, _ := slices.BinarySearchFunc(entries, e, func(t T, e id.Event) int { return t.Event().Compare(e) })
	return i
}

func (s *store[T]) Len() int { return s.total }

func (s *store[T]) Bytes() int { return s.bytes + EntryCost*s.total + KeyCost*s.logs.Len() }

func (s *store[T]) Parts() []table.Part {
	return []table.Part{{
		Section: s.section,
		Code:    func(x *wire.Coder) { s.logs.Serialize(x, maxRows, s.serializeKeyLog, nil) },
		Clone:   func() func(*wire.Coder) { return s.logs.Image(s.serializeKeyLog) },
		Watch:   s.logs.Watch,
	}}
}

// serializeKeyLog encodes or decodes a key and its entries.
func (s *store[T]) serializeKeyLog(x *wire.Coder, l *keyLog[T]) {
	wire.String(x, &l.key, MaxKey)
	wire.List(x, &l.entries, maxRows, s.code)
	if x.Reading() {
		for _, t := range l.entries {
			l.bytes += t.Cost()
		}
		s.total += len(l.entries)
		s.bytes += l.bytes
		if len(l.entries) > 0 { // a key without entries is invalid, which the Check method reports later
			s.oldest.Set(l.key, l.entries[0].Event())
		}
	}
}

func (s *store[T]) Check(newest id.Index) error {
	total, all := 0, 0
	for _, l := range s.logs.Sorted() {
		if len(l.entries) == 0 {
			return fmt.Errorf("log %d: %q is kept and empty", s.section, l.key)
		}
		bytes := 0
		for i, t := range l.entries {
			bytes += t.Cost()
			if t.Event().Index > newest || (i > 0 && !t.Event().After(l.entries[i-1].Event())) {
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
