package line

import (
	"unicode/utf8"

	"github.com/clipperhouse/displaywidth"
	"github.com/clipperhouse/uax29/v2/graphemes"

	"moniker/sshfront/safe"
)

const (
	zwnj = 0x200c
	zwj  = 0x200d

	// maxCluster is the maximum length of a grapheme cluster in bytes. Longer ones are split,
	// so that the cost of walking through a draft stays proportional to its length.
	maxCluster = 128
)

// Sanitize returns the part of s that may be shown to other users. See safe.Text.
func Sanitize(s string) string { return safe.Text(s) }

// cluster returns the length in bytes and the width in cells of the grapheme cluster that
// starts at b[i]. A line break or a tab has width 1, because it is shown as a sign. A colour sequence
// has width 0. wide means that the terminal draws ambiguous characters in two cells.
func cluster(b []byte, i int, wide bool) (n, width int) {
	c := b[i]
	if c == esc {
		return sequence(b[i:]), 0
	}
	if c < utf8.RuneSelf && (i+1 == len(b) || b[i+1] < utf8.RuneSelf) {
		return 1, 1
	}
	if c == '\n' || c == '\t' {
		return 1, 1
	}
	b = b[i:]
	if len(b) > maxCluster {
		end := maxCluster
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

// appendShown appends a cluster as it is shown in a draft.
func appendShown(dst, cluster []byte) []byte {
	switch cluster[0] {
	case '\n':
		return append(dst, newlineSign...)
	case '\t':
		return append(dst, tabSign...)
	}
	return append(dst, cluster...)
}

// standsAlone reports whether r never forms a grapheme cluster with another rune for which
// standsAlone is true. It may report false for other runes that do not combine.
func standsAlone(r rune) bool {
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

// sequence returns the length of the control sequence at the start of b.
func sequence(b []byte) int {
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
