package ledger

import (
	"maps"
	"slices"
	"strings"
	"testing"
)

// exampleOps returns a history with operations of every kind. The texts that survive are "kept", "new" and "late".
func exampleOps() []Op {
	ops := []Op{
		{Kind: Post, Who: "ann", Place: "#a", Text: "expired"},
		{Kind: Post, Who: "ann", Place: "#a", Text: "kept"},
		{Kind: Post, Who: "ann", Place: "#a", Text: "old"},
		{Kind: Post, Who: "ann", Place: "#a", Text: "deleted"},
		{Kind: Post, Who: "bob", Place: "#a", Text: "cleared"},
		{Kind: Post, Who: "cid", Place: "#a", Text: "forgotten"},
		{Kind: Post, Who: "ann", Partner: "cid", Place: "ann cid", Text: "private"},
		{Kind: Post, Who: "ann", Place: "#b", Text: "roomless"},
		{Kind: Edit, Of: "old", Text: "newer"},
		{Kind: Edit, Of: "old", Text: "new"},
		{Kind: Delete, Of: "deleted"},
		{Kind: Clear, Who: "bob", Place: "#a"},
		{Kind: Forget, Who: "cid"},
		{Kind: DeleteRoom, Place: "#b"},
		{Kind: Expire, Through: 1},
		{Kind: Post, Who: "cid", Place: "#b", Text: "late"},
	}
	for i := range ops {
		ops[i].Span, ops[i].Outcome = Span{int64(i + 1), int64(i + 1)}, Done
	}
	return append(ops,
		Op{Span: Span{17, Never}, Kind: Post, Who: "dot", Place: "#a", Text: "unknown"},
		Op{Span: Span{17, Never}, Kind: Post, Who: "dot", Place: "#a", Text: "refused", Outcome: Refused},
		Op{Span: Span{30, Never}, Kind: Delete, Of: "kept"})
}

func newObservation(from, to int64, texts string, lost ...Span) Observation {
	return Observation{Span: Span{from, to}, Complete: true, Texts: strings.Fields(texts), Lost: lost}
}

func TestCheckerDetectsLostDuplicatedAndResurrectedMessages(t *testing.T) {
	const right = "kept new late "
	type test struct {
		looks  []Observation
		broken []string
	}
	cases := map[string]test{
		"all is right":              {looks: []Observation{newObservation(20, 20, right)}},
		"an unknown post is there":  {looks: []Observation{newObservation(20, 20, right), newObservation(21, 21, right+"unknown")}},
		"an unknown delete":         {looks: []Observation{newObservation(31, 31, "new late"), newObservation(31, 31, right)}},
		"a node is behind":          {looks: []Observation{newObservation(4, 20, "kept old expired")}},
		"a part":                    {looks: []Observation{{Span: Span{20, 20}, Texts: []string{"late"}}}},
		"every copy was destroyed":  {looks: []Observation{newObservation(20, 20, "late deleted", Span{2, 2}, Span{10, 11})}},
		"another part was":          {[]Observation{newObservation(20, 20, "new late", Span{3, 4})}, []string{Kept}},
		"a message is missing":      {[]Observation{newObservation(20, 20, "new late")}, []string{Kept}},
		"one after an erasure is":   {[]Observation{newObservation(20, 20, "kept new")}, []string{Kept}},
		"a message is there twice":  {[]Observation{newObservation(20, 20, right+"kept")}, []string{Kept}},
		"a refused post is there":   {[]Observation{newObservation(20, 20, right+"refused")}, []string{Kept}},
		"an unknown post goes away": {[]Observation{newObservation(20, 20, right+"unknown"), newObservation(21, 21, right)}, []string{Kept}},
		"the first text":            {[]Observation{newObservation(20, 20, "kept old late")}, []string{Kept, Erased}},
		"the text of an older edit": {[]Observation{newObservation(20, 20, "kept newer late")}, []string{Kept, Erased}},
	}
	gone := strings.Fields("cleared deleted expired forgotten private roomless")
	for _, text := range gone {
		cases[text+" comes back"] = test{[]Observation{newObservation(20, 20, right+text)}, []string{Erased}}
	}
	for name, c := range cases {
		v := (&Ledger{Ops: exampleOps(), Looks: c.looks}).Check()
		if !slices.Equal(slices.Sorted(maps.Keys(v.Violations)), c.broken) {
			t.Errorf("%s: found %q, want %q", name, v.Violations, c.broken)
		}
	}
	want := slices.Sorted(slices.Values(append(gone, "old", "newer")))
	if got := (&Ledger{Ops: exampleOps()}).ErasedTexts(); !slices.Equal(got, want) {
		t.Errorf("erased are %q, want %q", got, want)
	}
}

func TestCoverageCheckRequiresObservationsAndErasures(t *testing.T) {
	complete := []Observation{newObservation(20, 20, "kept new late")}
	if err := (&Ledger{Ops: exampleOps(), Looks: complete}).Check().RequireCoverage(3, Edit, Forget); err != nil {
		t.Error(err)
	}
	for name, l := range map[string]Ledger{"looks": {Ops: exampleOps()}, "erasures": {Ops: exampleOps()[:12], Looks: complete}} {
		if l.Check().RequireCoverage(3, Edit, Forget) == nil {
			t.Errorf("a run without %s is enough", name)
		}
	}
}
