package pubkey

import (
	"bytes"
	"crypto/ed25519"
	"crypto/rsa"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"math/big"
	"slices"
	"strings"
	"testing"

	"golang.org/x/crypto/ssh"
	"pgregory.net/rapid"

	"moniker/sshfront/text/plain"
	"moniker/test/support/rig"
)

// testKey is a generated key in several forms.
type testKey struct {
	pub               ssh.PublicKey
	line, data, print string // the .pub line without a comment, the base64 data, and the fingerprint
}

func newTestKey(pub ssh.PublicKey) testKey {
	data := base64.StdEncoding.EncodeToString(pub.Marshal())
	return testKey{pub, pub.Type() + " " + data, data, ssh.FingerprintSHA256(pub)}
}

func privateKeyFromSeed(seed byte) ed25519.PrivateKey {
	return ed25519.NewKeyFromSeed(bytes.Repeat([]byte{seed}, ed25519.SeedSize))
}

func newEd25519TestKey(seed byte) testKey {
	pub, _ := ssh.NewPublicKey(privateKeyFromSeed(seed).Public())
	return newTestKey(pub)
}

func newRSATestKey(bits uint) testKey {
	n := new(big.Int).Lsh(big.NewInt(1), bits)
	pub, _ := ssh.NewPublicKey(&rsa.PublicKey{N: n.Sub(n, big.NewInt(1)), E: 65537})
	return newTestKey(pub)
}

func (k testKey) certificate() testKey {
	ca, _ := ssh.NewSignerFromKey(privateKeyFromSeed(99))
	cert := &ssh.Certificate{Key: k.pub, CertType: ssh.UserCert}
	_ = rig.SignCertificate(cert, ca)
	return newTestKey(cert)
}

func (k testKey) wrappedBase64(width int) string {
	return string(bytes.Join(slices.Collect(slices.Chunk([]byte(k.data), width)), []byte("\n")))
}

func (k testKey) puttyFormat(comment string) string {
	return beginBlock + "\nComment: \"" + comment + "\"\n" + k.wrappedBase64(64) + "\n" + endBlock
}

// allFormats returns the key with the given comment in every supported format.
func (k testKey) allFormats(comment string) []string {
	return []string{
		k.line + " " + comment,
		k.certificate().line + " " + comment,
		"no-port-forwarding,permitopen=\"a:1\" " + k.line + " " + comment,
		k.print + " " + comment,
		k.print + "= " + comment,
		"2048 " + k.print + " " + comment + " (RSA)",
		"256 " + k.print + " " + comment + " (ED25519-SK-CERT)",
		k.pub.Type() + " " + k.wrappedBase64(30) + " " + comment,
		k.pub.Type() + "\n" + k.wrappedBase64(72) + "\n" + comment,
		k.puttyFormat(comment),
		k.puttyFormat(comment[:2] + "\\\n" + comment[2:]),
	}
}

func summarizeParseResult(keys []Key, err error) string {
	if err != nil {
		return err.Error()
	}
	var all []string
	for _, k := range keys {
		all = append(all, strings.TrimSpace(string(k.Print)+" "+k.Comment))
	}
	return strings.Join(all, "; ")
}

func TestAllFormatsParseToSameKey(t *testing.T) {
	for _, s := range []testKey{newEd25519TestKey(1), newRSATestKey(3072)} {
		for _, text := range s.allFormats("ann@laptop") {
			keys, err := Parse(text)
			if got := summarizeParseResult(keys, err); got != s.print+" ann@laptop" || keys[0].Check() != nil || !Resembles(text) {
				t.Errorf("%s\nis %s", text, got)
			}
		}
	}
}

func TestParseIgnoresLineEndingsBOMsColoursAndWhitespace(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var text string
		var want []string
		for _, seed := range rapid.SliceOfN(rapid.Byte(), 1, 4).Draw(t, "keys") {
			s := newEd25519TestKey(seed)
			text += rapid.SampledFrom([]string{"", "\n", "# a comment\n", "#" + newEd25519TestKey(seed+1).line + "\n"}).Draw(t, "before")
			text += rapid.SampledFrom([]string{"", " ", "\ufeff", "\x1b[1;31m"}).Draw(t, "start") + rapid.SampledFrom(s.allFormats("a@b.c")).Draw(t, "form")
			text += rapid.SampledFrom([]string{"", " ", "\x1b[m"}).Draw(t, "end") + "\n"
			want = append(want, s.print+" a@b.c")
		}
		if !strings.Contains(text, beginBlock) {
			text = strings.ReplaceAll(text, " ", rapid.SampledFrom([]string{" ", "  ", "\t", "\u00a0", "\u3000"}).Draw(t, "blank"))
		}
		text = strings.ReplaceAll(text, "\n", rapid.SampledFrom([]string{"\n", "\r\n", "\r", "\r\r\n"}).Draw(t, "line end"))
		read, err := plain.ReadLiteral(strings.NewReader(text), MaxInput)
		if got := summarizeParseResult(Parse(read)); err != nil || got != strings.Join(want, "; ") {
			t.Fatalf("%q\nis %s", text, got)
		}
	})
}

// Unquoted shell expansion, xargs and ssh all split a key file into words. ParseWords must then either return the
// same keys as Parse or fail.
func TestKeyFileSplitIntoArgumentsYieldsSameKeysOrError(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var lines []string
		seeds := rapid.SliceOfN(rapid.Byte(), 1, 3).Draw(t, "keys")
		for i, seed := range seeds {
			s := newEd25519TestKey(seed)
			forms := append(s.allFormats("a@b.c"), s.line, s.print, "# "+s.line, "#"+s.line, "from=\"a\" "+s.line, "no-pty "+s.line, "command=\"a b\" "+s.line)
			if slices.Contains(seeds[:i], seed) { // do not repeat a key as a fingerprint, because the fingerprint would be parsed as that key's comment
				forms = slices.DeleteFunc(forms, func(form string) bool { return strings.Contains(form, s.print) })
			}
			lines = append(lines, rapid.SampledFrom(forms).Draw(t, "form"))
		}
		text := strings.Join(lines, "\n")
		want, _ := Parse(text)
		got, err := ParseWords(strings.Fields(text))
		same := func(a, b Key) bool { return a.Print == b.Print && (a.Check() == nil) == (b.Check() == nil) }
		if err == nil && !slices.EqualFunc(got, want, same) {
			t.Fatalf("%s\nis %s", text, summarizeParseResult(got, nil))
		}
	})
}

func TestCommandArgumentsAreParsedIntoSeparateKeys(t *testing.T) {
	a, b := newEd25519TestKey(1), newEd25519TestKey(2)
	for _, c := range []struct {
		args []string
		want string
	}{
		{[]string{a.print, b.print}, a.print + "; " + b.print},
		{[]string{a.print + " " + b.print}, a.print + "; " + b.print},
		{[]string{a.line + " ann", b.line + " ben", a.print}, a.print + " ann; " + b.print + " ben; " + a.print},
		{strings.Fields(a.line + " ann at home " + b.line), a.print + " ann at home; " + b.print},
		{strings.Fields("256 " + a.print + " no comment (ED25519) 256 " + b.print + " ben (ED25519)"), a.print + "; " + b.print + " ben"},
		{strings.Fields(a.puttyFormat("ann")), a.print + " ann"},
		{strings.Fields(a.line + " replaces " + b.print), "the comment of " + a.print + " has another key, or a part of one"},
	} {
		if got := summarizeParseResult(ParseWords(c.args)); got != c.want {
			t.Errorf("%q\nis %s", c.args, got)
		}
	}
}

func TestParseErrorsIncludeCause(t *testing.T) {
	a, b := newEd25519TestKey(1), newEd25519TestKey(2)
	secret, _ := ssh.MarshalPrivateKey(privateKeyFromSeed(1), "")
	for text, want := range map[string]string{
		string(pem.EncodeToMemory(secret)):                           "private key",
		"PuTTY-User-Key-File-3: ssh-ed25519":                         "private key",
		"-----BEGIN PUBLIC KEY-----\nMCow":                           "line 1: this is a key in the form PEM",
		"256 MD5:00:11 ann (ED25519)":                                "MD5",
		a.print[:30]:                                                 "not complete",
		a.print + " " + b.print[:30]:                                 "another key",
		a.line + " ann" + b.line + " ben":                            "another key",
		a.line + " ann " + b.line[:40]:                               "another key",
		a.line + "\n\n" + b.line[:40]:                                "line 3: this key is damaged",
		b.line[:40] + "\n" + a.line:                                  "line 1: this key is damaged",
		a.line + "\nben":                                             "line 2: this is not a key",
		"<html>\n<h1>404</h1>":                                       "line 1: this is not a key",
		"host.example " + a.line:                                     "not options",
		a.line + " ann\r" + b.line:                                   "another key",
		a.line + " \x1b]\n" + b.line[:40] + "\a":                     "line 2: this key is damaged",
		"\x1b] " + a.line + "\a" + b.line:                            "not options",
		beginBlock + "\n" + a.line + "\n" + b.data + "\n" + endBlock: "another key",
		strings.TrimSuffix(a.puttyFormat("a"), endBlock):             "PuTTY",
		beginBlock + "\n" + a.data + "\n" + b.puttyFormat("b"):       "PuTTY",
	} {
		if keys, err := Parse(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s\nis %s, want %s", text, summarizeParseResult(keys, err), want)
		}
	}
}

func TestCheckRejectsWeakKeysAndUnenforcedOptions(t *testing.T) {
	a := newEd25519TestKey(1)
	for text, want := range map[string]string{
		`from="192.0.2.1",expiry-time="20200101" ` + a.line: "option from",
		`no-user-rc,command="echo a, b" ` + a.line:          "option command",
		"No-PTY " + a.line:                              "option no-pty",
		"restrict " + a.line:                            "option restrict",
		"pty,restrict " + a.line:                        "option restrict",
		"verify-required " + a.line:                     "option verify-required",
		newRSATestKey(1024).line:                        "1024 bits",
		newRSATestKey(2047).certificate().line:          "2047 bits",
		"1024 " + a.print + " old (DSA)":                "DSA",
		"restrict,pty " + a.line:                        "<nil>",
		"no-X11-forwarding,no-touch-required " + a.line: "<nil>",
		newRSATestKey(2048).line:                        "<nil>",
	} {
		keys, err := Parse(text)
		if err != nil || !strings.Contains(fmt.Sprint(keys[0].Check()), want) {
			t.Errorf("%s\nis %+v, %v, want %s", text, keys, err, want)
		}
	}
}

func TestCertificateHasSameFingerprintsWhetherParsedOrUsedAtLogin(t *testing.T) {
	cert := newEd25519TestKey(1).certificate()
	keys, err := Parse(cert.line)
	if want := Of(cert.pub); err != nil || len(keys) != 1 || keys[0].Print != want.Print || keys[0].Certificate != want.Certificate ||
		string(want.Print) != newEd25519TestKey(1).print || string(want.Certificate) != cert.print {
		t.Errorf("the line is %+v, %v, and the login %+v", keys, err, want)
	}
}
