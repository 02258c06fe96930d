package table

import (
	"cmp"
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

func TestQueueMatchesSortedModel(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		q, want := NewQueue(cmp.Compare[int], cmp.Compare[string]), map[string]int{}
		for range 200 {
			k := rapid.StringMatching("[a-f]").Draw(rt, "key")
			if rapid.IntRange(0, 2).Draw(rt, "delete") == 0 {
				q.Delete(k)
				delete(want, k)
			} else {
				v := rapid.IntRange(0, 3).Draw(rt, "value")
				q.Set(k, v)
				want[k] = v
			}
			keys := slices.Sorted(maps.Keys(want))
			if got := maps.Collect(q.All()); q.Len() != len(want) || !maps.Equal(got, want) {
				rt.Fatalf("it has %v, want %v", got, want)
			}
			slices.SortStableFunc(keys, func(a, b string) int { return cmp.Compare(want[a], want[b]) })
			first, v, ok := q.First()
			if ok != (len(want) > 0) || ok && (first != keys[0] || v != want[first] || !q.Has(first)) {
				rt.Fatalf("the first is %s of %d, want the order %v", first, v, keys)
			}
		}
	})
}
