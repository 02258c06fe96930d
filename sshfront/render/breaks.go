package render

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/clipperhouse/displaywidth"
	"github.com/rivo/uniseg"
)

// Chinese and Japanese are written without blanks, so rows end between their characters, as UAX 14
// says: never before a full stop, for example. Words and addresses of other scripts stay whole.

// lastBreak returns the last offset in s, at most n, at which a row may end, or zero if there is
// none. s has no blanks, and n is less than its length.
func lastBreak(s string, n int) int {
	from := n
	for from > 0 && !betweenIdeographs(s, from) {
		from--
	}
	last := from
	state := -1
	for at := from; at < n; {
		var segment string
		segment, _, _, state = uniseg.FirstLineSegmentInString(s[at:], state)
		at += len(segment)
		if at <= n && mayBreak(s, at) {
			last = at
		}
	}
	return last
}

// Pieces splits a word where rows may end inside it, which is only beside wide characters.
func Pieces(word string) (all []string) {
	for word != "" {
		n := firstBreak(word)
		all, word = append(all, word[:n]), word[n:]
	}
	return all
}

// firstBreak returns the first offset in s at which a row may end, or the length of s.
func firstBreak(s string) int {
	at := 0
	for state, segment := -1, ""; at < len(s); {
		segment, _, _, state = uniseg.FirstLineSegmentInString(s[at:], state)
		at += len(segment)
		if mayBreak(s, at) {
			break
		}
	}
	return at
}

// betweenIdeographs reports whether s[i] is between two common ideographs, where a row may
// always end. It spares most calls of uniseg, which is slow.
func betweenIdeographs(s string, i int) bool {
	before, _ := utf8.DecodeLastRuneInString(s[:i])
	after, _ := utf8.DecodeRuneInString(s[i:])
	return min(before, after) >= 0x4e00 && max(before, after) <= 0x9fff
}

// mayBreak reports whether a row may end at an offset that UAX 14 allows.
func mayBreak(s string, i int) bool {
	before, _ := utf8.DecodeLastRuneInString(s[:i])
	after, _ := utf8.DecodeRuneInString(s[i:])
	return isWide(before) || isWide(after)
}

// isWide reports whether r takes two cells on every terminal.
func isWide(r rune) bool { return r >= 0x1100 && displaywidth.Rune(r) == 2 }

// isWhole reports whether a word that is longer than a row is written as one piece, so that the
// terminal wraps it, and users can click and copy it: an address, a path. The rest of such a word
// starts in the first column, where others could take it for the start of a message. So it has
// only ASCII letters and signs, except punctuation around it, and neither a clock nor the mark of
// a mention or a prompt.
func isWhole(word string) bool {
	word = strings.TrimFunc(word, func(r rune) bool { return isWide(r) && unicode.IsPunct(r) })
	for i := range len(word) {
		if word[i] <= ' ' || word[i] >= 0x7f || word[i] == '>' || (word[i] == ':' && isClock(word, i)) {
			return false
		}
	}
	return true
}

// isClock reports whether the colon at s[i] is between two digits on each side.
func isClock(s string, i int) bool {
	return i >= 2 && i+2 < len(s) && digit(s[i-2]) && digit(s[i-1]) && digit(s[i+1]) && digit(s[i+2])
}
