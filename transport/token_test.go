package transport

import (
	"strings"
	"testing"
)

func TestJoinTokenRoundTrip(t *testing.T) {
	token, err := NewJoinToken(seededRand(1))
	if err != nil {
		t.Fatal(err)
	}
	parsed, err := ParseJoinToken("  " + token.Text() + "\n")
	if err != nil || parsed != token {
		t.Errorf("came back as %v, %v, want %v", parsed, err, token)
	}
	other, _ := NewJoinToken(seededRand(2))
	if token.Key() == other.Key() || token.Key() == token.Secret {
		t.Error("the key does not come from the secret alone, or is the secret")
	}
}

// Changing, removing or swapping any character of a token must make parsing fail.
func TestMistypedTokenIsDetected(t *testing.T) {
	token, _ := NewJoinToken(seededRand(1))
	text := token.Text()
	check := func(mistyped string) {
		if mistyped == text {
			return
		}
		if _, err := ParseJoinToken(mistyped); err == nil {
			t.Errorf("%q was taken for %q", mistyped, text)
		}
	}
	for i := range text {
		check(text[:i] + text[i+1:])
		check(text[:i] + "x" + text[i+1:])
		check(text[:i] + "0" + text[i+1:])
		check(text[:i])
		if i > 0 {
			check(text[:i] + "\n" + text[i:])
			check(text[:i-1] + text[i:i+1] + text[i-1:i] + text[i+1:])
		}
	}
	check(strings.Repeat(text, 100))
}

func TestJoinTokensAreRedactedFromText(t *testing.T) {
	token, _ := NewJoinToken(seededRand(1))
	whole := token.Text()
	_, bare, _ := strings.Cut(whole, ".")
	for in, want := range map[string]string{
		"token revoke " + token.ID:                  "token revoke " + token.ID,
		"token revoke " + whole:                     "token revoke monik1." + token.ID + "...",
		"there is no token " + whole[:40] + ".":     "there is no token monik1." + token.ID + "...",
		"motd set 'use " + whole + "' --json":       "motd set 'use monik1." + token.ID + "...' --json",
		"token revoke " + strings.ToUpper(whole):    "token revoke MONIK1." + strings.ToUpper(token.ID) + "...",
		"token revoke " + bare:                      "token revoke " + token.ID + "...",
		"ban add 192.0.2.0/24 --reason 'see x.y.z'": "ban add 192.0.2.0/24 --reason 'see x.y.z'",
	} {
		if got := HideSecrets(in); got != want {
			t.Errorf("%q became %q, want %q", in, got, want)
		}
	}
}

func FuzzParseJoinToken(f *testing.F) {
	token, _ := NewJoinToken(seededRand(1))
	f.Add(token.Text())
	f.Add("monik1.a.b")
	f.Fuzz(func(t *testing.T, text string) {
		token, err := ParseJoinToken(text)
		if err == nil && token.Text() != strings.TrimSpace(text) {
			t.Fatalf("%q and %q are one token", text, token.Text())
		}
	})
}
