package compat

import (
	"crypto/rand"
	"strings"

	"golang.org/x/crypto/ssh"

	"moniker/test/support/rig"
)

// The names of the certificate authorities, from which their keys are derived.
const (
	currentAuthority = "sso.example"
	retiredAuthority = "retired.example"
)

// isPrincipal reports whether a test user has the form NICK@AUTHORITY. Such a user has no key of their own, and logs
// in with a certificate for that principal.
func isPrincipal(user string) bool { return strings.Contains(user, "@") }

// principalOf returns the test user who logs in with the current authority's certificates for a nickname.
func principalOf(nick string) string { return nick + "@" + currentAuthority }

// nickOf returns the nickname with which a test user logs in.
func nickOf(user string) string {
	nick, _, _ := strings.Cut(user, "@")
	return nick
}

func authorityOf(principal string) ssh.Signer {
	_, name, _ := strings.Cut(principal, "@")
	return rig.Key(name)
}

// issueCertificate returns a certificate that is valid at any date. Its key is new, so that a node can recognize the
// user only by the authority and the principal.
func issueCertificate(principal string) (ssh.Signer, error) {
	return certifyKey(rig.Key(rand.Text()), principal)
}

// certifyKey returns a certificate for a key that is valid at any date.
func certifyKey(key ssh.Signer, principal string) (ssh.Signer, error) {
	cert := &ssh.Certificate{
		Key: key.PublicKey(), CertType: ssh.UserCert, KeyId: principal, ValidPrincipals: []string{principal},
		ValidBefore: ssh.CertTimeInfinity,
	}
	if err := cert.SignCert(rand.Reader, authorityOf(principal)); err != nil {
		return nil, err
	}
	return ssh.NewCertSigner(cert, key)
}
