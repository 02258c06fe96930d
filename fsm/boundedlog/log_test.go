package boundedlog

import (
	"bytes"
	"fmt"
	"testing"

	"moniker/fsm/id"
	"moniker/fsm/table"
	"moniker/fsm/table/tabletest"
	"moniker/fsm/turn"
	"moniker/fsm/wire"
)

// entry belongs to the log entry of its number.
type entry struct{ n, cost int }

func (t entry) Event() id.Event { return id.Event{Index: id.Index(t.n), Sub: 1} }
func (t entry) Cost() int       { return t.cost }

func code(x *wire.Coder, t *entry) {
	n, cost := uint64(t.n), uint64(t.cost)
	wire.Uint(x, &n)
	wire.Uint(x, &cost)
	t.n, t.cost = int(n), int(cost)
}

func put(t *testing.T, s *store[entry], key string, n, cost int, lim Limits) []string {
	t.Helper()
	gone := s.Append(&turn.Turn{}, key, entry{n, cost}, lim)
	if err := s.Check(id.Index(n)); err != nil {
		t.Fatal(err)
	}
	return gone
}

func TestBounded(t *testing.T) {
	lim := Limits{PerKey: 3, BytesPerKey: 100, All: 5}
	s := newStore(table.OwnerLog, code)
	for n := 1; n <= 5; n++ {
		put(t, s, "a", n, 10, lim)
	}
	if got := s.Last("a", 9); fmt.Sprint(got) != "[{3 10} {4 10} {5 10}]" {
		t.Fatalf("of one key %v", got)
	}
	put(t, s, "a", 6, 95, lim)
	if got := s.Last("a", 9); fmt.Sprint(got) != "[{6 95}]" {
		t.Fatalf("by bytes %v", got)
	}
	put(t, s, "a", 7, 500, lim) // the newest one is always kept
	if got := s.Last("a", 9); fmt.Sprint(got) != "[{7 500}]" {
		t.Fatalf("over the limit alone %v", got)
	}
	for n := 8; n <= 11; n++ {
		put(t, s, fmt.Sprint("k", n), n, 1, lim)
	}
	if gone := put(t, s, "z", 12, 1, lim); fmt.Sprint(gone) != "[a]" || s.Len() != 5 {
		t.Fatalf("emptied %v, %d are left", gone, s.Len())
	}
	if got := s.After("z", id.Event{Index: 12, Sub: 0}); len(got) != 1 {
		t.Fatalf("after the last but one: %v", got)
	}
	s.Drop(&turn.Turn{}, "z")
	if err := s.Check(12); err != nil || s.Len() != 4 {
		t.Fatalf("%d are left: %v", s.Len(), err)
	}
}

// Entries that were dropped must not stay in memory behind those that are left.
func TestDroppedEntriesAreFreed(t *testing.T) {
	s := newStore(table.OwnerLog, code)
	for n := 1; n <= 1000; n++ {
		put(t, s, "a", n, 1+n%7*50, Limits{PerKey: 40, All: 100})
		if l, _ := s.logs.Get("a"); l.cut > l.bytes/4 {
			t.Fatalf("after %d entries %d bytes are kept, and %d of dropped ones", n, l.bytes, l.cut)
		}
	}
}

func TestBytesOfAllKeysAreBounded(t *testing.T) {
	s := newStore(table.OwnerLog, code)
	lim := Limits{PerKey: 100, All: 1000, AllBytes: 4 * (KeyCost + EntryCost + 100)}
	for n := 1; n <= 100; n++ {
		gone := put(t, s, fmt.Sprint("k", n), n, 100, lim)
		if n > 4 && fmt.Sprint(gone) != fmt.Sprintf("[k%d]", n-4) || s.Bytes() > lim.AllBytes {
			t.Fatalf("entry %d emptied %v; %d bytes are kept", n, gone, s.Bytes())
		}
	}
}

// A lower limit is reached in several steps, and never by more entries than Drops.
func TestDropsAreBounded(t *testing.T) {
	s := newStore(table.OwnerLog, code)
	for n := 1; n <= 100; n++ {
		put(t, s, fmt.Sprint("k", n%2), n, 10, Limits{PerKey: 100, All: 100})
	}
	low := Limits{PerKey: 5, BytesPerKey: 1000, All: 7, Drops: 20}
	put(t, s, "k1", 101, 10, low)
	if s.Len() != 81 || !s.Over(low) {
		t.Fatalf("%d are left of 101", s.Len())
	}
	if _, ok := s.Replace(&turn.Turn{}, "k0", entry{100, 11}, low); !ok || s.Len() != 61 {
		t.Fatalf("%d are left after a change", s.Len())
	}
	if _, left := s.Trim(&turn.Turn{}, low, 60); left != 6 || s.Len() != 7 || s.Over(low) {
		t.Fatalf("%d are left in the end, and %d more could be dropped", s.Len(), left)
	}
	if err := s.Check(101); err != nil {
		t.Fatal(err)
	}
}

func TestRestoredLogBehavesTheSame(t *testing.T) {
	lim := Limits{PerKey: 4, BytesPerKey: 50, All: 10}
	kept, other := newStore(table.OwnerLog, code), newStore(table.OwnerLog, code)
	for n := 1; n <= 200; n++ {
		key, cost := fmt.Sprint("k", n*7%5), n*11%30
		a, b := put(t, kept, key, n, cost, lim), put(t, other, key, n, cost, lim)
		if fmt.Sprint(a) != fmt.Sprint(b) {
			t.Fatalf("step %d emptied %v and %v", n, a, b)
		}
		data := tabletest.Bytes(other.Parts())
		other = newStore(table.OwnerLog, code)
		tabletest.Read(t, data, other.Parts())
		if !bytes.Equal(tabletest.Bytes(kept.Parts()), data) {
			t.Fatalf("step %d: they differ", n)
		}
	}
}

func TestCheckFindsFaults(t *testing.T) {
	for what, spoil := range map[string]func(*store[entry]){
		"empty":    func(s *store[entry]) { s.logs.Put(keyLog[entry]{key: "b"}) },
		"count":    func(s *store[entry]) { s.total++ },
		"bytes":    func(s *store[entry]) { s.logs.Put(keyLog[entry]{key: "b", bytes: 7, entries: []entry{{2, 1}}}) },
		"order":    func(s *store[entry]) { s.logs.Put(keyLog[entry]{key: "b", bytes: 2, entries: []entry{{2, 1}, {2, 1}}}) },
		"too late": func(s *store[entry]) { s.logs.Put(keyLog[entry]{key: "b", bytes: 1, entries: []entry{{4, 1}}}) },
	} {
		s := newStore(table.OwnerLog, code)
		put(t, s, "a", 1, 1, Limits{PerKey: 2, All: 2})
		spoil(s)
		if s.Check(3) == nil {
			t.Errorf("%s is not found", what)
		}
	}
}
