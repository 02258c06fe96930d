// Package pubkey parses users' public keys in all common formats and decides which keys may log in. Logins and all
// commands that take a key use it, so that they identify keys consistently.
//
// Errors are user-facing sentences. They never quote input that is not a key, because it may be a secret.
//
// # Certificates
//
// The team file lists pairs of a certificate authority and a principal. Each pair has a fingerprint, and the state
// stores it as one more key of the user. Ownership, removal, bans and the audit log therefore need no rules for
// certificates. ResolveCertificate checks a certificate and finds its pair. It follows sshd(8), but refuses all
// critical options instead of enforcing them.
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

// noTouchRequired is the option of authorized_keys, and the extension of a certificate, that lets a security key sign
// without a touch.
const noTouchRequired = "no-touch-required"

// Key is a public key, or only its fingerprint.
type Key struct {
	Print       id.Fingerprint // fingerprint of the key; for a certificate, this is the fingerprint of the key inside the certificate
	Certificate id.Fingerprint // fingerprint of the whole certificate; empty for a plain key
	Comment     string
	Principal   string // set for a cert-authority line; Print and Comment then describe the pair of authority and principal

	unusableReason string           // why the type or size of the key cannot log in; empty if it can
	options        []string         // lower-case names of the key's authorized_keys options
	parsedCert     *ssh.Certificate // set only by Parse, because In does not verify it
}

// Error describes why key input was rejected.
type Error struct {
	Line int    // input line number; 0 for single-line input or if no particular line is at fault
	What string // description of the problem, without a full stop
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
	if !isLoginType(key.Type()) {
		k.unusableReason = describeUnusableType(key.Type())
	} else if c, ok := key.(ssh.CryptoPublicKey); ok {
		if r, ok := c.CryptoPublicKey().(*rsa.PublicKey); ok {
			k.unusableReason = describeWeakRSAKey(r.N.BitLen())
		}
	}
	return k
}

func describeUnusableType(kind string) string {
	return "a key of type " + kind + ", which cannot log in"
}

// describeWeakRSAKey explains why an RSA key of this size may not log in. It returns "" if the key is acceptable.
func describeWeakRSAKey(bits int) string {
	if bits >= minRSABits {
		return ""
	}
	return fmt.Sprintf("an RSA key of %d bits, and a login needs %d", bits, minRSABits)
}

// harmlessOptions lists the authorized_keys options (see sshd(8)) that are safe to ignore. They control features that
// a node does not offer anyway, such as forwarding and running a user's rc file, or they impose no restriction.
var harmlessOptions = []string{
	"no-agent-forwarding", "no-port-forwarding", "no-x11-forwarding", "no-user-rc", "permitlisten", "permitopen", "tunnel",
	"agent-forwarding", "port-forwarding", "x11-forwarding", "user-rc", "pty", noTouchRequired,
}

// restrictingOptions lists the authorized_keys options that impose a restriction that moniker does not enforce.
var restrictingOptions = []string{"cert-authority", "command", "environment", "expiry-time", "from", "no-pty", "principals", "restrict", "verify-required"}

// Check returns an *Error if the key must not be granted permissions. It rejects keys that cannot log in,
// and keys with an authorized_keys restriction that moniker would not enforce. A rejected key can still have its
// existing permissions revoked.
func (k Key) Check() error {
	if k.Print == "" {
		return &Error{What: "this line has no key", Do: namedKeyFormatHint}
	}
	label := k.label()
	if k.unusableReason != "" {
		return &Error{What: fmt.Sprintf("%s is %s", label, k.unusableReason), Do: "To create a new key: ssh-keygen -t ed25519"}
	}
	if k.isAuthority() {
		return &Error{What: "a certificate authority needs a nickname and principals in quotes", Do: authorityLineHint}
	}
	for i, name := range k.options {
		// The "restrict" option is acceptable if "pty" follows it. A node satisfies every restriction that "restrict"
		// implies except no-pty, and "pty" lifts that restriction.
		if !slices.Contains(harmlessOptions, name) && (name != "restrict" || !slices.Contains(k.options[i:], "pty")) {
			advice := "To use the key without this limit, delete the option from its line."
			if name == "principals" { // the key is an authority's
				advice = authorityLineHint
			}
			return &Error{What: fmt.Sprintf("%s has the option %s, which moniker does not enforce", label, name), Do: advice}
		}
	}
	return nil
}

// Warning returns a note for the operator who admits the key, if its line asks for more than a node grants. It returns
// "" otherwise.
func (k Key) Warning() string {
	if !slices.Contains(k.options, noTouchRequired) {
		return ""
	}
	return k.label() + " has the option " + noTouchRequired + ", which moniker ignores.\n" +
		"  A security key needs its touch, unless a certificate from a listed authority waives it."
}

func (k Key) label() string {
	if k.Comment == "" {
		return string(k.Print)
	}
	return fmt.Sprintf("%s (%.60s)", k.Print, k.Comment)
}

// WaivesTouch reports whether key is a certificate that lets its security key sign without a touch. It does not verify
// the certificate.
func WaivesTouch(key ssh.PublicKey) bool {
	cert, isCert := key.(*ssh.Certificate)
	if !isCert {
		return false
	}
	_, waives := cert.Extensions[noTouchRequired]
	return waives && strings.HasPrefix(cert.Key.Type(), "sk-")
}

// In returns the fingerprint under which the cluster state st identifies a user who logs in with this key. The result
// is normally the key's fingerprint, k.Print. The result is k.Certificate if the state knows the fingerprint of the
// whole certificate but not the fingerprint of the key inside it. A certificate from Parse stands for its pair of
// authority and principal if a user has that pair, so that an operator's command cannot admit the key inside for good.
func (k Key) In(st *fsm.State) id.Fingerprint {
	if k.Certificate == "" {
		return k.Print
	}
	if k.parsedCert != nil {
		if pair, ok := PairNamedBy(st, k.parsedCert, k.Print); ok {
			return pair
		}
	}
	known := func(key id.Fingerprint) bool {
		_, isUser := st.Users().Get(key.Own())
		_, isStored := st.Keys().Key(key)
		return isUser || isStored
	}
	_, banned := st.ApplicableBan("", ban.Out, k.Print.Own())
	if known(k.Certificate) && !known(k.Print) && !banned && !st.UnlistedKey(k.Certificate) {
		return k.Certificate
	}
	return k.Print
}

// HasPrivate reports whether text contains a private key in PEM, PuTTY or OpenSSH format. It also recognizes an
// OpenSSH private key whose header line is missing.
func HasPrivate(text string) bool {
	marks := []string{"PRIVATE KEY--", "PRIVATE KEY --", "PuTTY-User-Key-File", "Private-Lines", "b3BlbnNzaC1rZXkt"}
	return slices.ContainsFunc(marks, func(mark string) bool { return strings.Contains(text, mark) })
}
