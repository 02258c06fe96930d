package render

import (
	"fmt"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"moniker/sshfront/text/markup"
)

func hiddenRowsFooter(hidden int) string { return fmt.Sprint(hidden, " hidden") }

func TestAbridgedMessagesMatchGolden(t *testing.T) {
	for _, width := range []int{80, 40} {
		st := Style{Width: width, Color: true, Reader: markup.NewReader(nil), Words: []string{"disk", "full"}}
		var drawn []byte
		for _, s := range []Said{
			{Text: strings.Repeat("ten\n", 9) + "-- 6 hidden"},
			{Text: strings.Repeat("eleven\n", 10) + "end", Quote: "which?", QuoteBy: "ann", Note: "(edited)"},
			{Text: strings.Repeat("disk ok\n", 20) + "disk full"},
			{Text: "`" + strings.Repeat("x", 600) + "full" + strings.Repeat("y", 600) + "`"},
			{Text: strings.Repeat("我们升级了集群，", 60)},
		} {
			s.Clock, s.Nick = "10:30", "bob"
			drawn = Abridged(drawn, &st, s, ' ', false, hiddenRowsFooter)
		}
		compareGolden(t, fmt.Sprint("abridged-", width), drawn)
	}
}

func TestAbridgedMessageShowsMatchAndSavesRows(t *testing.T) {
	parts := []string{"\n", "\n", " ", "word ", "`a`", "*b* ", "\n> ", "\t", "集群，", "👩‍👩‍👧", "-- 9 hidden", strings.Repeat("x", 70)}
	reader := markup.NewReader(nil)
	rapid.Check(t, func(t *rapid.T) {
		filler := func() string {
			return strings.Join(rapid.SliceOfN(rapid.SampledFrom(parts), 8, 60).Draw(t, "parts"), "")
		}
		st := Style{Width: rapid.IntRange(2, 100).Draw(t, "width"), Color: rapid.Bool().Draw(t, "color"), Reader: reader, Words: []string{"q"}}
		s := Said{Clock: "10:30", Nick: "bob", Text: filler() + "Q" + filler(), Note: "[1]"}
		whole, got := s.draw(nil, &st, ' ', false), Abridged(nil, &st, s, ' ', false, hiddenRowsFooter)
		if st.Width < 20 { // The footer wraps.
			return
		}
		saved := len(st.screenRows(whole)) - len(st.screenRows(got))
		if !strings.Contains(string(got), "Q") || (saved < 3 && string(got) != string(whole)) || strings.Contains(string(whole), "\n-- ") {
			t.Fatalf("%s\nis abridged to\n%s", whole, got)
		}
	})
}
