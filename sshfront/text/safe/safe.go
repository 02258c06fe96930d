// Package safe sanitizes untrusted text by removing characters that must not be shown to other users. It is the only
// implementation of these rules. Text is sanitized once before it is proposed to the log, and again when it is
// displayed. The package does not depend on terminals, connections or nicknames.
//
// Sanitized text has no control characters except '\n' and '\t', no bidirectional controls or invisible characters,
// and no stacks of combining marks that overlap neighbouring text. Unusual spaces become ordinary spaces. Everything
// else is unchanged.
package safe

import (
	"strings"
	"unicode"
	"unicode/utf8"
)

const (
	zwnj = 0x200c
	zwj  = 0x200d

	// maxMarks is the maximum number of marks on one letter. Hebrew with vowels and accents
	// needs five.
	maxMarks = 6

	// maxJoiners is the maximum number of zero-width joiners in one emoji. The emoji for a family of four and for a
	// kiss with two skin tones each need three.
	maxJoiners = 3
)

// Text returns s without the characters that are unsafe to show to other users. CR and CRLF become '\n', tabs are
// retained, and other single-cell spaces become ' '. Joiners and variation selectors are retained only if they affect
// a letter or an emoji, and combining marks only if they have a base character. Text is idempotent.
func Text(s string) string {
	if isPlainASCII(s) {
		return s
	}
	var w sanitizer
	for i := 0; i < len(s); {
		out, n := w.sanitizeRune(s[i:])
		if out != s[i:i+n] {
			return w.rewriteFromFirstChange(s[:i], s[i:], out, n)
		}
		i += n
	}
	return s
}

// Line sanitizes s for display on a single line. It removes unsafe characters and replaces line breaks and tabs with
// spaces.
func Line(s string) string {
	s = Text(s)
	if !strings.ContainsAny(s, "\n\t") {
		return s
	}
	return Text(strings.ReplaceAll(strings.ReplaceAll(s, "\n", " "), "\t", " "))
}

// isPlainASCII reports whether s is ASCII text that needs no changes.
func isPlainASCII(s string) bool {
	for i := 0; i < len(s); i++ {
		if (s[i] < ' ' && s[i] != '\n') || s[i] >= 0x7f {
			return false
		}
	}
	return true
}

// sanitizer tracks the most recently accepted characters, which determine whether the next mark or joiner is allowed.
type sanitizer struct {
	prev    rune // the last rune, or zero at the start
	marks   int  // number of combining marks on the last letter
	joiners int  // number of joiners in the current emoji
}

// rewriteFromFirstChange builds the sanitized string after the caller has found the first character that must change.
// It concatenates the unchanged prefix, the out argument (which replaces s[:n]), and the sanitized form of s[n:].
func (w *sanitizer) rewriteFromFirstChange(prefix, s, out string, n int) string {
	var b strings.Builder
	b.Grow(len(prefix) + len(s))
	b.WriteString(prefix)
	b.WriteString(out)
	for i := n; i < len(s); i += n {
		out, n = w.sanitizeRune(s[i:])
		b.WriteString(out)
	}
	return b.String()
}

// sanitizeRune returns the replacement for the first rune of s, and the length of that rune.
func (w *sanitizer) sanitizeRune(s string) (out string, n int) {
	r, n := utf8.DecodeRuneInString(s)
	switch {
	case r == utf8.RuneError && n == 1:
		return "", n
	case r == '\r' && n < len(s) && s[n] == '\n':
		return "", n
	case r == '\r':
		return w.acceptReplacement('\n', "\n"), n
	case r == '\t':
		return w.acceptReplacement(' ', "\t"), n
	case r != ' ' && r != '\n' && isSpaceLike(r):
		return w.acceptReplacement(' ', " "), n
	case r != '\n' && !Visible(r):
		return "", n
	case Joiner(r) && !w.canAddJoiner(r, s[n:]), !Joiner(r) && unicode.Is(unicode.M, r) && !w.canAddMark(r):
		return "", n
	}
	w.recordRune(r)
	return s[:n], n
}

func (w *sanitizer) acceptReplacement(r rune, out string) string {
	w.recordRune(r)
	return out
}

// canAddJoiner reports whether the joiner r is allowed at this position. The preceding character must be one that the
// joiner can modify. Some joiners also need a suitable following character.
func (w *sanitizer) canAddJoiner(r rune, after string) bool {
	if !Joins(w.prev, r) {
		return false
	}
	switch {
	case isVariationSelector(r):
		return true
	case isTagCharacter(r):
		return w.marks < maxMarks
	}
	next, _ := utf8.DecodeRuneInString(after)
	return isJoinable(next) && !unicode.Is(unicode.M, next) && w.joiners < maxJoiners
}

// canAddMark reports whether the last letter may have one more mark.
func (w *sanitizer) canAddMark(r rune) bool {
	return w.prev > ' ' && (w.marks < maxMarks || unicode.Is(unicode.Mc, r))
}

func (w *sanitizer) recordRune(r rune) {
	switch {
	case r == zwj:
		w.joiners++
	case isTagCharacter(r), unicode.Is(unicode.M, r) && !isVariationSelector(r):
		w.marks++
	case Joiner(r):
	default:
		w.marks = 0
		if w.prev != zwj && !isSkinTone(r) {
			w.joiners = 0
		}
	}
	w.prev = r
}

func isSkinTone(r rune) bool { return r >= 0x1f3fb && r <= 0x1f3ff }

// isSpaceLike reports whether r looks like a space about one cell wide.
func isSpaceLike(r rune) bool {
	return r == ' ' || r == 0xa0 || r == 0x1680 || (r >= 0x2000 && r <= 0x200a) || r == 0x202f || r == 0x205f || r == 0x2800
}

// Visible reports whether r is visible or changes the shape of its neighbours. It returns
// false for control characters, including those for text direction, and for characters that
// are meant to be invisible.
func Visible(r rune) bool {
	switch {
	case r < 0x20, r >= 0x7f && r <= 0x9f, r == 0xad:
		return false
	case r == 0x034f, r == 0x061c, r == 0x115f, r == 0x1160, r == 0x17b4, r == 0x17b5, r >= 0x180b && r <= 0x180f:
		return false
	case r == 0x200b, r == 0x200e, r == 0x200f, r >= 0x2028 && r <= 0x202e, r >= 0x2060 && r <= 0x206f:
		return false
	case r == 0x3164, r == 0xfeff, r == 0xffa0, r >= 0xfff0 && r <= 0xfffb, r >= 0xfdd0 && r <= 0xfdef, r&0xfffe == 0xfffe:
		return false
	case r >= 0x13430 && r <= 0x1343f, r >= 0x1bca0 && r <= 0x1bca3, r == 0x1d159, r >= 0x1d173 && r <= 0x1d17a:
		return false
	case r >= 0xe0000 && r < 0xe0020, r > 0xe007f && r < 0xe0100, r > 0xe01ef && r <= 0xe0fff:
		return false
	}
	return true
}

// Joiner reports whether r has no width of its own but changes a neighbouring character.
func Joiner(r rune) bool { return r == zwj || r == zwnj || isVariationSelector(r) || isTagCharacter(r) }

func isVariationSelector(r rune) bool {
	return (r >= 0xfe00 && r <= 0xfe0f) || (r >= 0xe0100 && r <= 0xe01ef)
}

func isTagCharacter(r rune) bool { return r >= 0xe0020 && r <= 0xe007f }

// Joins reports whether the joiner r can act on the character before it.
func Joins(before, r rune) bool {
	switch {
	case before == utf8.RuneError || before <= ' ':
		return false
	case isTagCharacter(r):
		return before == 0x1f3f4 || (isTagCharacter(before) && before != 0xe007f)
	case isVariationSelector(r):
		return !Joiner(before) && hasVariants(before, r)
	}
	return isVariationSelector(before) || isJoinable(before)
}

// hasVariants reports whether the variation selector r applies to the base character, which must be an ideograph or a
// possible emoji. After other letters a selector is invisible and could carry hidden text.
func hasVariants(base, r rune) bool {
	switch {
	case r >= 0xe0100:
		return unicode.Is(unicode.Han, base)
	case base < 0x80:
		return (base >= '0' && base <= '9') || base == '#' || base == '*'
	}
	return !unicode.In(base, unicode.Latin, unicode.Greek, unicode.Cyrillic, unicode.White_Space)
}

// isJoinable reports whether r is a letter, a mark or an emoji.
func isJoinable(r rune) bool {
	if r == utf8.RuneError || !Visible(r) || Joiner(r) || isSpaceLike(r) {
		return false
	}
	return unicode.In(r, unicode.L, unicode.M, unicode.So, unicode.Sk)
}
