package team

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"golang.org/x/crypto/ssh"

	"moniker/fsm/id"
	"moniker/sshfront/chat/pubkey"
	"moniker/test/support/fake"
)

// withPublicKeys replaces the placeholders KEY1 and KEY2 in a team file.
func withPublicKeys(file string) string {
	for _, name := range []string{"KEY1", "KEY2"} {
		file = strings.ReplaceAll(file, name, strings.TrimSpace(string(ssh.MarshalAuthorizedKey(fake.Key(name).PublicKey()))))
	}
	return file
}

// secondLines maps a line that follows "ann KEY1" to a part of what describeParsed returns for the file.
var secondLines = map[string]string{
	`bob KEY2`:                  `bob keys [""] skipped []`,
	`bob`:                       `bob keys [] skipped [line 2: this line has no key]`,
	`bob:# a comment`:           `bob keys [] skipped [line 2: this line has no key]`,
	`bob from="192.0.2.1" KEY2`: `has the option from, which moniker does not enforce]`,
	`bob 1024 SHA256:` + strings.Repeat("A", 43) + ` (DSA)`: `a key of type DSA, which cannot log in]`,

	`bob cert-authority,principals="bob@example.org" KEY2 sso`:      `bob keys ["bob@example.org"] skipped []`,
	`bob PRINCIPALS="Bob B,,b\"b",Cert-Authority,no-user-rc KEY2`:   `bob keys ["Bob B" "b\"b"] skipped []`,
	`bob cert-authority,principals="bob,bob" KEY1`:                  `bob keys ["bob"] skipped []`,
	`bob cert-authority KEY2`:                                       `bob keys [] skipped [line 2: a certificate authority needs`,
	`bob cert-authority,principals="" KEY2`:                         `bob keys [] skipped [line 2: a certificate authority needs`,
	`bob cert-authority,principals=“bob” KEY2`:                      `bob keys [] skipped [line 2: a certificate authority needs`,
	`bob cert-authority,principals="a",principals="b" KEY2`:         `bob keys [] skipped [line 2: a certificate authority needs`,
	`bob cert-authority,principals="b",expiry-time="20200101" KEY2`: `has the option expiry-time, which moniker does not enforce]`,
	`bob principals="bob" KEY2`:                                     `has the option principals, which moniker does not enforce]`,

	`bob cert-authority,principals="bob" KEY2 cy KEY1`: `refused: line 2: the comment`,
	`cert-authority,principals="bob" KEY2`:             `refused: line 2: this line does not begin with a nickname`,
	`bob KEY1`:                                         `bob keys [""]`,
	`bob Not Found`:                                    `refused: line 2: this is not a key`,
	`bob,KEY2,laptop`:                                  `Each line has a nickname`,
	`bob = KEY2`:                                       `Each line has a nickname`,
}

func describeParsed(users []*User, err error) string {
	if refusal, ok := errors.AsType[*pubkey.Error](err); ok {
		return fmt.Sprintf("refused: %v. %s", refusal, refusal.Do)
	}
	last := users[len(users)-1]
	var principals []string
	for _, k := range last.Keys {
		principals = append(principals, k.Principal)
	}
	return fmt.Sprintf("%s keys %q skipped %v", last.Nick.Display, principals, last.Skipped)
}

func TestParseAcceptsSkipsOrRefusesLine(t *testing.T) {
	for line, want := range secondLines {
		if got := describeParsed(Parse(withPublicKeys("ann KEY1\n" + line))); !strings.Contains(got, want) {
			t.Errorf("%s\n got %s\nwant %s", line, got, want)
		}
	}
}

func TestParseRefusesFileWithoutUsableKey(t *testing.T) {
	if users, err := Parse("ann\nbob\n"); err == nil {
		t.Errorf("the file gives %d users", len(users))
	}
}

// The state stores the fingerprint, so a change would lock out every user of an authority.
func TestFingerprintOfAuthorityAndPrincipalIsStable(t *testing.T) {
	users, err := Parse(`ann cert-authority,principals="ann" ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f`)
	if err != nil {
		t.Fatal(err)
	}
	if got := users[0].Keys[0].Print; got != "SHA256:8pFYpSwRXxXELBLPgLKBLtwMdkpz+NlLA2jhOM2ENnA" {
		t.Errorf("the fingerprint is %s", got)
	}
}

func FuzzParseTeamFile(f *testing.F) {
	for line := range secondLines {
		f.Add("ann KEY1\n" + line)
	}
	f.Fuzz(func(t *testing.T, file string) {
		users, err := Parse(withPublicKeys(file))
		var refusal *pubkey.Error
		if err != nil && (users != nil || !errors.As(err, &refusal)) {
			t.Fatalf("%d users and the error %v", len(users), err)
		}
		for _, user := range users {
			seen := map[id.Fingerprint]bool{}
			if len(user.Keys)+len(user.Skipped) == 0 {
				t.Errorf("%s has no line", user.Nick.Display)
			}
			for _, k := range user.Keys {
				if k.Check() != nil || seen[k.Print] {
					t.Errorf("line %d has an unusable or repeated key", k.Line)
				}
				seen[k.Print] = true
			}
		}
	})
}
