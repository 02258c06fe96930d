package keycode

import (
	"math"
	"slices"
	"strings"
	"testing"
)

func TestPairingProofDoesNotRevealPairingCode(t *testing.T) {
	if bits := Symbols * math.Log2(float64(len(alphabet))); bits < 60 {
		t.Errorf("a code has %.1f bits", bits)
	}
	seen := map[Code]bool{}
	used := map[rune]bool{}
	for range 1000 {
		c := New()
		if seen[c] || len(c) != Symbols {
			t.Fatalf("%q is a duplicate, or too short", c)
		}
		seen[c] = true
		for _, r := range c {
			used[r] = true
		}
	}
	if len(used) != len(alphabet) {
		t.Errorf("%d symbols are used of %d", len(used), len(alphabet))
	}
	c := Code("K7QM2XWD9FHT")
	a, b := c.Proof("one"), c.Proof("another")
	if a == b || a == Code("K7QM2XWD9FHV").Proof("one") || a != c.Proof("one") {
		t.Error("a proof does not depend on both the code and the cluster")
	}
	if strings.Contains(string(a[:]), string(c)) {
		t.Error("a proof contains the code")
	}
}

func TestParseToleratesCaseSeparatorsAndLookalikes(t *testing.T) {
	const want = Code("K7QM10WD9FHT")
	for _, typed := range []string{
		want.String(), "K7QM10WD9FHT", "k7qm-10wd-9fht", " k7 qm-iowd 9fht ", "K7QMLOWD9FHT",
	} {
		if got, ok := Parse(typed); !ok || got != want {
			t.Errorf("%q is read as %q, %v", typed, got, ok)
		}
	}
	for _, typed := range []string{"", "K7QM10WD9FH", "K7QM10WD9FHTX", "K7QM10WD9FHU", "K7QM 10WD 9FH\u00e9", "k7qm_10wd_9fht"} {
		if got, ok := Parse(typed); ok {
			t.Errorf("%q is read as %q", typed, got)
		}
	}
}

func TestNicknamesAreNotMistakenForPairingCodes(t *testing.T) {
	for typed, want := range map[string]bool{
		New().String():             true,
		"k7qm-2xwd-9fht":           true,
		"abcd efgh jkmn":           true, // nicknames cannot contain spaces
		"K7QM2XWD9FHT":             true,
		"k7qm2xwd9fht":             true,
		"mary-anne-rose":           false,
		"alice1234567":             false,
		"bartholemew1":             false,
		"anna-mary-smith":          false,
		"al-ice-1234567":           false,
		"":                         false,
		"you are here by the door": false,
	} {
		if _, got := Looks(typed); got != want {
			t.Errorf("%q is taken for a code: %v", typed, got)
		}
	}
}

func TestMessagesAreNotMistakenForPairingCodes(t *testing.T) {
	for range 1000 {
		c := New()
		if _, got := Said(c.String()); !got && strings.ContainsAny(string(c), "ABCDEFGHJKMNPQRSTVWXYZ") {
			t.Fatalf("%q is taken for a message", c)
		}
	}
	for line, want := range map[string]bool{
		"k7qm-2xwd-9fht":      true,
		" k7qm 2xwd 9fht ":    true,
		"k7qm2xwd9fht":        true,
		"K7QM 2XWD 9FHT":      true,
		"ABCD EFGH JKMN":      true,
		"come here soon":      false,
		"1200 1300 1400":      false,
		"room 1200 1300":      false,
		"it is k7qm2xwd9fht":  false,
		"K7QM 2XWD 9FHT, bob": false,
	} {
		if _, got := Said(line); got != want {
			t.Errorf("%q is taken for a code: %v", line, got)
		}
	}
}

func TestNumberOfPairingCodesFoundInTextIsLimited(t *testing.T) {
	text := strings.Repeat("a1b2c3d4e5f6 0123456789ab that they have ", 90) + "K7QM 2XWD 9FHT"
	if got := In(text); len(got) == 0 || len(got) > maxCandidates || slices.Contains(got, "") {
		t.Errorf("In(%q) = %q, want 1 to %d candidates, none of them empty", text, got, maxCandidates)
	}
}

func TestCodeWithOneTypoResemblesCode(t *testing.T) {
	for input, want := range map[string]bool{
		"41ZG6J7VZ8A":     true,
		"41zg6j7vz8abx":   true,
		"41ZG-6J7-Z8AB":   true,
		"41ZG 6J7U Z8AB":  true,
		"ZGYN-78M5DQ9":    true,
		"johnsmith1990":   false,
		"back from 10min": false,
		"WHAT THE HECK":   false,
		"INC00123456":     false,
		"41ZG6J7VZ8":      false,
		"christopher":     false,
		"lunch at 12pm":   false,
		"room 120 1300":   false,
		"GOOD MORNING":    false,
		"13800138000":     false,
		"alice_199999":    false,
	} {
		if got := Resembles(input); got != want {
			t.Errorf("%q resembles a code: %v", input, got)
		}
	}
}

func TestEveryNewCodeResemblesCodeAfterOneTypo(t *testing.T) {
	for range 200 {
		code := New()
		for _, typed := range []string{code.String(), strings.ToLower(string(code))} {
			for i := range typed {
				for _, typo := range []string{"", "x", "7", typed[i:i+1] + "x"} {
					if input := typed[:i] + typo + typed[i+1:]; typed[i] != ' ' && !Resembles(input) {
						t.Fatalf("%q does not resemble the code %s", input, code)
					}
				}
			}
		}
	}
}
