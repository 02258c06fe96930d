package line

import (
	"unicode/utf8"

	"github.com/clipperhouse/displaywidth"
	"github.com/clipperhouse/uax29/v3/graphemes"

	"moniker/sshfront/text/safe"
)

const (
	zwnj = 0x200c
	zwj  = 0x200d

	// maxGraphemeBytes is the maximum length of a grapheme cluster in bytes. Longer ones are split,
	// so that the cost of walking through a draft stays proportional to its length.
	maxGraphemeBytes = 128
)

// Sanitize removes everything from s that is unsafe to show to other users. See safe.Text.
func Sanitize(s string) string { return safe.Text(s) }

// graphemeAt returns the length in bytes and the width in cells of the grapheme cluster that starts at b[i]. A line
// break or a tab has width 1, because it is displayed as a symbol. A colour sequence has width 0. If wide is true,
// ambiguous-width characters count as two cells.
func graphemeAt(b []byte, i int, wide bool) (n, width int) {
	c := b[i]
	if c == esc {
		return controlSequenceLen(b[i:]), 0
	}
	if c < utf8.RuneSelf && (i+1 == len(b) || b[i+1] < utf8.RuneSelf) {
		return 1, 1
	}
	if c == '\n' || c == '\t' {
		return 1, 1
	}
	b = b[i:]
	if len(b) > maxGraphemeBytes {
		end := maxGraphemeBytes
		for !utf8.RuneStart(b[end]) {
			end--
		}
		b = b[:end]
	}
	it := graphemes.FromBytes(b)
	it.Next()
	v := it.Value()
	return len(v), displaywidth.Options{EastAsianWidth: wide}.Bytes(v)
}

// appendGrapheme appends a grapheme cluster to dst, replacing a line break or a tab with its visible symbol.
func appendGrapheme(dst, cluster []byte) []byte {
	switch cluster[0] {
	case '\n':
		return append(dst, newlineSymbol...)
	case '\t':
		return append(dst, tabSymbol...)
	}
	return append(dst, cluster...)
}

// isNonCombining reports whether r is known not to combine with its neighbours. There is always a grapheme boundary
// between two such runes. The check is conservative and covers only common scripts.
func isNonCombining(r rune) bool {
	switch {
	case r < 0x7f:
		return r >= ' '
	case r >= 0xc0 && r < 0x300, r >= 0x400 && r < 0x480, r >= 0x5d0 && r <= 0x5ea, r >= 0x620 && r < 0x64b:
		return true
	case r >= 0x3041 && r <= 0x3096, r >= 0x30a1 && r <= 0x30fa, r >= 0x4e00 && r <= 0x9fff, r >= 0xac00 && r <= 0xd7a3:
		return true
	}
	return (r >= 0x1f300 && r < 0x1f3fb) || (r >= 0x1f400 && r < 0x1fb00)
}

// controlSequenceLen returns the length of the control sequence at the start of b.
func controlSequenceLen(b []byte) int {
	if len(b) < 2 || b[1] != '[' {
		return 1
	}
	for i := 2; i < len(b); i++ {
		if b[i] >= 0x40 && b[i] <= 0x7e {
			return i + 1
		}
	}
	return len(b)
}
