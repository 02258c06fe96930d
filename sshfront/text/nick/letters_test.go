package nick

import (
	"fmt"
	"hash/crc32"
	"strings"
	"testing"
	"unicode"

	"golang.org/x/text/unicode/norm"
	"golang.org/x/text/unicode/rangetable"
	"golang.org/x/text/width"
)

// namesByLanguage returns sample personal names in their native scripts. Some are in decomposed form.
func namesByLanguage() map[string][]string {
	return map[string][]string{
		"Arabic":     {"محمد", "عائشة", "مُحَمَّد", "فَاطِمَة", "عيسىٰ", "لؤي", "رضا٢"},
		"Persian":    {"پریسا", "ژاله", "گلنار"},
		"Urdu":       {"ٹیپو", "ڈار"},
		"Hebrew":     {"אלון", "שׁוֹשַׁנָּה", "יִצְחָק", "צָהֳלָה"},
		"Thai":       {"สมชาย", "ณัฐวุฒิ", "ปิ่น", "ต่างๆ", "น้ำ", "คำ"},
		"Lao":        {"ບຸນມີ", "ຊ້າໆ", "ຄຳ"},
		"Khmer":      {"សុខា", "ចាន់ៗ", "វណ្ណៈ"},
		"Burmese":    {"အောင်", "သီတာ"},
		"Tibetan":    {"བསྟན", "རྡོརྗེ"},
		"Hindi":      {"देव", "कृष्णा", "लक्ष्मी", "ज़ोया", "अंजली", "हँस"},
		"Bengali":    {"রবীন্দ্র", "সত্যজিৎ"},
		"Gurmukhi":   {"ਗੁਰਪ੍ਰੀਤ", "ਸਿੰਘ"},
		"Gujarati":   {"મોહનદાસ"},
		"Odia":       {"ଜଗନ୍ନାଥ"},
		"Tamil":      {"தமிழ்", "கௌரி", "பொன்னி"},
		"Telugu":     {"శ్రీనివాస్"},
		"Kannada":    {"ಕೃಷ್ಣ"},
		"Malayalam":  {"മോഹൻലാൽ"},
		"Sinhala":    {"සමන්", "නුවන්"},
		"Dhivehi":    {"އަޙްމަދު"},
		"Korean":     {"김민준", "이서연"},
		"Chinese":    {"爱丽丝", "一帆", "丁一", "𠮷田"},
		"Japanese":   {"ゆき", "ガギ", "佐々木", "ローラ", "はなゝ", "すゞ", "ミーー", "金子みすゞ", "〆木", "井ノ原", "いすヾ", "太一", "漫画ー", "あ\u3099"},
		"Zhuyin":     {"ㄇㄚ"},
		"Cyrillic":   {"Андрей", "Фёдор", "Їжак", "Ґалаґан", "Ђорђе", "Ўладзімір", "Ӯғон", "Иван\u0301а", "Өлзий", "Ӂ"},
		"Greek":      {"Ανδρέας", "Ζωή", "ἙΛΈΝΗ", "ἑλένη", "ΐω", "ᾳδης"},
		"Armenian":   {"Արմեն", "Հայկ"},
		"Georgian":   {"გიორგი", "ᲒᲘᲝᲠᲒᲘ"},
		"Amharic":    {"አበበ", "ሰላም"},
		"Turkish":    {"İbrahim", "Işıl", "Gökçe", "Çağrı"},
		"Azeri":      {"Əli"},
		"Polish":     {"Łukasz", "Świętosława", "Żółć"},
		"Czech":      {"Jiří", "Růžena"},
		"Hungarian":  {"Győző"},
		"Romanian":   {"Ștefan", "Ţepeş"},
		"Maltese":    {"Ħamrun", "Ġorġ"},
		"Latvian":    {"Ķēniņš"},
		"Lithuanian": {"Žydrūnas", "ąžuo\u0303las", "vi\u0307\u0301lkas", "į\u0307\u0303"},
		"Vietnamese": {"Nguyễn", "Đặng", "Trưởng", "Quỳnh", "Hậu"},
		"Yoruba":     {"Ṣọlá", "Adébáyọ̀", "ẹ\u0301", "Bọ́lá", "e\u0329\u0301"},
		"Hausa":      {"Ɗanjuma", "ɓaure", "Ƙasimu", "Ƴan"},
		"Ewe":        {"Kɔfi", "Ɖela", "Yaʋa", "Eƒe", "Ŋutɔ"},
		"Igbo":       {"Ịfeọma", "Ụzọ"},
		"Irish":      {"Seán", "Ó-Briain", "Sinéad", "Ċaoiṁín"},
		"Icelandic":  {"Þórður", "Ægir"},
		"German":     {"Müller", "Groß", "Jörg"},
		"Catalan":    {"Núria", "Àngel"},
		"Navajo":     {"Yázhį́"},
		"Taiwanese":  {"Bo\u030dk", "Ngo\u0302\u0358"},
		"Marshall":   {"M̧ajōl"},
	}
}

func TestNamesOfManyLanguagesAreAccepted(t *testing.T) {
	for of, names := range namesByLanguage() {
		for _, s := range names {
			for _, s := range []string{s, norm.NFD.String(s), strings.ToUpper(s), strings.ToLower(s)} {
				if n, err := Parse(s); err != nil {
					t.Errorf("%s: %s %+q: %v", of, s, s, err)
				} else {
					checkParseInvariants(t, s)
					if norm.NFC.String(s) != n.Display {
						t.Errorf("%s: %s %+q is shown as %+q", of, s, s, n.Display)
					}
				}
			}
		}
	}
}

func TestNamesThatLookLikePunctuationAreRejected(t *testing.T) {
	const hint = ". Use 1 to 24 letters or digits, and - _ . between them."
	in := func(shown string) string { return shown + " cannot be in a nickname" + hint }
	first := func(shown string) string { return shown + " cannot be first in a nickname" + hint }
	all := func(shown string) string { return "A nickname cannot consist only of strokes such as " + shown + hint }
	for s, want := range map[string]string{
		"ⲻⲻ": in(`"ⲻ"`), "ᐨᐨ": in(`"ᐨ"`), "ꓺ": in(`"ꓺ"`), "ꓺꓺ": in(`"ꓺ"`), "aᐨb": in(`"ᐨ"`), "a᭒": in(`"᭒"`), // rarely used scripts
		"ǃbob": in(`"ǃ"`), "ǀbob": in(`"ǀ"`), "bobʔ": in(`"ʔ"`), "bobɁ": in(`"Ɂ"`), "ꟷꟷ": in(`"ꟷ"`), "aꞌ": in(`"ꞌ"`), "ꞏa": in(`"ꞏ"`), "कॽ": in(`"ॽ"`), // phonetic and historic letters
		"aliceː": in(`"ː"`), "aliceʼ": in(`"ʼ"`), "ʻalice": in(`"ʻ"`), "ˉˉ": in(`"ˉ"`), "՚ա": in(`"՚"`), "ՙա": in(`"ՙ"`), "بـب": in(`"ـ"`), "бꙿ": in(`"ꙿ"`), "カ〱": in(`"〱"`), // modifier letters that look like punctuation
		"一": all(`"一"`), "一一": all(`"一"`), "一-一": all(`"一"`), "一ー": all(`"一"`), "ノノ": all(`"ノ"`), "丨": all(`"丨"`), "ㄧㄧ": all(`"ㄧ"`),
		"ノ\u3099ノ\u3099": all(`"ノ"`), "一ヽ": all(`"一"`), "丶_丿": all(`"丶"`), "۰۰": all(`"۰"`),
		"ーー": first(`"ー"`), "ｰｰ": first(`"ー"`), "々": first(`"々"`), "ヽヽ": first(`"ヽ"`), "ๆ": first(`"ๆ"`),
		"aー": `"ー" cannot follow "a" in a nickname` + hint, "ラ-ー": `"ー" cannot follow "-" in a nickname` + hint, "bobะ": `"ะ" cannot follow "b" in a nickname` + hint,
		"bobๆ": `"ๆ" cannot follow "b" in a nickname` + hint, "김々": `"々" cannot follow "김" in a nickname` + hint,
	} {
		if n, err := Parse(s); err == nil {
			t.Errorf("%q is a name: %+v", s, n)
		} else if err.Error() != want {
			t.Errorf("%q: %s\nwant %s", s, err, want)
		}
	}
}

func TestLettersOfSpecialistNotationsAreRejectedInNicknames(t *testing.T) {
	for _, r := range "ǀǁǂǃɁɂɚɝʔʕʘʬ॓ॽᲀᴀᴖᶐⅎℲↃↄꙀꚙꜢꞌꞏꟷꣲꬰꭠ\U0001B002\U0001AFF0\U0001DF00\U0001D173\u05C4\u05C5\u0898\u08CA\u08F0\uFB1E\U00010EFD" {
		for _, before := range []string{"a", "б", "क", "ب", "א"} {
			if n, err := Parse(before + string(r)); err == nil || before == "a" && !strings.Contains(err.Error(), quoteRune(r)) {
				t.Errorf("U+%04X: %+v, %v", r, n, err)
			}
		}
	}
}

func TestCombiningMarksMustMatchBaseScript(t *testing.T) {
	for mark, bases := range map[string]string{
		"\u05B0": "eжωبक", "\u0655": "eжωאक", "\u064E": "eא", "\u3099": "eж界가", "\u0E34": "eא", "\u0903": "eব", // marks of a different script
		"\u0332": "eжωبאकา", "\u0333": "e", "\u0305": "e", "\u0334": "e", "\u0335": "e", "\u0336": "ж", "\u0337": "o", "\u0338": "o", "\u20D2": "e", // underlines, overlines and strike-throughs
		"\u0483": "eж", "\u0484": "ж", "\u2DE0": "ж", "\u0363": "e", "\u1DC4": "e", "\u1AB0": "e", "\u0361": "e", // phonetic and historic marks
		"\u0591": "א", "\u05BD": "א", "\u06D6": "ب", "\u0610": "ب", "\u0951": "क", "\u1CD0": "क", "\uA8E0": "क", // marks for reciting scripture
		"\u0301": "אبक가界1-", "\u0313": "eж", "\u0345": "e", "\u1CF7": "क", "\u302A": "界", "\U0001D165": "e",
	} {
		for _, base := range bases {
			s := "a" + string(base) + mark + "a"
			if isRightToLeft(base) {
				s = string(base) + mark + string(base)
			} else if base != '-' && base != '1' && base != 'า' {
				s = string(base) + mark
			}
			_, err := Parse(s)
			follow, never := errMisplacedMark([]rune(mark)[0], base), errNotAllowed([]rune(mark)[0])
			if err == nil || err.Error() != follow.Error() && err.Error() != never.Error() {
				t.Errorf("%+q: %v, want: %v", s, err, follow)
			}
		}
	}
}

func TestInvisibleMarksDoNotMakeNamesDifferent(t *testing.T) {
	for base, alike := range map[string][]string{
		"alice": {"ali\u0307ce", "alİce", "alі\u0307ce", "ali\u0307\u0307ce", "ali\u0307\u0307\u0307ce",
			"alı\u0307ce", "alɩ\u0307ce", "alι\u0307ce", "ali\u0358ce", "ALİCE"},
		"Ibrahim": {"İbrahim", "ibrahi\u0307m", "ıbrahım", "IBRAHİM"},
		"alịce":   {"ali\u0323\u0307ce", "ali\u0307\u0323ce"},
		"vílkas":  {"vi\u0307\u0301lkas", "vi\u0301\u0307lkas"},
		"jan":     {"j\u0307an", "ј\u0307an", "ȷan", "ȷ\u0307an"},
		"į":       {"į\u0307"},
		"é":       {"e\u0301\u0301", "é\u0301\u0301"},
		"ạ":       {"a\u0323\u0323"},
		"אָ":      {"א\u05b8\u05b8"},
		"ix":      {"i\u0307x", "İx"},
		"ẹ\u0301": {"e\u0329\u0301"},
		"น้ำ":     {"น\u0e49\u0e4dา", "นํ\u0e49า"},
		"ນ້ຳ":     {"ນ\u0ec9\u0ecdາ", "ນ\u0ecd\u0ec9າ"},
	} {
		a := mustParse(t, base)
		for _, s := range alike {
			if b := mustParse(t, s); !Alike(a, b) || !Alike(b, a) {
				t.Errorf("%+q %+q and %+q %+q are not alike", base, a, s, b)
			}
		}
	}
	for _, pair := range [][2]string{{"e", "ė"}, {"alice", "alicė"}, {"ž", "z\u0307"}, {"i", "ï"}, {"io", "iȯ"}, {"ą\u0301", "ą"}, {"काल", "काााल"}} {
		if Alike(mustParse(t, pair[0]), mustParse(t, pair[1])) {
			t.Errorf("%q and %q are alike", pair[0], pair[1])
		}
	}
}

// forEachAllowedRune calls yield for each character allowed in nicknames, together with a nickname that contains it.
// A character that cannot start a nickname is placed after a suitable letter. Han and Hangul characters are only
// sampled.
func forEachAllowedRune(yield func(r rune, n Nickname)) {
	some := map[*unicode.RangeTable]string{} // one sample letter per script
	for r := range rune(0x3100) {
		if of := recommendedScript(r); of != nil && unicode.Is(unicode.Lo, r) && isAllowedRune(r) {
			some[of] = string(r)
		}
	}
	rangetable.Visit(rangetable.Assigned(unicodeVersion), func(r rune) {
		if !isAllowedRune(r) || r%100 != 0 && r >= 0x4E80 && unicode.In(r, unicode.Hangul, unicode.Han) {
			return
		}
		for _, before := range []string{"", some[recommendedScript(r)], "a", "ω", "ب", "カ"} {
			if n, err := Parse(before + string(r)); err == nil {
				yield(r, n)
				return
			}
		}
	})
}

// No allowed letter may look like punctuation, except for a few that real words require.
func TestLettersDoNotLookLikePunctuation(t *testing.T) {
	const needed = "\u0903\u0A83-_.ײיくノ丶丿\U00021FE8٠۰ƁƇƊƓƘƠơƤƬƳҐґð\u05F1"
	forEachAllowedRune(func(r rune, n Nickname) {
		look := skeleton(norm.NFC.String(width.Fold.String(string(r))))
		sign := func(c rune) bool { return !unicode.In(c, unicode.L, unicode.M, unicode.Nd) }
		if strings.ContainsFunc(look, sign) && !strings.ContainsAny(norm.NFKD.String(string(r)), needed) {
			t.Errorf("U+%04X, in %s, looks like %s", r, n.Display, look)
		}
	})
}

// The test pins a checksum of all allowed characters and their canonical forms. If a new version of Go or of a
// library changes the checksum, nodes built with different versions may disagree about nicknames. In that case,
// change this package to restore the old results.
func TestAllowedLettersAndTheirCanonicalFormsDoNotChange(t *testing.T) {
	h, unfolded, letters := crc32.NewIEEE(), crc32.NewIEEE(), 0
	forEachAllowedRune(func(r rune, n Nickname) {
		letters++
		fmt.Fprintf(h, "%x %q\n", r, n)
		fmt.Fprintf(unfolded, "%x %q\n", r, Unfolded(n))
	})
	const want = "12235 letters, 64c39de1, unfolded e5b7c5d9"
	if got := fmt.Sprintf("%d letters, %08x, unfolded %08x", letters, h.Sum32(), unfolded.Sum32()); got != want {
		t.Errorf("%s, want %s", got, want)
	}
}
