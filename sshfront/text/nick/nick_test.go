package nick

import (
	"strings"
	"sync"
	"testing"
	"unicode/utf8"

	"pgregory.net/rapid"
)

func mustParse(t testing.TB, s string) Nickname {
	t.Helper()
	n, err := Parse(s)
	if err != nil {
		t.Fatalf("Parse(%q): %v", s, err)
	}
	return n
}

func TestConfusableNicknamesAreDetectedAsLookAlikes(t *testing.T) {
	for base, alike := range map[string][]string{
		"alice":   {"alice", "ALICE", "Alice", "аlice", "аLICE", "АLICE", "ａｌｉｃｅ", "ＡＬＩＣＥ", "a1ice", "aIice", "alicе", "аliсе"},
		"Bob":     {"bob", "BOB", "b0b", "Воb", "воb"},
		"mallory": {"мallory", "Мallory"}, // Cyrillic letters that look like Latin small capitals
		"kath":    {"кath", "каth", "kатh", "katн", "катн"},
		"müller":  {"mu\u0308ller", "MÜLLER"},
		"σίσυφος": {"ΣΊΣΥΦΟΣ"},
		"straße":  {"STRASSE", "Straẞe"},
	} {
		a := mustParse(t, base)
		for _, s := range alike {
			b := mustParse(t, s)
			if !Alike(a, b) || !Alike(b, a) {
				t.Errorf("%q %+v and %q %+v are not alike", base, a, s, b)
			}
		}
	}
}

func TestDifferentNamesAreNotAlike(t *testing.T) {
	names := []string{"alice", "alice2", "bob", "carol", "mallory", "bob-at-home", "modern", "modem",
		"n1", "n2", "борис", "爱丽丝", "אלון", "محمد", "देव", "สมชาย", "ゆき"}
	for i, x := range names {
		for _, y := range names[:i] {
			if Alike(mustParse(t, x), mustParse(t, y)) {
				t.Errorf("%s and %s are alike", x, y)
			}
		}
	}
}

func TestDisplayFormPreservesCaseAndIsNFC(t *testing.T) {
	for in, want := range map[string]string{"McKay": "McKay", "ＭｃＫａｙ": "McKay", "u\u0308": "ü", "ｶﾞｷﾞ": "ガギ"} {
		if got := mustParse(t, in).Display; got != want {
			t.Errorf("%q is shown as %q, want %q", in, got, want)
		}
	}
	if got := mustParse(t, "McKay").Key; got != "mckay" {
		t.Errorf("key %q", got)
	}
}

func TestParseErrorsDescribeProblem(t *testing.T) {
	const hint = " Use 1 to 24 letters or digits, and - _ . between them."
	for in, want := range map[string]string{
		":":                          `":" cannot be in a nickname.` + hint,
		"a:b":                        `":" cannot be in a nickname.` + hint,
		"a b":                        `" " cannot be in a nickname.` + hint,
		"":                           `A nickname cannot be empty.` + hint,
		"-a":                         `"-" cannot be first or last in a nickname.` + hint,
		"a.":                         `"." cannot be first or last in a nickname.` + hint,
		"--":                         `"-" cannot be first or last in a nickname.` + hint,
		"a\u202eb":                   `U+202E cannot be in a nickname.` + hint,
		"a\u200bb":                   `U+200B cannot be in a nickname.` + hint,
		"a\u200db":                   `U+200D cannot be in a nickname.` + hint,
		"a\ufeff":                    `U+FEFF cannot be in a nickname.` + hint,
		"a\tb":                       `U+0009 cannot be in a nickname.` + hint,
		"a\x1b[m":                    `U+001B cannot be in a nickname.` + hint,
		"a\u0085":                    `U+0085 cannot be in a nickname.` + hint,
		"a\u00a0":                    `U+00A0 cannot be in a nickname.` + hint,
		"😀":                          `"😀" cannot be in a nickname.` + hint,
		"a\u3164":                    `U+3164 cannot be in a nickname.` + hint,
		"a\u034f":                    `U+034F cannot be in a nickname.` + hint,
		"x²":                         `"²" cannot be in a nickname.` + hint,
		"𝐚lice":                      `"𝐚" cannot be in a nickname.` + hint,
		"a\u0378":                    `U+0378 cannot be in a nickname.` + hint,
		"a\U0001e6c0":                "\"\U0001e6c0\" cannot be in a nickname." + hint, // a letter of Unicode 17
		"\u0301a":                    `U+0301 cannot be first in a nickname.` + hint,
		"ba\u0324\u0325\u032d\u032e": `U+032E cannot be in a nickname.` + hint,
		"\xff":                       `That nickname is not valid text.` + hint,
		`a"b`:                        `'"' cannot be in a nickname.` + hint,
		strings.Repeat("a", 25):      `That nickname has 25 letters.` + hint,
		strings.Repeat("界", 25):      `That nickname has 25 letters.` + hint,
		strings.Repeat("a", 1<<20):   `That nickname is too long.` + hint,
		"aאב":                        `A nickname cannot mix letters that are written from left to right and from right to left.`,
		"אבa":                        `A nickname cannot mix letters that are written from left to right and from right to left.`,
		"1אב":                        `A nickname that is written from right to left must start with a letter, end with a letter or digit, and have digits of one kind only.`,
	} {
		if n, err := Parse(in); err == nil {
			t.Errorf("%.40q is a name: %+v", in, n)
		} else if err.Error() != want {
			t.Errorf("%.40q: %s\nwant %s", in, err, want)
		}
	}
}

func TestNameMayHave24Letters(t *testing.T) {
	for _, l := range []string{"a", "界", "é", "𠮷", "נ"} {
		mustParse(t, strings.Repeat(l, MaxLetters))
	}
}

func TestServiceNicknamesAndLookAlikesAreReserved(t *testing.T) {
	for _, s := range []string{"admin", "Admin", "ADMIN", "аdmin", "operator", "0perator", "server",
		"moniker", "Moniker", "system", "ѕystem", "root", "r00t", "ｒｏｏｔ",
		"NickServ", "NICKSERV", "ChanServ", "AuthServ", "H0stServ", "OperServ"} {
		if !Reserved(mustParse(t, s)) {
			t.Errorf("%s is not reserved", s)
		}
	}
	for _, s := range []string{"alice", "rooted", "administer", "servers"} {
		if Reserved(mustParse(t, s)) {
			t.Errorf("%s is reserved", s)
		}
	}
}

func TestSuggestIncrementsNumericSuffix(t *testing.T) {
	long := strings.Repeat("a", MaxLetters-2) + "-b"
	for _, c := range []struct{ name, want string }{
		{"alice", "alice2"}, {"Alice2", "Alice3"}, {"alice9", "alice10"}, {"bob1999", "bob19992"}, {"7", "72"},
		{long, strings.Repeat("a", MaxLetters-2) + "2"}, {strings.Repeat("界", MaxLetters), strings.Repeat("界", MaxLetters-1) + "2"}, {"אלון", "אלון2"},
		{strings.Repeat("0", MaxLetters-1) + "2", strings.Repeat("0", MaxLetters-1) + "3"}, // the suffix 2 is skipped, because shortening the nickname and appending 2 would reproduce the original
	} {
		n, ok := Suggest(mustParse(t, c.name), func(Nickname) bool { return false })
		if !ok || n.Display != c.want {
			t.Errorf("%s: %q %v, want %q", c.name, n.Display, ok, c.want)
		}
	}
	n, ok := Suggest(mustParse(t, "alice"), func(n Nickname) bool { return len(n.Key) == len("alice2") })
	if !ok || n.Display != "alice10" {
		t.Errorf("alice2 to alice9 are taken: %q %v", n.Display, ok)
	}
	tries := 0
	if n, ok := Suggest(mustParse(t, "alice"), func(Nickname) bool { tries++; return true }); ok || tries > 100 {
		t.Errorf("all taken: %q after %d tries", n.Display, tries)
	}
}

func TestParseIsSafeForConcurrentUse(t *testing.T) {
	want := mustParse(t, "аLICE")
	var wg sync.WaitGroup
	for range 8 {
		wg.Go(func() {
			for range 200 {
				if n, err := Parse("аLICE"); n != want || err != nil {
					t.Errorf("Parse = %+v, %v, want %+v", n, err, want)
				}
			}
		})
	}
	wg.Wait()
}

func checkParseInvariants(t interface{ Fatalf(string, ...any) }, s string) {
	n, err := Parse(s)
	if err != nil {
		if n != (Nickname{}) || !utf8.ValidString(err.Error()) || len(err.Error()) > 200 {
			t.Fatalf("Parse(%q) = %+v, %v", s, n, err)
		}
		return
	}
	if again, err := Parse(n.Display); again != n {
		t.Fatalf("Parse(%q) = %+v, its display gives %+v, %v", s, n, again, err)
	}
	if again, err := Parse(n.Key); again.Key != n.Key {
		t.Fatalf("Parse(%q) = %+v, its key gives %+v, %v", s, n, again, err)
	}
	if len(n.Display) > MaxBytes || len(n.Key) > MaxBytes || len(n.Key) == 0 || max(len(n.Skeletons[0]), len(n.Skeletons[1])) > MaxSkeletonBytes {
		t.Fatalf("Parse(%q) = %+v is out of bounds", s, n)
	}
	if m, ok := Suggest(n, func(Nickname) bool { return false }); ok && (len(m.Display) > MaxBytes || m.Key == n.Key) {
		t.Fatalf("Suggest(%q) = %+v", s, m)
	}
}

func TestParseIsIdempotentAndBounded(t *testing.T) {
	letter := rapid.OneOf(rapid.Rune(), rapid.RuneFrom([]rune("aAzİıſßẞΣςσǅŉΐЖжאבם١٢3ｶﾞ가각가界-_.\u0301\u0327\u0345")))
	rapid.Check(t, func(t *rapid.T) { checkParseInvariants(t, string(rapid.SliceOfN(letter, 0, 30).Draw(t, "name"))) })
	rapid.Check(t, func(t *rapid.T) {
		checkParseInvariants(t, rapid.StringMatching(`[\p{L}\p{Nd}][\p{L}\p{Mn}\p{Nd}._-]{0,5}\p{L}`).Draw(t, "name"))
	})
}

func FuzzParse(f *testing.F) {
	for _, s := range []string{"alice", "аLICE", "ａ", "İ", "ΣΑΣ", "אב1", "a\u202e", "ﾞ", "ẞ", "क्षि", "i\u0307x", "ラーー",
		"น้ำ", "ก\u0e49\u0e49\u0e4dา", "一", "a\u05b0", "000000000000000000000002"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) { checkParseInvariants(t, s) })
}

func BenchmarkParse(b *testing.B) {
	b.ReportAllocs()
	for b.Loop() {
		if _, err := Parse("аLICE"); err != nil {
			b.Fatal(err)
		}
	}
}

func TestRefusalOfLeadingDigitStatesCause(t *testing.T) {
	for _, rest := range []string{strings.Repeat("中", 23), "中", "é"} {
		if _, err := Parse("4" + rest); err == nil || !strings.Contains(err.Error(), "starts with a digit") {
			t.Errorf("Parse(4%s) = %v, want the leading digit refused", rest, err)
		}
		if _, err := Parse(rest + "4"); err != nil {
			t.Errorf("Parse(%s4) = %v, want no error", rest, err)
		}
	}
	if _, err := Parse("4you"); err != nil {
		t.Error(err)
	}
}
