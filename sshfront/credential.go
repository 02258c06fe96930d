package sshfront

import (
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/sshfront/chat/pubkey"
)

// credential is what a key or a certificate counts as.
type credential struct {
	key         id.Fingerprint // identifies the client; a guest has a random value
	postQuantum bool           // the client has offered a key of the type mldsa44-ed25519, or a certificate of one

	// bareKey is the key inside a certificate that the state knows by the certificate's own fingerprint. A renewal
	// changes that fingerprint, so the session adds bareKey to the user's keys. It stays empty for a login through an
	// authority, because the key would outlive the certificate.
	bareKey id.Fingerprint

	cert         *ssh.Certificate // nil unless the login goes through a listed authority
	pair         pubkey.Pair      // valid if cert is not nil
	certifiedKey id.Fingerprint   // the key inside cert
}

// newCredential returns what a key counts as. If it is a certificate that counts only as its inner key, the fault may
// say why.
func newCredential(view func(func(*fsm.State)), key ssh.PublicKey, user string, now time.Time) (credential, *pubkey.CertificateFault) {
	shown := pubkey.Of(key)
	cert, isCert := key.(*ssh.Certificate)
	if !isCert {
		return credential{key: shown.Print}, nil
	}
	known := fsm.Query(view, shown.In)
	pair, fault := pubkey.ResolveCertificate(view, cert, known, user, now)
	switch {
	case pair.Key != "":
		return credential{key: pair.Key, cert: cert, pair: pair, certifiedKey: known}, nil
	case known != shown.Print:
		return credential{key: known, bareKey: shown.Print}, fault
	}
	return credential{key: known}, fault
}

// credentialKey is the key of the credential in ssh.Permissions.ExtraData.
type credentialKey struct{}

// permissions wraps the credential for the SSH library, which returns it once the client has proven its key.
func (c credential) permissions() *ssh.Permissions {
	return &ssh.Permissions{ExtraData: map[any]any{credentialKey{}: c}}
}

func credentialOf(p *ssh.Permissions) credential {
	c, _ := p.ExtraData[credentialKey{}].(credential)
	return c
}
