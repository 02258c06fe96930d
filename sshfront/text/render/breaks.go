package render

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/clipperhouse/displaywidth"
	"github.com/rivo/uniseg"
)

// Chinese and Japanese are written without spaces, so rows may break between characters. The breaks follow UAX 14,
// which for example forbids a break before a full stop. Words and addresses in other scripts are not split.

// lastLineBreakOffset returns the last offset in s, up to n, at which a row may break, or 0 if there is none. s must
// contain no spaces, and n must be less than len(s).
func lastLineBreakOffset(s string, n int) int {
	from := n
	for from > 0 && !isBetweenIdeographs(s, from) {
		from--
	}
	last := from
	state := -1
	for at := from; at < n; {
		var segment string
		segment, _, _, state = uniseg.FirstLineSegmentInString(s[at:], state)
		at += len(segment)
		if at <= n && isNextToWideRune(s, at) {
			last = at
		}
	}
	return last
}

// Pieces splits word at each line break opportunity. Within a word, these occur only next to double-width characters.
func Pieces(word string) (all []string) {
	for word != "" {
		n := firstLineBreakOffset(word)
		all, word = append(all, word[:n]), word[n:]
	}
	return all
}

// firstLineBreakOffset returns the first offset in s at which a row may end, or the length of s.
func firstLineBreakOffset(s string) int {
	at := 0
	for state, segment := -1, ""; at < len(s); {
		segment, _, _, state = uniseg.FirstLineSegmentInString(s[at:], state)
		at += len(segment)
		if isNextToWideRune(s, at) {
			break
		}
	}
	return at
}

// isBetweenIdeographs reports whether offset i of s lies between two common ideographs, where a break is always
// allowed. This fast path avoids most calls to uniseg, which is slow.
func isBetweenIdeographs(s string, i int) bool {
	before, _ := utf8.DecodeLastRuneInString(s[:i])
	after, _ := utf8.DecodeRuneInString(s[i:])
	return min(before, after) >= 0x4e00 && max(before, after) <= 0x9fff
}

// isNextToWideRune reports whether offset i of s is next to a double-width character. Inside a word, the renderer
// follows Unicode's line breaking rules (UAX 14) only next to such characters.
func isNextToWideRune(s string, i int) bool {
	before, _ := utf8.DecodeLastRuneInString(s[:i])
	after, _ := utf8.DecodeRuneInString(s[i:])
	return isWide(before) || isWide(after)
}

// isWide reports whether r takes two cells on every terminal.
func isWide(r rune) bool { return r >= 0x1100 && displaywidth.Rune(r) == 2 }

// canSoftWrap reports whether the renderer may let the terminal wrap a word that is longer than a row. Wrapping by
// the terminal keeps a URL or path clickable and easy to copy. However, the rest of the word then starts in the first
// column, where it could imitate the start of a message. The word must therefore be printable ASCII apart from
// surrounding punctuation and its first letter, which may end the text of a link, as in [文档](URL). It must also
// contain neither a time of day nor the '>' that marks mentions and prompts.
func canSoftWrap(word string) bool {
	if first, size := utf8.DecodeRuneInString(word); isWide(first) {
		word = word[size:]
	}
	word = strings.TrimFunc(word, func(r rune) bool { return isWide(r) && unicode.IsPunct(r) })
	for i := range len(word) {
		if word[i] <= ' ' || word[i] >= 0x7f || word[i] == '>' || (word[i] == ':' && isClockColon(word, i)) {
			return false
		}
	}
	return true
}

// isClockColon reports whether the colon at s[i] has two digits on each side, as in 10:30.
func isClockColon(s string, i int) bool {
	return i >= 2 && i+2 < len(s) && isDigit(s[i-2]) && isDigit(s[i-1]) && isDigit(s[i+1]) && isDigit(s[i+2])
}
