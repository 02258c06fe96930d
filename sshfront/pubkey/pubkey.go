// Package pubkey reads users' public keys in the forms in which people have them, and decides
// which keys can log in. Logins and all commands that take a key use it, so that they mean the
// same key.
//
// Its errors are sentences for the user. They do not repeat input that is no key, because it may be a secret.
package pubkey

import (
	"crypto/rsa"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/crypto/ssh"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/id"
)

const minRSABits = 2048

// Key is a public key, or only its fingerprint.
type Key struct {
	Print       id.Fingerprint // of a certificate: that of the key in it
	Certificate id.Fingerprint // of the whole certificate; empty for a plain key
	Comment     string

	weak    string   // what kind of key it is, if logins refuse that kind
	options []string // the names of those on its line of authorized_keys, in lower case
}

// Error says why input is refused.
type Error struct {
	Line int    // of the input; 0 if it has only one, or if the error is not about a line
	What string // without a full stop
	Do   string // what the user can do about it; may be empty
}

func (e *Error) Error() string {
	if e.Line > 0 {
		return fmt.Sprintf("line %d: %s", e.Line, e.What)
	}
	return e.What
}

// Of returns the Key of a public key or a certificate.
func Of(key ssh.PublicKey) Key {
	var k Key
	if cert, is := key.(*ssh.Certificate); is {
		k.Certificate, key = id.Fingerprint(ssh.FingerprintSHA256(cert)), cert.Key
	}
	k.Print = id.Fingerprint(ssh.FingerprintSHA256(key))
	if key.Type() == "ssh-dss" {
		k.weak = weakness("DSA", 0)
	} else if c, ok := key.(ssh.CryptoPublicKey); ok {
		if r, ok := c.CryptoPublicKey().(*rsa.PublicKey); ok {
			k.weak = weakness("RSA", r.N.BitLen())
		}
	}
	return k
}

// weakness describes a kind of key that logins refuse. It returns "" for all others.
func weakness(kind string, bits int) string {
	switch {
	case kind == "DSA":
		return "a DSA key, which cannot log in"
	case kind == "RSA" && bits < minRSABits:
		return fmt.Sprintf("an RSA key of %d bits, and a login needs %d", bits, minRSABits)
	}
	return ""
}

// harmless lists the options of authorized_keys (sshd(8)) that limit nothing which a node offers. A
// node forwards nothing and runs no files of a user.
var harmless = []string{
	"no-agent-forwarding", "no-port-forwarding", "no-x11-forwarding", "no-user-rc", "permitlisten", "permitopen", "tunnel",
	"agent-forwarding", "port-forwarding", "x11-forwarding", "user-rc", "pty", "no-touch-required",
}

// limiting lists the other options.
var limiting = []string{"cert-authority", "command", "environment", "expiry-time", "from", "no-pty", "principals", "restrict", "verify-required"}

// Check returns an *Error if the key must not be given a right, because it cannot log in or
// because its line has a limit that would not be enforced. Such a key can still lose a right.
func (k Key) Check() error {
	which := string(k.Print)
	if k.Comment != "" {
		which += fmt.Sprintf(" (%.60s)", k.Comment)
	}
	if k.weak != "" {
		return &Error{What: fmt.Sprintf("%s is %s", which, k.weak), Do: "To make a new key: ssh-keygen -t ed25519"}
	}
	for i, name := range k.options {
		// Of the limits that restrict stands for, only no-pty does not hold anyway.
		if !slices.Contains(harmless, name) && (name != "restrict" || !slices.Contains(k.options[i:], "pty")) {
			return &Error{
				What: fmt.Sprintf("%s has the option %s, which moniker does not enforce", which, name),
				Do:   "To use the key without this limit, delete the option from its line.",
			}
		}
	}
	return nil
}

// In returns the fingerprint by which a cluster knows a login with the key. That is Print, unless
// the cluster knows a user by this very certificate, and not yet by the key in it.
func (k Key) In(st *fsm.State) id.Fingerprint {
	if k.Certificate == "" {
		return k.Print
	}
	known := func(key id.Fingerprint) bool {
		_, person := st.People().Get(key.Own())
		_, row := st.Keys().Key(key)
		return person || row
	}
	_, barred := st.Barred("", ban.Out, k.Print.Own())
	if known(k.Certificate) && !known(k.Print) && !barred && !st.UnlistedKey(k.Certificate) {
		return k.Certificate
	}
	return k.Print
}

// HasPrivate reports whether text has a private key as PEM, of PuTTY or of OpenSSH, or the
// beginning of one of OpenSSH without its first line.
func HasPrivate(text string) bool {
	marks := []string{"PRIVATE KEY--", "PRIVATE KEY --", "PuTTY-User-Key-File", "Private-Lines", "b3BlbnNzaC1rZXkt"}
	return slices.ContainsFunc(marks, func(mark string) bool { return strings.Contains(text, mark) })
}
