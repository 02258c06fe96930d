package nick

import (
	"slices"
	"unicode"

	"moniker/sshfront/lang"
)

// CheckScripts returns an error if n mixes scripts in a way in which no language is written, so that
// a letter could be taken for one of another alphabet. The mixtures that remain are those that
// UTS 39 calls highly restrictive: Latin with Japanese, Chinese or Korean. Parse accepts names that
// break this rule, because some were taken before it.
func CheckScripts(n Name) error {
	first := map[*unicode.RangeTable]rune{} // letter of each script
	for _, r := range n.Display {
		of := script(r)
		if of == nil || !unicode.IsLetter(r) || isRepeatOrVowelSign(r) {
			continue
		}
		for other, before := range first {
			if !writtenTogether(of, other) {
				return errMixed(max(r, before), min(r, before))
			}
		}
		if first[of] == 0 {
			first[of] = r
		}
	}
	return nil
}

// errMixed returns the error for two letters that no language has. The number tells a foreign one
// from the usual one that it may look like.
func errMixed(foreign, usual rune) error {
	return lang.New("%s (U+%04X) and %s are letters of different alphabets. Use one alphabet for a name.", quoteRune(foreign), foreign, quoteRune(usual))
}

// writtenTogether reports whether there is a language that is written in both scripts.
func writtenTogether(a, b *unicode.RangeTable) bool {
	for _, language := range [][]*unicode.RangeTable{
		{unicode.Latin, unicode.Han, unicode.Hiragana, unicode.Katakana},
		{unicode.Latin, unicode.Han, unicode.Bopomofo},
		{unicode.Latin, unicode.Han, unicode.Hangul},
	} {
		if slices.Contains(language, a) && slices.Contains(language, b) {
			return true
		}
	}
	return a == b
}
