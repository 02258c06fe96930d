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

// entry is a test Entry whose event has Raft index n.
type entry struct{ n, cost int }

func (e entry) Event() id.Event { return id.Event{Index: id.Index(e.n), Sub: 1} }
func (e entry) Cost() int       { return e.cost }

func serializeEntry(x *wire.Coder, t *entry) {
	n, cost := uint64(t.n), uint64(t.cost)
	wire.Uint(x, &n)
	wire.Uint(x, &cost)
	t.n, t.cost = int(n), int(cost)
}

func appendAndCheck(t *testing.T, s *store[entry], key string, n, cost int, lim Limits) []string {
	t.Helper()
	emptied := s.Append(&turn.Turn{}, key, entry{n, cost}, lim)
	if err := s.Check(id.Index(n)); err != nil {
		t.Fatal(err)
	}
	return emptied
}

func TestAppendEnforcesLimits(t *testing.T) {
	lim := Limits{PerKey: 3, BytesPerKey: 100, All: 5}
	s := newStore(table.OwnerLog, serializeEntry)
	for n := 1; n <= 5; n++ {
		appendAndCheck(t, s, "a", n, 10, lim)
	}
	if got := s.Last("a", 9); fmt.Sprint(got) != "[{3 10} {4 10} {5 10}]" {
		t.Fatalf("of one key %v", got)
	}
	appendAndCheck(t, s, "a", 6, 95, lim)
	if got := s.Last("a", 9); fmt.Sprint(got) != "[{6 95}]" {
		t.Fatalf("by bytes %v", got)
	}
	appendAndCheck(t, s, "a", 7, 500, lim) // the newest entry is always retained
	if got := s.Last("a", 9); fmt.Sprint(got) != "[{7 500}]" {
		t.Fatalf("over the limit alone %v", got)
	}
	for n := 8; n <= 11; n++ {
		appendAndCheck(t, s, fmt.Sprint("k", n), n, 1, lim)
	}
	if emptied := appendAndCheck(t, s, "z", 12, 1, lim); fmt.Sprint(emptied) != "[a]" || s.Len() != 5 {
		t.Fatalf("emptied %v, %d are left", emptied, s.Len())
	}
	if got := s.After("z", id.Event{Index: 12, Sub: 0}); len(got) != 1 {
		t.Fatalf("after the last but one: %v", got)
	}
	s.Drop(&turn.Turn{}, "z")
	if err := s.Check(12); err != nil || s.Len() != 4 {
		t.Fatalf("%d are left: %v", s.Len(), err)
	}
}

// The backing array of the remaining entries must not pin evicted entries in memory.
func TestDroppedEntriesAreFreed(t *testing.T) {
	s := newStore(table.OwnerLog, serializeEntry)
	for n := 1; n <= 1000; n++ {
		appendAndCheck(t, s, "a", n, 1+n%7*50, Limits{PerKey: 40, All: 100})
		if l, _ := s.logs.Get("a"); l.evictedBytes > l.bytes/4 {
			t.Fatalf("after %d entries %d bytes are kept, and %d of dropped ones", n, l.bytes, l.evictedBytes)
		}
	}
}

func TestTotalBytesAreBounded(t *testing.T) {
	s := newStore(table.OwnerLog, serializeEntry)
	lim := Limits{PerKey: 100, All: 1000, AllBytes: 4 * (KeyCost + EntryCost + 100)}
	for n := 1; n <= 100; n++ {
		emptied := appendAndCheck(t, s, fmt.Sprint("k", n), n, 100, lim)
		if n > 4 && fmt.Sprint(emptied) != fmt.Sprintf("[k%d]", n-4) || s.Bytes() > lim.AllBytes {
			t.Fatalf("entry %d emptied %v; %d bytes are kept", n, emptied, s.Bytes())
		}
	}
}

// After a limit is lowered, the log shrinks in several steps. No change evicts more than Limits.Drops entries.
func TestEvictionsPerChangeAreBounded(t *testing.T) {
	s := newStore(table.OwnerLog, serializeEntry)
	for n := 1; n <= 100; n++ {
		appendAndCheck(t, s, fmt.Sprint("k", n%2), n, 10, Limits{PerKey: 100, All: 100})
	}
	low := Limits{PerKey: 5, BytesPerKey: 1000, All: 7, Drops: 20}
	appendAndCheck(t, s, "k1", 101, 10, low)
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

func TestRestoredLogBehavesLikeOriginal(t *testing.T) {
	lim := Limits{PerKey: 4, BytesPerKey: 50, All: 10}
	original, other := newStore(table.OwnerLog, serializeEntry), newStore(table.OwnerLog, serializeEntry)
	for n := 1; n <= 200; n++ {
		key, cost := fmt.Sprint("k", n*7%5), n*11%30
		a, b := appendAndCheck(t, original, key, n, cost, lim), appendAndCheck(t, other, key, n, cost, lim)
		if fmt.Sprint(a) != fmt.Sprint(b) {
			t.Fatalf("step %d emptied %v and %v", n, a, b)
		}
		data := tabletest.Bytes(other.Parts())
		other = newStore(table.OwnerLog, serializeEntry)
		tabletest.Read(t, data, other.Parts())
		if !bytes.Equal(tabletest.Bytes(original.Parts()), data) {
			t.Fatalf("step %d: they differ", n)
		}
	}
}

func TestCheckDetectsCorruption(t *testing.T) {
	for what, corrupt := range map[string]func(*store[entry]){
		"empty":    func(s *store[entry]) { s.logs.Put(keyLog[entry]{key: "b"}) },
		"count":    func(s *store[entry]) { s.total++ },
		"bytes":    func(s *store[entry]) { s.logs.Put(keyLog[entry]{key: "b", bytes: 7, entries: []entry{{2, 1}}}) },
		"order":    func(s *store[entry]) { s.logs.Put(keyLog[entry]{key: "b", bytes: 2, entries: []entry{{2, 1}, {2, 1}}}) },
		"too late": func(s *store[entry]) { s.logs.Put(keyLog[entry]{key: "b", bytes: 1, entries: []entry{{4, 1}}}) },
	} {
		s := newStore(table.OwnerLog, serializeEntry)
		appendAndCheck(t, s, "a", 1, 1, Limits{PerKey: 2, All: 2})
		corrupt(s)
		if s.Check(3) == nil {
			t.Errorf("%s is not found", what)
		}
	}
}
