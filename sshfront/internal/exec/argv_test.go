package exec

import (
	"slices"
	"strings"
	"testing"
)

func TestCommandLineIsSplitLikeInAShell(t *testing.T) {
	for in, want := range map[string][]string{
		"":                        nil,
		"  a  b\tc ":              {"a", "b", "c"},
		`a "b c" 'd "e'`:          {"a", "b c", `d "e`},
		`a\ b "q\"x\n" '\'`:       {"a b", `q"x\n`, `\`},
		`"" x''y`:                 {"", "xy"},
		"nick reserve alice 'K='": {"nick", "reserve", "alice", "K="},
	} {
		if got, err := Split(in); err != nil || !slices.Equal(got, want) {
			t.Errorf("%q: %q %v, want %q", in, got, err, want)
		}
	}
	for _, in := range []string{`"a`, "a'", "a\x00b", strings.Repeat("a ", 300), strings.Repeat("a", 20_000)} {
		if got, err := Split(in); err == nil {
			t.Errorf("%.20q became %d words", in, len(got))
		}
	}
}
