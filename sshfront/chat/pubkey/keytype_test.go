package pubkey

import (
	"encoding/base64"
	"fmt"
	"os"
	"strings"
	"testing"

	"golang.org/x/crypto/ssh"
)

// readTestKey reads a file that ssh-keygen has written.
func readTestKey(t *testing.T, file string) (kind string, data []byte) {
	t.Helper()
	text, err := os.ReadFile("testdata/" + file)
	if err != nil {
		t.Fatal(err)
	}
	words := strings.Fields(string(text))
	data, err = base64.StdEncoding.DecodeString(words[1])
	if err != nil {
		t.Fatal(err)
	}
	return words[0], data
}

func formatKeyLine(kind string, data []byte) string {
	return kind + " " + base64.StdEncoding.EncodeToString(data)
}

// assertSkipped checks that a text has one key, which Check rejects with the name of its type.
func assertSkipped(t *testing.T, text, kind string) Key {
	t.Helper()
	keys, err := Parse(text)
	if err != nil || len(keys) != 1 {
		t.Fatalf("%s\nis %s", text, summarizeParseResult(keys, err))
	}
	if got := fmt.Sprint(keys[0].Check()); !strings.Contains(got, "(a@b) is a key of type "+kind+", which cannot log in") {
		t.Errorf("%s\nhas the check %s", text, got)
	}
	return keys[0]
}

func TestKeyOfUnusableTypeIsParsedAndRejectedByName(t *testing.T) {
	_, dsa := readTestKey(t, "dsa.pub")
	const future = "ssh-future@example.org"
	for kind, data := range map[string][]byte{
		"ssh-dss":          dsa,
		future:             ssh.Marshal(struct{ Type, Key string }{future, strings.Repeat("k", 200)}),
		ssh.KeyAlgoMLDSA44: ssh.Marshal(struct{ Type, Key string }{ssh.KeyAlgoMLDSA44, strings.Repeat("k", 1312)}), // the library knows it
	} {
		line, key := formatKeyLine(kind, data), testKey{data: base64.StdEncoding.EncodeToString(data)}
		for _, form := range []string{line + " a@b", `permitopen="a b" ` + line + " a@b", key.puttyFormat("a@b")} {
			assertSkipped(t, form, kind)
		}
		if keys, err := ParseNamed(`ann cert-authority,principals="ann" ` + line); err != nil || keys[0].Check() == nil {
			t.Errorf("%s as an authority is %+v, %v", kind, keys, err)
		}
		damaged := []string{"ssh-rsa " + key.data, "host.example " + line, line + " " + newEd25519TestKey(1).line}
		for n := len(data) - 1; n > 0; n -= 61 {
			damaged = append(damaged, formatKeyLine(kind, data[:n]))
		}
		for _, text := range damaged {
			if _, err := Parse(text); err == nil {
				t.Errorf("%s\nis accepted", text)
			}
		}
	}
}

func TestWrappedKeyOfUnusableTypeHasFingerprintOfSSHKeygen(t *testing.T) {
	kind, data := readTestKey(t, "dsa.pub")
	key := testKey{data: base64.StdEncoding.EncodeToString(data)}
	if k := assertSkipped(t, kind+"\n"+key.wrappedBase64(72)+"\na@b", kind); k.Print != "SHA256:op9JGXmcX3eaqknUS57T6sHRauT5qLsS4VUVkLSy99U" {
		t.Errorf("the fingerprint is %s", k.Print)
	}
}

func TestCertificateAndFingerprintOfUnusableTypeAreRejectedByName(t *testing.T) {
	kind, data := readTestKey(t, "dsa-cert.pub")
	assertSkipped(t, formatKeyLine(kind, data)+" a@b", kind)
	assertSkipped(t, "256 "+newEd25519TestKey(1).print+" a@b (MLDSA87-P384)", "MLDSA87-P384")
}

func TestPostQuantumKeyIsAcceptedInEveryForm(t *testing.T) {
	const fingerprint = "SHA256:XbEEkHh/fHzegjRNHMWb1mCcY2FPns6Iqsc0QG/kMOc" // as ssh-keygen -l prints it
	for file, shortName := range map[string]string{"mldsa.pub": "MLDSA44-ED25519", "mldsa-cert.pub": "MLDSA44-ED25519-CERT"} {
		kind, data := readTestKey(t, file)
		line, key := formatKeyLine(kind, data)+" a@b", testKey{data: base64.StdEncoding.EncodeToString(data)}
		for _, form := range []string{
			line, "no-user-rc " + line, key.puttyFormat("a@b"), kind + "\n" + key.wrappedBase64(72) + "\na@b",
			"512 " + fingerprint + " a@b (" + shortName + ")",
		} {
			keys, err := ParseNamed("ann " + form)
			if err != nil || len(keys) != 1 || keys[0].Print != fingerprint || keys[0].Comment != "a@b" || keys[0].Check() != nil {
				t.Errorf("%.80s\nis %+v, %v", form, keys, err)
			}
		}
		if keys, err := ParseWords(strings.Fields(line + " " + line)); err != nil || len(keys) != 2 {
			t.Errorf("the words of %s, twice, are %s", file, summarizeParseResult(keys, err))
		}
	}
}

func TestAbbreviateReplacesOnlyValidKeys(t *testing.T) {
	key := newEd25519TestKey(1)
	text := "AAAAH '" + key.data + "' " + key.data[:40]
	if got, want := Abbreviate(text), "AAAAH '"+key.print+"' "+key.data[:40]; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestDamagedKeyOfUsableTypeIsAnError(t *testing.T) {
	for _, kind := range []string{
		ssh.KeyAlgoED25519, ssh.KeyAlgoRSA, ssh.KeyAlgoSKED25519, ssh.KeyAlgoMLDSA44Ed25519,
		ssh.CertAlgoED25519v01, ssh.CertAlgoSKECDSA256v01, ssh.CertAlgoMLDSA44Ed25519,
	} {
		line := formatKeyLine(kind, ssh.Marshal(struct{ Type, Key string }{kind, "too short"}))
		if keys, err := Parse(line); err == nil || !strings.Contains(err.Error(), "damaged") {
			t.Errorf("%s\nis %s", line, summarizeParseResult(keys, err))
		}
	}
}
