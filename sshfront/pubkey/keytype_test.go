package pubkey

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"os"
	"strings"
	"testing"
)

// ssh-keygen wrote the files, and printed their fingerprints.
func TestLineWithDSAKeyIsParsedAndOnlyDSAUserIsRejected(t *testing.T) {
	const dsaPrint = "SHA256:op9JGXmcX3eaqknUS57T6sHRauT5qLsS4VUVkLSy99U"
	for _, c := range []struct{ file, print, check string }{
		{"dsa.pub", dsaPrint, "a DSA key, which cannot log in"},
		{"dsa-cert.pub", dsaPrint, "a DSA key, which cannot log in"},
		{"dsa-authority-cert.pub", "SHA256:0IGtGQvOsezjtT0hZPLw4dfqOvuCM62twuEBSXHT0tQ", "<nil>"},
	} {
		t.Run(c.file, func(t *testing.T) {
			text, err := os.ReadFile("testdata/" + c.file)
			if err != nil {
				t.Fatal(err)
			}
			words := strings.Fields(string(text))
			key, line := testKey{data: words[1]}, words[0]+" "+words[1]
			data, _ := base64.StdEncoding.DecodeString(key.data)
			certificate := ""
			if strings.HasSuffix(c.file, "-cert.pub") {
				sum := sha256.Sum256(data)
				certificate = "SHA256:" + base64.RawStdEncoding.EncodeToString(sum[:])
			}
			for _, form := range []string{
				line + " a@b", `permitopen="a b" ` + line + " a@b", words[0] + "\n" + key.wrappedBase64(72) + "\na@b", key.puttyFormat("a@b"),
			} {
				keys, err := Parse(form)
				if got := summarizeParseResult(keys, err); got != c.print+" a@b" {
					t.Fatalf("%s\nis %s", form, got)
				}
				if k := keys[0]; string(k.Certificate) != certificate || !strings.Contains(fmt.Sprint(k.Check()), c.check) {
					t.Errorf("%s\nis %+v, and its check returns %v", form, k, k.Check())
				}
			}
			if keys, err := ParseNamed(`ann cert-authority,principals="ann" ` + line); err != nil || keys[0].Check() == nil {
				t.Errorf("as an authority, it is %+v, %v", keys, err)
			}
			damaged := []string{"ssh-rsa " + key.data, "host.example " + line, line + " " + newEd25519TestKey(1).line}
			for n := len(data) - 1; n > 0; n -= 61 {
				damaged = append(damaged, words[0]+" "+base64.StdEncoding.EncodeToString(data[:n]))
			}
			for _, text := range damaged {
				if _, err := Parse(text); err == nil {
					t.Fatalf("%s\nis accepted", text)
				}
			}
		})
	}
}
