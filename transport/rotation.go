package transport

import (
	"cmp"
	"crypto/ed25519"
	"crypto/x509"
	"errors"
	"fmt"
	"strconv"
)

// CAVersion distinguishes the successive certificate authorities of a cluster.
type CAVersion struct {
	Generation  uint64 // zero for the cluster's original CA
	Fingerprint string // fingerprint of the CA's key
}

// After reports whether v supersedes o. Ties within a generation are broken by fingerprint, so that all nodes choose
// the same CA.
func (v CAVersion) After(o CAVersion) bool {
	return cmp.Or(cmp.Compare(v.Generation, o.Generation), cmp.Compare(v.Fingerprint, o.Fingerprint)) > 0
}

func caVersion(ca *x509.Certificate) (CAVersion, error) {
	pub, ok := ca.PublicKey.(ed25519.PublicKey)
	if !ok {
		return CAVersion{}, fmt.Errorf("a key of type %T instead of ed25519", ca.PublicKey)
	}
	generation, err := strconv.ParseUint(cmp.Or(ca.Subject.SerialNumber, "0"), 10, 64)
	return CAVersion{generation, NodeID(pub)}, err
}

// CAVersion validates the credentials and returns the version of their authority.
func (c Credentials) CAVersion() (CAVersion, error) {
	i, err := newTLSIdentity(c)
	if err != nil {
		return CAVersion{}, err
	}
	return i.ca, nil
}

// Roster identifies the members of a cluster by their keys. Its methods are called concurrently and must not block.
type Roster interface {
	// Knows reports whether a node is a member. A member is accepted regardless of which CA signed its certificate,
	// because the TLS handshake proves that the node holds the member's private key.
	Knows(nodeID string) bool
	// AbsentAt returns the roster's version if the node is not in the roster, and zero otherwise. The result is sent
	// to a node that is refused as unknown. See UnknownPeerError.
	AbsentAt(nodeID string) uint64
}

// emptyRoster is the roster of a port that accepts only certificates of its own authority.
type emptyRoster struct{}

// Knows implements Roster.
func (emptyRoster) Knows(string) bool { return false }

// AbsentAt implements Roster.
func (emptyRoster) AbsentAt(string) uint64 { return 0 }

// SetRoster sets the roster. Call it before Run and Dial.
func (p *Port) SetRoster(r Roster) { p.roster = r }

// Credentials returns the credentials for new connections, and the version of their authority.
func (p *Port) Credentials() (Credentials, CAVersion) {
	i := p.identity.Load()
	return i.credentials, i.ca
}

// SetCredentials replaces the authority and the certificate. Open connections stay open. The
// key and the cluster cannot change.
func (p *Port) SetCredentials(c Credentials) error {
	next, err := newTLSIdentity(c)
	if err != nil {
		return err
	}
	if now := p.identity.Load(); next.id != now.id || next.clusterID != now.clusterID {
		return errors.New("credentials: they belong to another node or cluster")
	}
	p.identity.Store(next)
	return nil
}
