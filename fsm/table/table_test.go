package table

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"testing"

	"pgregory.net/rapid"

	"moniker/fsm/wire"
)

type row struct{ k, v int }

func (r row) Key() int { return r.k }

func (r *row) Serialize(x *wire.Coder) {
	k, v := uint64(r.k), uint64(r.v)
	wire.Uint(x, &k)
	wire.Uint(x, &v)
	r.k, r.v = int(k), int(v)
}

func newTable() *shardedMap[int, row] {
	return NewMap[int, row](func(k int) uint32 { return uint32(k) }, cmp.Compare[int], nil).(*shardedMap[int, row])
}

func checkContents(t rapid.TB, tab Map[int, row], want map[int]int) {
	t.Helper()
	if tab.Len() != len(want) {
		t.Fatalf("Len is %d, want %d", tab.Len(), len(want))
	}
	keys := slices.Sorted(maps.Keys(want))
	for i, r := range tab.Sorted() {
		if r.k != keys[i] || r.v != want[r.k] {
			t.Fatalf("row %d is %+v, want %d: %d", i, r, keys[i], want[keys[i]])
		}
		if got, ok := tab.Get(r.k); !ok || got != r || !tab.Has(r.k) {
			t.Fatalf("Get(%d) is %+v, %v", r.k, got, ok)
		}
	}
}

// Tables are cloned and modified at random, alongside model maps. Each table must reflect only its own writes.
func TestClonesAreIndependent(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		first := newTable()
		tabs, want := []*shardedMap[int, row]{first}, []map[int]int{{}}
		for range 60 {
			i := rapid.IntRange(0, len(tabs)-1).Draw(rt, "table")
			k := rapid.IntRange(0, 20).Draw(rt, "key") * 64 // multiples of 64 concentrate the keys in a few shards
			switch rapid.IntRange(0, 3).Draw(rt, "op") {
			case 0:
				if len(tabs) < 6 {
					c := tabs[i].clone()
					tabs, want = append(tabs, c), append(want, maps.Clone(want[i]))
				}
			case 1:
				tabs[i].Delete(k)
				delete(want[i], k)
			default:
				v := rapid.Int().Draw(rt, "value")
				tabs[i].Put(row{k, v})
				want[i][k] = v
			}
			for j := range tabs {
				checkContents(rt, tabs[j], want[j])
			}
		}
	})
}

// Clones are read while the original is modified, so that the race detector finds any shared writes.
func TestCloneIsSafeToReadWhileOriginalIsModified(t *testing.T) {
	tab := newTable()
	want := map[int]int{}
	for k := range 5000 {
		tab.Put(row{k, k})
		want[k] = k
	}
	done := make(chan struct{})
	for range 3 {
		clone := tab.clone()
		was := maps.Clone(want)
		go func() {
			defer func() { done <- struct{}{} }()
			var e wire.Encoder
			rows := clone.Sorted()
			for _, r := range rows {
				r.Serialize(e.Coder())
				if was[r.k] != r.v {
					t.Errorf("%d is %d, was %d", r.k, r.v, was[r.k])
				}
			}
			if len(rows) != len(was) {
				t.Errorf("%d rows, want %d", len(rows), len(was))
			}
		}()
		for k := range 5000 {
			if k%3 == 0 {
				tab.Delete(k)
				delete(want, k)
			} else {
				tab.Put(row{k, -k})
				want[k] = -k
			}
		}
	}
	for range 3 {
		<-done
	}
	checkContents(t, tab, want)
}

func TestRowSearchStopsAtFirstMatch(t *testing.T) {
	tab := newTable()
	for k := range 100 {
		tab.Put(row{k, k})
	}
	calls := 0
	if !tab.Any(func(row) bool { calls++; return true }) || calls != 1 {
		t.Fatalf("%d calls", calls)
	}
	if tab.Any(func(r row) bool { return r.k > 99 }) {
		t.Fatal("found what is not there")
	}
}

func TestJournalEncodesDistinctChangesDifferently(t *testing.T) {
	var seen [][]byte
	for _, record := range []func(*Journal){
		func(*Journal) {},
		func(j *Journal) { (&row{1, 2}).Serialize(j.Put(Nicks)) },
		func(j *Journal) { (&row{2, 1}).Serialize(j.Put(Nicks)) },
		func(j *Journal) { (&row{1, 2}).Serialize(j.Put(Sessions)) },
		func(j *Journal) { j.Delete(Nicks, "1") },
		func(j *Journal) { j.Delete(Nicks, "2") },
		func(j *Journal) { (&row{1, 2}).Serialize(j.Put(Nicks)); j.Delete(Nicks, "1") },
		func(j *Journal) { j.Delete(Nicks, "1"); (&row{1, 2}).Serialize(j.Put(Nicks)) },
	} {
		var j Journal
		(&row{9, 9}).Serialize(j.Put(Meta))
		j.Reset()
		record(&j)
		for _, other := range seen {
			if slices.Equal(other, j.Bytes()) {
				t.Fatalf("%x stands for two things", other)
			}
		}
		seen = append(seen, slices.Clone(j.Bytes()))
	}
}

func TestStringKeysAreShardedByFNV1a(t *testing.T) {
	if ShardString("") != 2166136261 || ShardString("a") != 0xe40c292c {
		t.Fatal("not FNV-1a")
	}
}

// A table caches its sorted keys as long as keys are inserted in ascending order. A table and its clone must not
// overwrite each other's cached keys.
func TestClonesStayIndependentAfterOrderedInserts(t *testing.T) {
	first := newTable()
	want := map[int]int{}
	for k := range 5 {
		first.Put(row{k, k})
		want[k] = k
	}
	second := first.clone()
	other := maps.Clone(want)
	first.Put(row{10, 1})
	second.Put(row{20, 2})
	want[10], other[20] = 1, 2
	if !first.ordered || !second.ordered {
		t.Fatal("what came in order is sorted anew")
	}
	checkContents(t, first, want)
	checkContents(t, second, other)
	var readers sync.WaitGroup // clones are made under a read lock, concurrently with other readers
	for range 4 {
		readers.Go(func() { first.Sorted() })
	}
	first.clone()
	readers.Wait()
	first.Put(row{7, 3})
	second.Delete(0)
	want[7] = 3
	delete(other, 0)
	checkContents(t, first, want)
	checkContents(t, second, other)
}

func TestDamagedRowCountReservesNoMemory(t *testing.T) {
	const count = 100_000
	var e wire.Encoder
	e.Uint(count)
	e.Raw(make([]byte, count)) // the second row repeats the first
	m := NewMap[int, row](func(k int) uint32 { return uint32(k) }, cmp.Compare[int], nil)
	x := wire.NewDecoder(e.Bytes()).Coder()
	RowsPart(Nicks, m, nil).Code(x)
	if reserved := cap(m.sortedKeys()); x.Err() == nil || reserved > reserveFactor {
		t.Errorf("decoding reserved %d keys and returned %v", reserved, x.Err())
	}
}
