package sshfront

import (
	"bytes"
	"errors"

	"golang.org/x/crypto/ssh"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/sshfront/internal/ops"
	"moniker/sshfront/pubkey"
)

// These are the keys used in ssh.Permissions.Extensions.
const (
	extIdentity = "moniker-identity" // the fingerprint that identifies the client
	extBareKey  = "moniker-bare-key" // the fingerprint of the key inside the certificate, if a certificate identifies the client
)

var errAnotherKey = errors.New("the nickname asked for is not this key's, and the client may have another")

// keySelector decides which of a client's keys identifies the client. An SSH client offers keys in its agent's order,
// so the first key is not always the one that owns the requested nickname.
//
// If the first key may not use the nickname, it is verified and stored as the fallback, and the client gets a partial
// success (RFC 4252, 5.1). The client then offers its keys again. OpenSSH continues with the next key and offers the
// fallback last. Other keys are refused unless they may use the nickname. If no key may, the fallback is accepted
// when it is offered again, or when the client runs out of keys and tries keyboard-interactive. A team member's key
// does not depend on the requested nickname, so it replaces a fallback that is not a team key.
//
// Only clients that are known to continue after a partial success are asked for another key. All other clients are
// identified by their first key. A keySelector serves one handshake.
type keySelector struct {
	view       func(func(*fsm.State))
	withoutKey func(ssh.ConnMetadata, ssh.KeyboardInteractiveChallenge) (*ssh.Permissions, error) // authenticates clients without a key
	fallback   id.Fingerprint                                                                     // a verified key that is not allowed to use the requested nickname; initially ""
}

// checkOfferedKey accepts or refuses a key that a client offers. The client has not yet proven that it has the
// private key.
func (k *keySelector) checkOfferedKey(m ssh.ConnMetadata, key ssh.PublicKey) (*ssh.Permissions, error) {
	shown := pubkey.Of(key)
	if err := shown.Check(); err != nil {
		return nil, err
	}
	known := shown.Print
	if shown.Certificate != "" {
		k.view(func(st *fsm.State) { known = shown.In(st) })
	}
	p := permissionsFor(known)
	if known != shown.Print { // renewing a certificate changes its fingerprint, so the session also adds the underlying key
		p.Extensions[extBareKey] = string(shown.Print)
	}
	if k.fallback != "" && k.fallback != fingerprintFromPermissions(p) && !k.canLogInAs(m.User(), fingerprintFromPermissions(p)) &&
		!k.shouldReplaceFallback(fingerprintFromPermissions(p)) {
		return nil, errAnotherKey
	}
	return p, nil
}

// checkVerifiedKey accepts a key whose signature has been verified, or returns a partial success to ask for another
// key.
func (k *keySelector) checkVerifiedKey(m ssh.ConnMetadata, _ ssh.PublicKey, p *ssh.Permissions, _ string) (*ssh.Permissions, error) {
	settled := k.fallback != "" && !k.shouldReplaceFallback(fingerprintFromPermissions(p))
	if settled || !continuesAfterPartialSuccess(m.ClientVersion()) || k.canLogInAs(m.User(), fingerprintFromPermissions(p)) {
		return p, nil
	}
	k.fallback = fingerprintFromPermissions(p)
	return nil, &ssh.PartialSuccessError{Next: ssh.ServerAuthCallbacks{
		PublicKeyCallback: k.checkOfferedKey, KeyboardInteractiveCallback: k.handleNoKeysLeft,
	}}
}

// handleNoKeysLeft handles keyboard-interactive authentication, which a client tries when it has no key left to
// offer. It accepts the fallback key if there is one.
func (k *keySelector) handleNoKeysLeft(m ssh.ConnMetadata, ask ssh.KeyboardInteractiveChallenge) (*ssh.Permissions, error) {
	if k.fallback == "" {
		return k.withoutKey(m, ask)
	}
	if _, err := ask("", "", nil, nil); err != nil {
		return nil, err
	}
	return permissionsFor(k.fallback), nil
}

func (k *keySelector) canLogInAs(user string, key id.Fingerprint) bool {
	return fsm.Query(k.view, func(st *fsm.State) bool { return ops.MayLogInAs(st, key, user) })
}

// shouldReplaceFallback reports whether key belongs to a team member and the fallback key does not.
func (k *keySelector) shouldReplaceFallback(key id.Fingerprint) bool {
	return fsm.Query(k.view, func(st *fsm.State) bool { return isTeamKey(st, key) && !isTeamKey(st, k.fallback) })
}

func isTeamKey(st *fsm.State, key id.Fingerprint) bool {
	who, valid := st.Keys().Who(key)
	_, ofTeam := st.TeamName(who)
	return ofTeam && valid && !st.UnlistedKey(key)
}

// continuesAfterPartialSuccess reports whether a client with the given version string is known to continue
// authenticating after a partial success, either with its keys or with keyboard-interactive.
func continuesAfterPartialSuccess(version []byte) bool {
	for _, client := range []string{"OpenSSH_", "PuTTY_", "dropbear", "moniker_"} {
		if bytes.HasPrefix(version, []byte("SSH-2.0-"+client)) {
			return true
		}
	}
	return false
}

// permissionsFor returns the SSH permissions for a key. They waive the touch requirement for security keys, because
// the node has no record of which keys were generated with no-touch-required.
func permissionsFor(fingerprint id.Fingerprint) *ssh.Permissions {
	return &ssh.Permissions{Extensions: map[string]string{extIdentity: string(fingerprint), "no-touch-required": ""}}
}

func fingerprintFromPermissions(p *ssh.Permissions) id.Fingerprint {
	return id.Fingerprint(p.Extensions[extIdentity])
}
