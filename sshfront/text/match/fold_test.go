package match

import (
	"math/rand/v2"
	"strings"
	"testing"
	"unicode"

	"golang.org/x/text/unicode/norm"

	"moniker/sshfront/text/nick"
)

func TestEquivalentSpellingsFoldToSameString(t *testing.T) {
	for _, spellings := range []string{
		"cafe|café|CAFE\u0301|ｃａｆé", "reunion|reunión", "lodzi|Łodzi", "isik|Işık|ışık|IŞIK", "istanbul|İSTANBUL",
		"strasse|Straße|STRAẞE", "soren|Søren", "coeur|CŒUR", "da nang|Đà\u00a0Nẵng", "file|ﬁle|fi\u00adle|𝐟𝐢𝐥𝐞",
		"ΠΡΟΣΟΧΗ|προσοχή", "ΣΟΦΟΣ|σοφός", "ωδη|ᾠδή", "отчет|ОТЧЁТ", "замок|за\u0301мок",
		"احمد|أحمد|أَحْمَد|احـــمد", "مدرسة|مدرسه", "علي|على|علی", "كتاب|کتاب", "لا|ﻻ", "409|٤٠٩|۴۰۹", "میروم|می\u200cروم",
		"שלום|שָׁלוֹם|\u200fשלום", "צה״ל|צה\"ל", "会议|會議", "青|靑", "ガス|ｶﾞｽ|カ\u3099ス", "각|\u1100\u1161\u11a8",
		"don't|don’t|don´t|donʼt", `"a"|“a”|„a“|«a»`, "10-12|10–12|10\u201112|10−12", "...|…", "❤|❤\ufe0f",
	} {
		all := strings.Split(spellings, "|")
		for _, s := range all {
			if Fold(s) != Fold(all[0]) {
				t.Errorf("%q is %q, but %q is %q", s, Fold(s), all[0], Fold(all[0]))
			}
		}
	}
}

func TestFoldDoesNotConflateDistinctWords(t *testing.T) {
	for text, word := range map[string]string{
		"ข้าว": "ขาว", "นำ": "นา", "कुल": "कल", "ज़रा": "जरा", "கொடி": "கெ", "かぎ": "かき", "パン": "ハ", "カー": "-",
		"각": "가", "ㅋㅠ": "큐", "≠": "=", "a¨b": " ", "сор": "cop", "corn": "com",
	} {
		if strings.Contains(Fold(text), Fold(word)) {
			t.Errorf("%q has %q", text, word)
		}
	}
}

func TestFoldIgnoresCaseAndNormalizationForEveryRune(t *testing.T) {
	for r := range rune(0x32400) {
		s := string(r)
		want := Fold(s)
		spellings := []string{want, strings.ToLower(s), norm.NFD.String(s), string(nick.FoldHan(r))}
		if unicode.IsLetter(r) {
			spellings = append(spellings, strings.ToUpper(s))
		}
		for _, other := range spellings {
			if other != s && Fold(other) != want {
				t.Errorf("%+q is %+q, but %+q is %+q", s, want, other, Fold(other))
			}
		}
	}
}

func TestNicknameAndItsCanonicalFormFoldToSameString(t *testing.T) {
	names := []string{"น้ำ", "น\u0e4d\u0e49า", "ນ້ຳ", "ໜອງ", "İpek", "ΣΟΦΟΣ", "ｶﾞｽ"}
	for r := range rune(0x3400) {
		names = append(names, string(r), string(r+0xcc00))
	}
	for _, typed := range names {
		if n, err := nick.Parse(typed); err == nil && (Fold(n.Key) != Fold(typed) || Fold(typed) == "") {
			t.Errorf("%+q is %+q, and its key is %+q", typed, Fold(typed), Fold(n.Key))
		}
	}
}

func TestFoldedTextMapsEachLetterToOriginal(t *testing.T) {
	seed := rand.Uint64()
	random := rand.New(rand.NewPCG(seed, 0))
	parts := strings.Split("aE ßİ\u0301\u0338=ﬃ會𠮷ｶﾞか\u3099가\u1100\u1161\u11a8ㅋน\u0e49\u0e38ำக\u0bc6\u0bbeأ\u064e\u200d\xff", "")
	for range 3_000 {
		text := ""
		for range random.IntN(10) {
			text += parts[random.IntN(len(parts))]
		}
		f, letters := newFoldedText(text), ""
		for i := range len(f.text) {
			if i == 0 || f.offsets[i] != f.offsets[i-1] {
				from, to := f.originalRange(i, i+1)
				letters += Fold(text[from:to])
			}
		}
		if want := Fold(text); f.text != want || letters != want || Fold(want) != want {
			t.Fatalf("seed %d: %+q is %+q, by letters %+q, want %+q", seed, text, f.text, letters, want)
		}
	}
}

func BenchmarkFold(b *testing.B) {
	for name, text := range map[string]string{
		"ASCII": "The disk is full again ", "Latin": "Le café n’est pas prêt ", "Cyrillic": "Отчёт будет завтра ",
		"Chinese": "我们昨天晚上升级了整个集群，", "Thai": "พรุ่งนี้ประชุมที่ห้องน้ำเงิน", "Hindi": "कल सुबह बैठक ज़रूर होगी ",
	} {
		text = strings.Repeat(text, 3)
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				Fold(text)
			}
		})
	}
}

// findFolded skips most offsets as an optimization. The test compares it with a naive search that tries every offset.
func TestOptimizedFoldedSearchAgreesWithNaiveSearch(t *testing.T) {
	letters := []string{"k", "K", "\u212a", "i", "I", "\u0130", "ı", "é", "É", " ", ".", "_", "1", "你", "伱", "ｋ", "\xff", "\u0301"}
	r := rand.New(rand.NewPCG(1, 1))
	some := func(n int) string {
		s := ""
		for range n {
			s += letters[r.IntN(len(letters))]
		}
		return s
	}
	found := 0
	for range 200_000 {
		text, word := some(r.IntN(12)), some(r.IntN(3))
		from, to := findFolded(text, word, 0)
		wantFrom, wantTo := -1, -1
		for i := range len(text) {
			if n := loadFoldTable().matchPrefixLen(text[i:], word); n > 0 && (i == 0 || isRuneStart(text, i)) {
				wantFrom, wantTo = i, i+n
				break
			}
		}
		if from != wantFrom || to != wantTo {
			t.Fatalf("%q in %q: %d to %d, want %d to %d", word, text, from, to, wantFrom, wantTo)
		}
		if from >= 0 {
			found++
		}
	}
	if found < 1000 {
		t.Errorf("only %d names were found", found)
	}
}

// isRuneStart reports whether a rune of text starts at i.
func isRuneStart(text string, i int) bool {
	for at := range text {
		if at == i {
			return true
		}
	}
	return false
}

func TestFoldedTextWithOffsetsEqualsFold(t *testing.T) {
	for _, text := range []string{"", "Abc", "CAFE\u0301 ｃａｆé", "ｶﾞｽ ﾊﾟ", "Σοφός", "ﾞ", "e\u0301\u0301x", "각 각", "\xff"} {
		if got := newFoldedText(text); got.text != Fold(text) {
			t.Errorf("%q: %q, and %q", text, got.text, Fold(text))
		}
	}
}
