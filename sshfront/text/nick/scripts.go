package nick

import (
	"slices"
	"unicode"

	"moniker/sshfront/text/lang"
)

// CheckScripts returns an error if n mixes scripts that no language uses together, because their letters could be
// confused. It allows the combinations that UTS 39 calls highly restrictive: Latin with Japanese, Chinese or Korean.
// Parse does not enforce this rule, because existing nicknames may predate it.
func CheckScripts(n Nickname) error {
	first := map[*unicode.RangeTable]rune{} // first letter seen of each script
	for _, r := range n.Display {
		runeScript := recommendedScript(r)
		if runeScript == nil || !unicode.IsLetter(r) || isRepeatOrVowelSign(r) {
			continue
		}
		for other, before := range first {
			if !canMixScripts(runeScript, other) {
				return errMixedScripts(max(r, before), min(r, before))
			}
		}
		if first[runeScript] == 0 {
			first[runeScript] = r
		}
	}
	return nil
}

// errMixedScripts returns the error for two letters from incompatible scripts. It includes the code point of the
// foreign letter, which may look identical to a familiar one.
func errMixedScripts(foreign, usual rune) error {
	return lang.New("%s (U+%04X) and %s are letters of different alphabets. Use one alphabet for a nickname.", quoteRune(foreign), foreign, quoteRune(usual))
}

// canMixScripts reports whether there is a language that is written in both scripts.
func canMixScripts(a, b *unicode.RangeTable) bool {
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
