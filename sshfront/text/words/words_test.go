package words

import (
	"errors"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

func TestSplitHandlesQuotesEscapesAndApostrophes(t *testing.T) {
	for in, want := range map[string][]string{
		"":                             nil,
		"  a  b\tc ":                   {"a", "b", "c"},
		"\ufeffa\u00a0b\u3000c\r\n":    {"a", "b", "c"},
		`a "b c" 'd "e'`:               {"a", "b c", `d "e`},
		`a\ b "q\"x\n" '\' \# \ü`:      {"a b", `q"x\n`, `\`, "#", "ü"},
		`"" 'x''y' --note='a b' -n'5'`: {"", "xy", "--note=a b", "-n5"},
		`'don'\''t' 'it'"'"'s' it"'"s`: {"don't", "it's", "it's"},
		`don't panic, it's a 5" disk`:  {"don't", "panic,", "it's", "a", `5"`, "disk"},
		`C:\Users \o/ a\`:              {`C:\Users`, `\o/`, `a\`},
		"“a b” „c“ --id=‘d’ 「e」 «f»": {"a b", "c", "--id=d", "e", "f"},
	} {
		if got, err := Split(in); err != nil || !slices.Equal(got, want) {
			t.Errorf("%q: %q %v, want %q", in, got, err, want)
		}
	}
	for _, in := range []string{`"a`, "a 'b", "“a b"} {
		if got, err := Split(in); !errors.Is(err, ErrQuote) {
			t.Errorf("%q: %q %v", in, got, err)
		}
	}
}

func TestWordWithUnclosedQuoteIsReturnedVerbatimWithError(t *testing.T) {
	if word, rest, err := Cut(` :'( so sad`); word != ":'(" || rest != "so sad" || !errors.Is(err, ErrQuote) {
		t.Errorf("Cut = %q, %q, %v, want the word with its open quote, the rest and ErrQuote", word, rest, err)
	}
}

func TestSplitProseKeepsTypographicQuotes(t *testing.T) {
	if got, err := SplitProse(`read “this” 'a b'`); err != nil || !slices.Equal(got, []string{"read", "“this”", "a b"}) {
		t.Errorf("SplitProse = %q, %v, want three words, with only the straight quotes removed", got, err)
	}
}

func TestQuotedWordsRoundTripAndTrailingTextIsPreserved(t *testing.T) {
	spaces := rapid.StringOfN(rapid.RuneFrom([]rune(" \t\r\n\u00a0\u2003\u3000\u200b\ufeff")), 1, 3, -1)
	quotes := rapid.SampledFrom([][2]string{{"", ""}, {"'", "'"}, {`"`, `"`}, {"“", "”"}, {"「", "」"}})
	rapid.Check(t, func(t *rapid.T) {
		want := rapid.SliceOf(rapid.SampledFrom([]string{"send", "#ops", "@小青", "--id=a", "10m"})).Draw(t, "words")
		line := ""
		for _, w := range want {
			q := quotes.Draw(t, "quotes")
			line += spaces.Draw(t, "blanks") + q[0] + w + q[1]
		}
		if got, err := Split(line); err != nil || !slices.Equal(got, want) {
			t.Fatalf("%q: %q %v", line, got, err)
		}
		text := rapid.SampledFrom([]string{`"`, "'", "--json", `\`}).Draw(t, "first") + rapid.String().Draw(t, "text")
		rest := line + " " + text
		for range want {
			_, rest, _ = Cut(rest)
		}
		if len(want) > 0 && rest != text {
			t.Fatalf("the text is %q, want %q", rest, text)
		}
	})
}
