package ledger

import (
	"maps"
	"slices"
	"strings"
	"testing"
)

// example has one act of each kind. What it leaves is "kept new late".
func example() []Act {
	acts := []Act{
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
	for i := range acts {
		acts[i].Span, acts[i].Outcome = Span{int64(i + 1), int64(i + 1)}, Done
	}
	return append(acts,
		Act{Span: Span{17, Never}, Kind: Post, Who: "dot", Place: "#a", Text: "unknown"},
		Act{Span: Span{17, Never}, Kind: Post, Who: "dot", Place: "#a", Text: "refused", Outcome: Refused},
		Act{Span: Span{30, Never}, Kind: Delete, Of: "kept"})
}

func look(from, to int64, texts string, lost ...Span) Look {
	return Look{Span: Span{from, to}, Whole: true, Texts: strings.Fields(texts), Lost: lost}
}

func TestLooksAreJudgedByWhatClientsWereTold(t *testing.T) {
	const right = "kept new late "
	type test struct {
		looks  []Look
		broken []string
	}
	cases := map[string]test{
		"all is right":              {looks: []Look{look(20, 20, right)}},
		"an unknown post is there":  {looks: []Look{look(20, 20, right), look(21, 21, right+"unknown")}},
		"an unknown delete":         {looks: []Look{look(31, 31, "new late"), look(31, 31, right)}},
		"a node is behind":          {looks: []Look{look(4, 20, "kept old expired")}},
		"a part":                    {looks: []Look{{Span: Span{20, 20}, Texts: []string{"late"}}}},
		"every copy was destroyed":  {looks: []Look{look(20, 20, "late deleted", Span{2, 2}, Span{10, 11})}},
		"another part was":          {[]Look{look(20, 20, "new late", Span{3, 4})}, []string{Kept}},
		"a message is missing":      {[]Look{look(20, 20, "new late")}, []string{Kept}},
		"one after an erasure is":   {[]Look{look(20, 20, "kept new")}, []string{Kept}},
		"a message is there twice":  {[]Look{look(20, 20, right+"kept")}, []string{Kept}},
		"a refused post is there":   {[]Look{look(20, 20, right+"refused")}, []string{Kept}},
		"an unknown post goes away": {[]Look{look(20, 20, right+"unknown"), look(21, 21, right)}, []string{Kept}},
		"the first text":            {[]Look{look(20, 20, "kept old late")}, []string{Kept, Erased}},
		"the text of an older edit": {[]Look{look(20, 20, "kept newer late")}, []string{Kept, Erased}},
	}
	gone := strings.Fields("cleared deleted expired forgotten private roomless")
	for _, text := range gone {
		cases[text+" comes back"] = test{[]Look{look(20, 20, right+text)}, []string{Erased}}
	}
	for name, c := range cases {
		v := (&Ledger{Acts: example(), Looks: c.looks}).Judge()
		if !slices.Equal(slices.Sorted(maps.Keys(v.Breaches)), c.broken) {
			t.Errorf("%s: found %q, want %q", name, v.Breaches, c.broken)
		}
	}
	want := slices.Sorted(slices.Values(append(gone, "old", "newer")))
	if got := (&Ledger{Acts: example()}).ErasedTexts(); !slices.Equal(got, want) {
		t.Errorf("erased are %q, want %q", got, want)
	}
}

func TestRunWithoutLooksOrErasuresProvesNothing(t *testing.T) {
	whole := []Look{look(20, 20, "kept new late")}
	if err := (&Ledger{Acts: example(), Looks: whole}).Judge().Enough(3, Edit, Forget); err != nil {
		t.Error(err)
	}
	for name, l := range map[string]Ledger{"looks": {Acts: example()}, "erasures": {Acts: example()[:12], Looks: whole}} {
		if l.Judge().Enough(3, Edit, Forget) == nil {
			t.Errorf("a run without %s is enough", name)
		}
	}
}
