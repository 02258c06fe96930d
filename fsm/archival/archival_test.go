package archival

import (
	"testing"

	"pgregory.net/rapid"

	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/room"
)

func rangesToBitset(rs Ranges) (set uint64) {
	for _, r := range rs {
		for i := r.After + 1; i <= r.Through; i++ {
			set |= 1 << i
		}
	}
	return set
}

func TestRangesOperationsMatchBitset(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		draw := func() (rs Ranges, set uint64) {
			for range rapid.IntRange(0, 6).Draw(t, "ranges") {
				r := Range{id.Index(rapid.IntRange(0, 40).Draw(t, "after")), id.Index(rapid.IntRange(0, 40).Draw(t, "through"))}
				rs, set = rs.With(r), set|rangesToBitset(Ranges{r})
			}
			return rs, set
		}
		a, inA := draw()
		b, inB := draw()
		if rangesToBitset(a) != inA || rangesToBitset(a.Without(b...)) != inA&^inB || rangesToBitset(a.Within(b)) != inA&inB {
			t.Fatalf("%v and %v: without %v, within %v", a, b, a.Without(b...), a.Within(b))
		}
	})
}

func TestCoarseningRangesReturnsBoundedSuperset(t *testing.T) {
	var fine Ranges
	for i := range id.Index(200) {
		fine = fine.With(Range{i * i * 2, i*i*2 + 1})
	}
	if coarse := fine.Coarse(); len(fine) != 200 || len(coarse) != maxCoarseRanges || len(fine.Without(coarse...)) > 0 {
		t.Errorf("%d ranges became %v", len(fine), coarse)
	}
}

// An archive drops an erasure that a wider erasure includes, so the wider erasure must remove at least the same data.
func TestWiderErasureCoversNarrowerOne(t *testing.T) {
	users := []id.Identity{"a", "b", "c"}
	places := []string{"#x", "#y", room.Conversation("a", "b")}
	rapid.Check(t, func(t *rapid.T) {
		event := func(from id.Index) id.Event {
			return id.Event{Index: from + id.Index(rapid.IntRange(0, 2).Draw(t, "index"))}
		}
		erasure := func() Erasure {
			e := Erasure{Place: rapid.SampledFrom(append(places, "")).Draw(t, "place"), Who: rapid.SampledFrom([]id.Identity{"", "a"}).Draw(t, "who")}
			e.Through = event(1)
			if !e.OfUser() {
				e.After, e.Version = event(0), event(e.Through.Index)
			} else {
				e.Version = e.Through
			}
			return e
		}
		big, small := erasure(), erasure()
		for range 20 {
			r := Row{Place: rapid.SampledFrom(places).Draw(t, "place"),
				Message: history.Message{ID: event(1), From: rapid.SampledFrom(users).Draw(t, "from"), Answers: "a"}}
			r.Version = event(r.ID.Index)
			byBig, bySmall := r, r
			if big.Includes(small) && big.Apply(&byBig) && (!small.Apply(&bySmall) || bySmall.Answers == "" && byBig.Answers != "") {
				t.Fatalf("%+v includes %+v, and spares %+v", big, small, r)
			}
		}
	})
}
