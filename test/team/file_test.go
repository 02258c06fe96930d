package team

import (
	"fmt"
	"slices"
	"strings"

	"golang.org/x/crypto/ssh"
	"pgregory.net/rapid"

	"moniker/fsm/id"
	"moniker/sshfront/chat/pubkey"
	"moniker/test/support/fake"
)

// credential is a plain key, or a pair of an authority and a principal. The zero value is a missing key.
type credential struct {
	holder    string // the colleague who can use it
	name      string // of the key, or the principal
	authority string // empty for a plain key
	text      string
	print     id.Fingerprint
}

func plainKey(holder, device string) credential {
	c := credential{holder: holder, name: holder + "-" + device}
	return c.withText(publicKey(c.name) + " " + c.name)
}

func pair(holder, authority string) credential {
	c := credential{holder: holder, name: holder + "@example.org", authority: authority}
	return c.withText(fmt.Sprintf("cert-authority,principals=%q %s", c.name, publicKey(authority)))
}

func (c credential) withText(text string) credential {
	keys, _ := pubkey.ParseNamed("name " + text)
	c.text, c.print = text, keys[0].Print
	return c
}

func (c credential) String() string { return strings.TrimSuffix(c.name+"/"+c.authority, "/") }

func publicKey(name string) string {
	return strings.TrimSpace(string(ssh.MarshalAuthorizedKey(fake.Key(name).PublicKey())))
}

type line struct {
	nick string
	credential
}

func (l line) String() string { return l.nick + ":" + l.credential.String() }

// file is a team file.
type file []line

// fileOf lists each credential under its holder's nickname.
func fileOf(credentials ...credential) (f file) {
	for _, c := range credentials {
		f = append(f, line{c.holder, c})
	}
	return f
}

func (f file) text() (text string) {
	for _, l := range f {
		text += l.nick + " " + l.text + "\n"
	}
	return text
}

func (f file) has(match func(line) bool) bool { return slices.ContainsFunc(f, match) }

// withSlips returns a copy of a file with up to two random mistakes.
func withSlips(t *rapid.T, f file) file {
	f = slices.Clone(f)
	for n := pick(t, "slips", 0, 1, 1, 2); n > 0 && len(f) > 0; n-- {
		i, j := index(t, "line", len(f)), index(t, "other line", len(f))
		l, other := f[i], f[j]
		switch index(t, "slip", 11) {
		case 0: // a missing line
			f = slices.Delete(f, i, i+1)
		case 1: // a missing user
			f = slices.DeleteFunc(f, func(m line) bool { return m.nick == l.nick })
		case 2: // a missing key
			f[i].credential = credential{}
		case 3: // a copied line that has kept its nickname
			f[i].nick = other.nick
		case 4: // a copied line that has kept its key
			f[i].credential = other.credential
		case 5: // swapped keys
			f[i].credential, f[j].credential = other.credential, l.credential
		case 6: // a misspelled nickname
			f[i].nick += "x"
		case 7: // a wrong authority
			f[i].credential = pair(l.nick, "hosts")
		case 8: // a file that ends after a line
			f = f[:i+1]
		case 9: // a file that ends within a nickname
			f = append(f[:i], line{nick: l.nick[:2]})
		case 10: // a file that ends within a key
			f = append(f[:i], line{l.nick, credential{name: "cut", text: l.text[:len(l.text)/2]}})
		}
	}
	return f
}

// index draws a number below n. It takes a remainder, because rapid strongly prefers the small values of a range.
func index(t *rapid.T, label string, n int) int { return rapid.IntMin(0).Draw(t, label) % n }

func pick[T any](t *rapid.T, label string, values ...T) T {
	return values[index(t, label, len(values))]
}

func oneIn(t *rapid.T, label string, n int) bool { return index(t, label, n) == n-1 }
