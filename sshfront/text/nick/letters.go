package nick

import (
	"strings"
	"unicode"
)

// isAllowedRune reports whether a nickname may contain r. canFollowScript further restricts where combining marks and
// modifier letters may appear.
func isAllowedRune(r rune) bool {
	switch {
	case r <= unicode.MaxASCII:
		return isSeparator(r) || unicode.IsLetter(r) || unicode.IsDigit(r)
	case isRepeatOrVowelSign(r):
		return true
	case unicode.Is(unicode.Nd, r):
		return recommendedScript(r) != nil
	case unicode.Is(unicode.M, r):
		inherits := unicode.Is(unicode.Inherited, r) && !unicode.Is(unicode.Other_Default_Ignorable_Code_Point, r)
		return (inherits || recommendedScript(r) != nil) && !isSpecialistNotation(r)
	}
	return unicode.In(r, unicode.Lu, unicode.Ll, unicode.Lt, unicode.Lo) && recommendedScript(r) != nil && !isSpecialistNotation(r)
}

func isSeparator(r rune) bool { return r == '-' || r == '_' || r == '.' }

// recommendedScript returns the script of r if UAX 31 (table 5) recommends it for identifiers, and nil otherwise.
// Other scripts have letters that resemble the markers in server output, such as Coptic ⲻⲻ and Lisu ꓺ.
func recommendedScript(r rune) *unicode.RangeTable {
	switch {
	case ('a' <= r && r <= 'z') || ('A' <= r && r <= 'Z'): // fast path for ASCII letters, which are by far the most common
		return unicode.Latin
	case r == '〆': // a Japanese letter without a script in Unicode
		return unicode.Han
	}
	for _, t := range [...]*unicode.RangeTable{
		unicode.Latin, unicode.Cyrillic, unicode.Greek, unicode.Han, unicode.Hiragana, unicode.Katakana, unicode.Hangul,
		unicode.Arabic, unicode.Hebrew, unicode.Devanagari, unicode.Thai, unicode.Armenian, unicode.Bengali,
		unicode.Bopomofo, unicode.Ethiopic, unicode.Georgian, unicode.Gujarati, unicode.Gurmukhi, unicode.Kannada,
		unicode.Khmer, unicode.Lao, unicode.Malayalam, unicode.Myanmar, unicode.Oriya, unicode.Sinhala, unicode.Tamil,
		unicode.Telugu, unicode.Thaana, unicode.Tibetan,
	} {
		if unicode.Is(t, r) {
			return t
		}
	}
	return nil
}

// isSpecialistNotation reports whether r belongs to an allowed script but does not occur in personal names. It covers
// letters used in phonetics and old manuscripts, which often look like punctuation. It also covers marks for reciting
// scripture, which are easily overlooked.
func isSpecialistNotation(r rune) bool {
	return inRanges(r,
		0x01C0, 0x01C3, // the click letters ǀ ǁ ǂ ǃ
		0x0241, 0x0242, // the glottal stop letters Ɂ and ɂ
		0x025A, 0x025A, 0x025D, 0x025D, 0x0294, 0x02AF, // phonetic letters such as ɚ ɝ ʔ ʕ ʘ
		0x0591, 0x05AF, 0x05BD, 0x05BD, 0x05C4, 0x05C5, // Hebrew accents
		0x0610, 0x061A, 0x06D6, 0x06ED, 0x0898, 0x089F, 0x08CA, 0x08FF, // Quranic annotation marks
		0x097D, 0x097D, // the Devanagari glottal stop ॽ
		0x1C80, 0x1C8F, // liturgical Cyrillic
		0x1D00, 0x1DBF, // phonetic extensions
		0x2132, 0x2132, 0x214E, 0x214E, 0x2183, 0x2184, // the ancient Roman letters Ⅎ ⅎ Ↄ ↄ
		0xA640, 0xA69F, // historic Cyrillic
		0xA720, 0xA7FF, // historic Latin: ꞌ ꞏ ꟷ
		0xA8E0, 0xA8FF, // Vedic marks
		0xAB30, 0xAB6F, // Latin letters for dialect transcription
		0xFB1E, 0xFB1E, // a Hebrew accent
		0x10EFD, 0x10EFF, 0x1AFF0, 0x1B16F, 0x1DF00, 0x1DFFF) // Quranic marks, historic kana and phonetic letters in the supplementary planes
}

// isRepeatOrVowelSign reports whether r is an iteration mark, length mark or vowel sign that must follow a letter.
// These are the only modifier letters used in everyday writing. Other modifier letters, such as ː and ʼ, look like
// punctuation. The vowel ะ is listed because it too looks like punctuation after a letter of another script.
func isRepeatOrVowelSign(r rune) bool {
	return strings.ContainsRune("々ーゝゞヽヾๆໆៗꩰะະ", r)
}

// canFollowScript reports whether the combining mark or modifier r may follow a letter of prevScript. prevScript is
// nil if the previous character is not a letter.
func canFollowScript(r rune, prevScript *unicode.RangeTable) bool {
	switch prevScript {
	case nil:
		return false
	case unicode.Latin, unicode.Greek, unicode.Cyrillic: // Greek letters such as ἑ, ῶ and ᾳ need no rule, because normalization has already merged them with their marks
		return isAccent(r)
	case unicode.Arabic:
		return unicode.Is(prevScript, r) || inRanges(r, 0x064B, 0x0655, 0x0670, 0x0670) // the two ranges are the Arabic vowel marks
	case unicode.Hiragana, unicode.Katakana:
		return unicode.Is(prevScript, r) || strings.ContainsRune("ーゝゞヽヾ\u3099\u309A", r)
	case unicode.Han:
		return unicode.Is(prevScript, r) || strings.ContainsRune("ーゝゞヽヾ", r)
	}
	return unicode.Is(prevScript, r)
}

// isAccent reports whether r is an accent that languages put above or below Latin, Greek and
// Cyrillic letters. Strokes through letters and lines below several letters are not accents.
func isAccent(r rune) bool {
	return inRanges(r, 0x0300, 0x0304, 0x0306, 0x030D, 0x030F, 0x030F, 0x0311, 0x0311, 0x031B, 0x031B,
		0x0323, 0x0329, 0x032D, 0x032E, 0x0330, 0x0331, 0x0358, 0x0358)
}

// decomposeVowels splits the vowels ำ and ຳ into their two parts, because PRECIS accepts only the decomposed
// form. Many Thai and Lao names contain these vowels.
func decomposeVowels(s string) string {
	return strings.ReplaceAll(strings.ReplaceAll(s, "ำ", "\u0E4Dา"), "ຳ", "\u0ECDາ")
}

// inRanges reports whether r is in any of the inclusive ranges, which are given as pairs of first and last rune.
func inRanges(r rune, bounds ...rune) bool {
	for i := 0; i < len(bounds); i += 2 {
		if bounds[i] <= r && r <= bounds[i+1] {
			return true
		}
	}
	return false
}

// looksLikePunctuation reports whether s consists only of characters that look like lines and dots. For example, 一一
// resembles the "--" that marks server notices, and ノ resembles a slash.
func looksLikePunctuation(s string) bool {
	return !strings.ContainsFunc(s, func(r rune) bool {
		return !isSeparator(r) && !isRepeatOrVowelSign(r) && !unicode.Is(unicode.M, r) && !strings.ContainsRune("一丨丶丿乀乁乛亅ㄧノ٠۰", r)
	})
}
