package pubkey

import (
	"fmt"
	"strings"
	"testing"
)

func TestPairIsParsedFromItsFingerprintAndNote(t *testing.T) {
	ca, other := newEd25519TestKey(1), newEd25519TestKey(2)
	for _, principal := range []string{"ann@example.org", "Ann Lee (SRE)", "a by authority b", strings.Repeat("a", 300)} {
		pairs, err := ParseNamed(`ann cert-authority,principals="` + principal + `" ` + ca.line)
		if err != nil {
			t.Fatal(err)
		}
		pair := pairs[0]
		line := fmt.Sprintf("ann %s %s", pair.Print, pair.Comment)
		keys, err := ParseNamed(line)
		if err != nil || len(keys) != 1 || keys[0].Print != pair.Print || keys[0].Comment != pair.Comment || keys[0].Check() != nil {
			t.Errorf("%s\nis %+v, %v", line, keys, err)
		}
		for _, next := range []string{"ben", "ben " + other.line, "ben " + other.print, "ben " + other.print + " " + pair.Comment} {
			for _, text := range []string{line + next, line + " " + next} {
				if _, err := ParseNamed(text); err == nil || !strings.Contains(err.Error(), "another key") {
					t.Errorf("%s\ngives %v, want an error for the lost line break", text, err)
				}
			}
		}
	}
}

func TestNoteAfterFingerprintKeepsItsParentheses(t *testing.T) {
	for _, note := range []string{"laptop (WORK)", "(OLD)"} {
		keys, err := ParseNamed("ann " + newEd25519TestKey(1).print + " " + note)
		if err != nil || keys[0].Comment != note || keys[0].Check() != nil {
			t.Errorf("%s is %+v, %v", note, keys, err)
		}
	}
}

func TestLineWithNoTouchRequiredIsAdmittedWithWarning(t *testing.T) {
	for options, warns := range map[string]bool{
		"": false, "pty": false, "No-Touch-Required": true, `cert-authority,no-touch-required,principals="ann"`: true,
	} {
		keys, err := ParseNamed("ann " + options + " " + newEd25519TestKey(1).line)
		if err != nil || keys[0].Check() != nil || strings.Contains(keys[0].Warning(), "needs its touch") != warns {
			t.Errorf("with %q the line is %+v, %v", options, keys, err)
		}
	}
}
