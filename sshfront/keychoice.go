package sshfront

import (
	"bytes"
	"errors"

	"golang.org/x/crypto/ssh"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/sshfront/internal/ops"
	"moniker/sshfront/nick"
	"moniker/sshfront/pubkey"
)

// The extensions of ssh.Permissions.
const (
	identity = "moniker-identity" // the fingerprint by which the client is known
	bareKey  = "moniker-bare-key" // that of the key in a certificate, if the client is known by the certificate's
)

var errAnotherKey = errors.New("the name asked for is not this key's, and the client may have another")

// keyChoice decides which of a client's keys the client is known by. An SSH client offers the
// keys of its agent in the agent's order, so the first one is not always the one that owns the
// name asked for.
//
// If the first key may not have that name, it is proven and remembered, and the client is told
// that this is a partial success (RFC 4252, 5.1). The client then offers its keys again: OpenSSH
// continues after the key that it just used, and comes round to it last. All others are refused
// until the right one comes. If none does, the remembered key is taken when it is offered again,
// or when the client has no key left and tries keyboard-interactive. A key of the team needs no name, so it
// replaces a remembered key that is not of the team.
//
// Only clients that are known to continue after a partial success are asked for another key. All
// others are known by their first key. A keyChoice belongs to one handshake.
type keyChoice struct {
	view    func(func(*fsm.State))
	without func(ssh.ConnMetadata, ssh.KeyboardInteractiveChallenge) (*ssh.Permissions, error) // answers clients without a key
	proven  id.Fingerprint                                                                     // the first key, if it may not have the name; "" before
}

// offered judges a key that a client offers. The client has not proven yet that it has the key.
func (k *keyChoice) offered(m ssh.ConnMetadata, key ssh.PublicKey) (*ssh.Permissions, error) {
	shown := pubkey.Of(key)
	if err := shown.Check(); err != nil {
		return nil, err
	}
	known := shown.Print
	if shown.Certificate != "" {
		k.view(func(st *fsm.State) { known = shown.In(st) })
	}
	p := permissionsFor(known)
	if known != shown.Print { // a renewed certificate has another fingerprint, so the session adds the key in it
		p.Extensions[bareKey] = string(shown.Print)
	}
	if k.proven != "" && k.proven != printIn(p) && !k.fits(m.User(), printIn(p)) && !k.replacesProven(printIn(p)) {
		return nil, errAnotherKey
	}
	return p, nil
}

// signed judges a key that the client has proven to have.
func (k *keyChoice) signed(m ssh.ConnMetadata, _ ssh.PublicKey, p *ssh.Permissions, _ string) (*ssh.Permissions, error) {
	settled := k.proven != "" && !k.replacesProven(printIn(p))
	if settled || !continuesAfterPartialSuccess(m.ClientVersion()) || k.fits(m.User(), printIn(p)) {
		return p, nil
	}
	k.proven = printIn(p)
	return nil, &ssh.PartialSuccessError{Next: ssh.ServerAuthCallbacks{
		PublicKeyCallback: k.offered, KeyboardInteractiveCallback: k.noneLeft,
	}}
}

// noneLeft answers a client that has no key left to offer.
func (k *keyChoice) noneLeft(m ssh.ConnMetadata, ask ssh.KeyboardInteractiveChallenge) (*ssh.Permissions, error) {
	if k.proven == "" {
		return k.without(m, ask)
	}
	if _, err := ask("", "", nil, nil); err != nil {
		return nil, err
	}
	return permissionsFor(k.proven), nil
}

// fits reports whether a key may log in under a name. An operator's key always may, because
// operators come to work on the cluster, whatever their name on the own machine is. A ban is not
// part of the choice, so that a banned user sees the ban and does not get in by the next key.
func (k *keyChoice) fits(user string, key id.Fingerprint) (fits bool) {
	name, err := nick.Parse(user) // if it is not a name, the user is asked for another one
	k.view(func(st *fsm.State) {
		who, admitted := st.Keys().Who(key)
		_, operator := st.Members().Operator(who)
		admitted = admitted && !st.UnlistedKey(key) && !st.Unregistered(who)
		fits = admitted && (operator || err != nil || !ops.HasOther(st, who, lease.Nick(name)))
	})
	return fits
}

// replacesProven reports whether a key logs in as a user of the team, and the remembered key does not.
func (k *keyChoice) replacesProven(key id.Fingerprint) bool {
	return fsm.Query(k.view, func(st *fsm.State) bool { return isTeamKey(st, key) && !isTeamKey(st, k.proven) })
}

func isTeamKey(st *fsm.State, key id.Fingerprint) bool {
	who, valid := st.Keys().Who(key)
	_, ofTeam := st.TeamName(who)
	return ofTeam && valid && !st.UnlistedKey(key)
}

// continuesAfterPartialSuccess reports whether a client offers its keys again after a partial
// success, or tries keyboard-interactive then.
func continuesAfterPartialSuccess(version []byte) bool {
	for _, client := range []string{"OpenSSH_", "PuTTY_", "dropbear", "moniker_"} {
		if bytes.HasPrefix(version, []byte("SSH-2.0-"+client)) {
			return true
		}
	}
	return false
}

// permissionsFor returns the permissions of a key. They waive the touch of a security key, because
// no file of the node says which keys were made without one.
func permissionsFor(print id.Fingerprint) *ssh.Permissions {
	return &ssh.Permissions{Extensions: map[string]string{identity: string(print), "no-touch-required": ""}}
}

func printIn(p *ssh.Permissions) id.Fingerprint { return id.Fingerprint(p.Extensions[identity]) }
