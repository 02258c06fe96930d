package team

import (
	"fmt"
	"slices"
	"strings"

	"golang.org/x/crypto/ssh"

	"moniker/fsm/id"
	"moniker/sshfront/fake"
	"moniker/sshfront/pubkey"
)

// credential is a plain key, or a pair of an authority and a principal. The zero value is a missing key.
type credential struct {
	holder    string // the colleague who can use it; empty for a wrong pair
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
	keys, err := pubkey.ParseNamed("name " + text)
	if err != nil {
		panic(err)
	}
	c.text, c.print = text, keys[0].Print
	return c
}

func publicKey(name string) string {
	return strings.TrimSpace(string(ssh.MarshalAuthorizedKey(fake.Key(name).PublicKey())))
}

type line struct {
	nick string
	credential
}

func (l line) String() string { return l.nick + ":" + strings.TrimSuffix(l.name+"/"+l.authority, "/") }

// file is a team file.
type file []line

// fileOf lists each credential under its holder's nickname.
func fileOf(credentials ...credential) (f file) {
	for _, c := range credentials {
		f = append(f, line{c.holder, c})
	}
	return f
}

func (f file) text() string {
	var text strings.Builder
	for _, l := range f {
		fmt.Fprintln(&text, l.nick, l.text)
	}
	return text.String()
}

func (f file) names(nick string) bool {
	return slices.ContainsFunc(f, func(l line) bool { return l.nick == nick })
}

func (f file) lists(c credential) bool {
	return slices.ContainsFunc(f, func(l line) bool { return l.credential == c })
}

func (f file) without(drop func(line) bool) file { return slices.DeleteFunc(slices.Clone(f), drop) }
