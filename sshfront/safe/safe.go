// Package safe removes characters from foreign text that must not be shown to other users. It
// is the only place with these rules. Typed text passes through it before it is proposed, and
// shown text passes through it again. The package knows nothing of terminals, connections or
// names.
//
// The result has no control characters except '\n' and '\t', no characters that change the text
// direction or are invisible, no marks that pile up over neighbouring text, and only ordinary
// blanks. Everything else stays as typed.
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

	// maxJoiners is the maximum number of joiners in one emoji. A family of four needs three,
	// and so does a kiss with two skin tones.
	maxJoiners = 3
)

// Text returns the part of s that may be shown to others. All kinds of line break become '\n',
// tabs stay, and other blanks of one cell become an ordinary blank. Joiners
// and variation selectors stay where they shape a letter or an emoji. Marks stay where they
// have a letter to stand on. Text(Text(s)) equals Text(s).
func Text(s string) string {
	if isPlainASCII(s) {
		return s
	}
	var w filter
	for i := 0; i < len(s); {
		out, n := w.next(s[i:])
		if out != s[i:i+n] {
			return w.rewrite(s[:i], s[i:], out, n)
		}
		i += n
	}
	return s
}

// Line is like Text, but replaces line breaks and tabs by blanks.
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

// filter holds what the next decision depends on: the end of the text that was accepted so
// far.
type filter struct {
	before  rune // the last rune, or zero at the start
	marks   int  // number of marks on the last letter
	joiners int  // number of joiners in the current emoji
}

// rewrite returns the whole result, starting with the first change: done is unchanged, and out
// replaces the first n bytes of s.
func (w *filter) rewrite(done, s, out string, n int) string {
	var b strings.Builder
	b.Grow(len(done) + len(s))
	b.WriteString(done)
	b.WriteString(out)
	for i := n; i < len(s); i += n {
		out, n = w.next(s[i:])
		b.WriteString(out)
	}
	return b.String()
}

// next returns the replacement for the first rune of s, and the length of that rune.
func (w *filter) next(s string) (out string, n int) {
	r, n := utf8.DecodeRuneInString(s)
	switch {
	case r == utf8.RuneError && n == 1:
		return "", n
	case r == '\r' && n < len(s) && s[n] == '\n':
		return "", n
	case r == '\r':
		return w.replace('\n', "\n"), n
	case r == '\t':
		return w.replace(' ', "\t"), n
	case r != ' ' && r != '\n' && isBlank(r):
		return w.replace(' ', " "), n
	case r != '\n' && !Visible(r):
		return "", n
	case Joiner(r) && !w.mayJoin(r, s[n:]), !Joiner(r) && unicode.Is(unicode.M, r) && !w.mayMark(r):
		return "", n
	}
	w.accept(r)
	return s[:n], n
}

func (w *filter) replace(r rune, out string) string {
	w.accept(r)
	return out
}

// mayJoin reports whether the joiner r has a character to act on before it and, where needed,
// after it.
func (w *filter) mayJoin(r rune, after string) bool {
	if !Joins(w.before, r) {
		return false
	}
	switch {
	case isSelector(r):
		return true
	case isTag(r):
		return w.marks < maxMarks
	}
	next, _ := utf8.DecodeRuneInString(after)
	return isJoinable(next) && !unicode.Is(unicode.M, next) && w.joiners < maxJoiners
}

// mayMark reports whether the last letter may have one more mark.
func (w *filter) mayMark(r rune) bool {
	return w.before > ' ' && (w.marks < maxMarks || unicode.Is(unicode.Mc, r))
}

func (w *filter) accept(r rune) {
	switch {
	case r == zwj:
		w.joiners++
	case isTag(r), unicode.Is(unicode.M, r) && !isSelector(r):
		w.marks++
	case Joiner(r):
	default:
		w.marks = 0
		if w.before != zwj && !isSkinTone(r) {
			w.joiners = 0
		}
	}
	w.before = r
}

func isSkinTone(r rune) bool { return r >= 0x1f3fb && r <= 0x1f3ff }

// isBlank reports whether r looks like a blank of about one cell.
func isBlank(r rune) bool {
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
func Joiner(r rune) bool { return r == zwj || r == zwnj || isSelector(r) || isTag(r) }

func isSelector(r rune) bool { return (r >= 0xfe00 && r <= 0xfe0f) || (r >= 0xe0100 && r <= 0xe01ef) }

func isTag(r rune) bool { return r >= 0xe0020 && r <= 0xe007f }

// Joins reports whether the joiner r can act on the character before it.
func Joins(before, r rune) bool {
	switch {
	case before == utf8.RuneError || before <= ' ':
		return false
	case isTag(r):
		return before == 0x1f3f4 || (isTag(before) && before != 0xe007f)
	case isSelector(r):
		return !Joiner(before) && hasVariants(before, r)
	}
	return isSelector(before) || isJoinable(before)
}

// hasVariants reports whether the selector r can choose a form of base, which must be an
// ideograph or a possible emoji. After other letters a selector is invisible and could carry
// hidden text.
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
	if r == utf8.RuneError || !Visible(r) || Joiner(r) || isBlank(r) {
		return false
	}
	return unicode.In(r, unicode.L, unicode.M, unicode.So, unicode.Sk)
}
