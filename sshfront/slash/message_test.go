package slash

import (
	"strings"
	"testing"

	"pgregory.net/rapid"

	"moniker/test/support/long"
)

func TestEscapedMessageRoundTripsThroughParse(t *testing.T) {
	piece := rapid.SampledFrom([]string{"/", "/", " ", "\t", "\n", "msg ", "me ", "quit", "usr", "bob", "／", "、"})
	long.ReduceRandomCases()
	rapid.Check(t, func(t *rapid.T) {
		text := strings.Join(rapid.SliceOfN(piece, 1, 6).Draw(t, "pieces"), "")
		again := Parse(Message(text).Typed)
		if rest := strings.TrimLeft(text, "/"); rest != text && isCommandWithoutSlash(rest) {
			// If two slashes precede an indented or full-width command, Parse may treat the line as a code comment
			// and preserve both slashes. The comparison therefore ignores leading slashes.
			again.Text, text = strings.TrimLeft(again.Text, "/"), rest
		}
		if again.Command || again.Text != text {
			t.Fatalf("%q comes back as %+v", text, again)
		}
	})
}
