package sshfront

import (
	"bytes"
	"cmp"
	"errors"
	"strings"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/sshfront/chat"
	"moniker/sshfront/chat/pubkey"
	"moniker/sshfront/chat/texts"
)

var (
	errAnotherKey  = errors.New("the nickname asked for is not this key's, and the client may have another")
	errUnlistedKey = errors.New("the key is not on the allowlist")
	errTouchWaived = errors.New("the certificate waives the touch, and no listed authority vouches for it")
)

// anyNickname is a login name that no user owns.
const anyNickname = ""

// keySelector decides which of a client's keys identifies the client. An SSH client offers keys in its agent's order,
// so the first key is not always the one that owns the requested nickname.
//
// If the first key lacks the highest keyRank, it is verified and stored as the fallback, and the client gets a partial
// success (RFC 4252, 5.1). The client then offers its keys again. OpenSSH continues with the next key and offers the
// fallback last. Other keys are refused unless they rank higher. The fallback is accepted when it is offered again, or
// when the client runs out of keys and tries keyboard-interactive.
//
// Only clients that are known to continue after a partial success are asked for another key. All other clients are
// identified by the first key that the allowlist admits. They learn from a banner why the keys before it are refused.
// A keySelector serves one handshake.
type keySelector struct {
	view       func(func(*fsm.State))
	withoutKey func(ssh.ConnMetadata, ssh.KeyboardInteractiveChallenge) (*ssh.Permissions, error) // authenticates clients without a key

	// acceptsUnlisted leaves the refusal of a key to its session. A starting node has only its last snapshot, which may
	// lack the key. While logins are suspended, the allowlist is not the reason for a refusal.
	acceptsUnlisted bool

	fallback     credential               // verified, but another key may rank higher; initially zero
	fallbackBlob []byte                   // the fallback as the client offered it
	fault        *pubkey.CertificateFault // of the offered certificate that was most likely meant for this server
	unlisted     id.Fingerprint           // the first key that was refused as unlisted; the client has not proven it
}

// checkOfferedKey accepts or refuses a key that a client offers. The client has not yet proven that it has the
// private key.
func (k *keySelector) checkOfferedKey(m ssh.ConnMetadata, key ssh.PublicKey) (*ssh.Permissions, error) {
	if err := pubkey.Of(key).Check(); err != nil {
		return nil, err
	}
	offered, fault := newCredential(k.view, key, m.User(), time.Now())
	offered.postQuantum = key.Type() == ssh.KeyAlgoMLDSA44Ed25519 || key.Type() == ssh.CertAlgoMLDSA44Ed25519
	if fault != nil && (k.fault == nil || fault.Listed) {
		k.fault = fault
	}
	if k.waivesTouchWithoutAuthority(key, offered) {
		return nil, &ssh.BannerError{Err: errTouchWaived, Message: explainTouch(fault)}
	}
	if !k.acceptsUnlisted && needsRefusal(m.ClientVersion()) && k.isUnlisted(offered.key) {
		k.unlisted = cmp.Or(k.unlisted, offered.key)
		return nil, &ssh.BannerError{Err: errUnlistedKey, Message: explainUnlisted(offered.key, fault)}
	}
	// An expired certificate of the fallback key is not a repetition, because a renewed certificate may follow it.
	repeated := bytes.Equal(key.Marshal(), k.fallbackBlob)
	if !repeated && !k.outranksFallback(m.User(), offered) {
		return nil, errAnotherKey
	}
	return offered.permissions(), nil
}

// waivesTouchWithoutAuthority reports whether key is a certificate that waives the touch of a security key, although no
// listed authority vouches for that key. Such a certificate must be refused, because the SSH library honours the waiver
// even in a self-signed certificate. The client then offers the security key itself, which needs a touch.
func (k *keySelector) waivesTouchWithoutAuthority(key ssh.PublicKey, offered credential) bool {
	return pubkey.WaivesTouch(key) && offered.key == pubkey.Of(key).Print &&
		!pubkey.VouchesForInnerKey(k.view, key.(*ssh.Certificate), offered.key, time.Now())
}

// explainTouch returns the banner for a certificate that may not waive the touch. The fault may be nil.
func explainTouch(fault *pubkey.CertificateFault) string {
	const refusal = "Your certificate is refused, because only a valid one from a listed authority can waive the touch of a security key.\n"
	return strings.ReplaceAll(texts.User{CertificateFault: fault}.WithCertificateFault(refusal), "\n", "\r\n")
}

// isUnlisted reports whether the allowlist is on and does not admit a key. Operators need no entry, but their removed
// keys count as unlisted.
func (k *keySelector) isUnlisted(key id.Fingerprint) bool {
	return fsm.Query(k.view, func(st *fsm.State) bool {
		_, valid := st.Keys().Who(key)
		return st.UnlistedKey(key) || (!valid && st.Settings().Get(setting.Allowlist) == 1)
	})
}

// explainUnlisted returns the text for a refused key. It is in English, because the client has not sent its locale yet.
// It does not mention a ban or a removal, because the client has not proven the key.
func explainUnlisted(key id.Fingerprint, fault *pubkey.CertificateFault) string {
	text := texts.User{Key: key, CertificateFault: fault}.KeyNotListed()
	text += "\nIf no other key lets you in, show this message to an operator of this server.\n"
	return strings.ReplaceAll(text, "\n", "\r\n")
}

// checkVerifiedKey accepts a key whose signature has been verified, or returns a partial success to ask for another
// key.
func (k *keySelector) checkVerifiedKey(m ssh.ConnMetadata, key ssh.PublicKey, p *ssh.Permissions, _ string) (*ssh.Permissions, error) {
	verified := credentialOf(p)
	settled := k.rank(m.User(), verified) == rankMayUseNickname || !k.outranksFallback(m.User(), verified)
	if settled || !continuesAfterPartialSuccess(m.ClientVersion()) {
		return p, nil
	}
	k.fallback, k.fallbackBlob = verified, key.Marshal()
	return nil, &ssh.PartialSuccessError{Next: ssh.ServerAuthCallbacks{
		PublicKeyCallback: k.checkOfferedKey, KeyboardInteractiveCallback: k.handleNoKeysLeft,
	}}
}

// handleNoKeysLeft handles keyboard-interactive authentication, which a client tries when it has no key left to
// offer. It accepts the fallback key if there is one.
func (k *keySelector) handleNoKeysLeft(m ssh.ConnMetadata, ask ssh.KeyboardInteractiveChallenge) (*ssh.Permissions, error) {
	if k.unlisted != "" {
		_, err := ask("", explainUnlisted(k.unlisted, k.fault), nil, nil) // for a client that shows no banners
		return nil, cmp.Or(err, errUnlistedKey)
	}
	if k.fallback.key == "" {
		return k.withoutKey(m, ask)
	}
	if _, err := ask("", "", nil, nil); err != nil {
		return nil, err
	}
	return k.fallback.permissions(), nil
}

// faultFor returns the fault of the client's certificate if the chosen key is not admitted, and nil otherwise.
func (k *keySelector) faultFor(chosen id.Fingerprint) *pubkey.CertificateFault {
	if k.fault == nil || fsm.Query(k.view, func(st *fsm.State) bool { return chat.MayLogInAs(st, chosen, anyNickname) }) {
		return nil
	}
	return k.fault
}

// keyRank orders the keys of one client.
type keyRank int

const (
	rankNotAdmitted keyRank = iota
	// rankNewPostQuantum is a post-quantum key without an account. OpenSSH offers such a key before all others as soon as a
	// user has one, and the user must stay in the account of their older key.
	rankNewPostQuantum
	rankRemoved
	rankAdmitted
	// rankTeamMember is the key of a team member or an operator, who gets in whatever their local user name is. It does
	// not end the choice, because a job's own key may follow it.
	rankTeamMember
	rankMayUseNickname
)

// rank returns the rank of a key for the requested nickname.
func (k *keySelector) rank(user string, c credential) keyRank {
	return fsm.Query(k.view, func(st *fsm.State) keyRank {
		who, valid := st.Keys().Who(c.key)
		_, hasLoggedIn := st.Users().Get(who)
		isAdmitted := chat.MayLogInAs(st, c.key, anyNickname)
		ofTeam := isTeamKey(st, c.key) || (isAdmitted && st.IsOperator(who))
		switch {
		case isAdmitted && c.postQuantum && !hasLoggedIn && !ofTeam:
			return rankNewPostQuantum
		case chat.MayLogInAs(st, c.key, user):
			return rankMayUseNickname
		case ofTeam:
			return rankTeamMember
		case isAdmitted:
			return rankAdmitted
		case !valid:
			return rankRemoved
		}
		return rankNotAdmitted
	})
}

// outranksFallback reports whether c ranks above the fallback, or there is no fallback yet. A key that is removed or
// merely admitted replaces only a new post-quantum key, so that a job whose key is refused does not continue as another
// user.
func (k *keySelector) outranksFallback(user string, c credential) bool {
	if k.fallback.key == "" {
		return true
	}
	rank, fallback := k.rank(user, c), k.rank(user, k.fallback)
	if rank == rankRemoved || rank == rankAdmitted {
		return fallback == rankNewPostQuantum
	}
	return rank > fallback
}

func isTeamKey(st *fsm.State, key id.Fingerprint) bool {
	who, valid := st.Keys().Who(key)
	_, ofTeam := st.TeamNick(who)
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

// needsRefusal reports whether a refusal, and nothing else, makes a client offer its next key. paramiko cannot offer
// another key, because it repeats its service request before each one, and the SSH library hangs up on that.
func needsRefusal(version []byte) bool {
	return !continuesAfterPartialSuccess(version) && !bytes.HasPrefix(version, []byte("SSH-2.0-paramiko_"))
}
