package secrets

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"errors"
	"fmt"

	"moniker/cluster/internal/base"
	"moniker/cluster/internal/survey"
	"moniker/fsm/member"
	"moniker/transport"
)

// IssuedCredentials holds the credentials that a node with the CA key issues to a member.
type IssuedCredentials struct {
	CA, Cert  []byte // the certificates of the CA and of the node
	Authority []byte // the CA certificate and key; empty unless the member is a voter
}

// IssueCredentials issues credentials to the member with the public key pub.
func IssueCredentials(a *transport.Authority, m member.Member, pub ed25519.PublicKey) (g IssuedCredentials, err error) {
	if len(pub) != ed25519.PublicKeySize || transport.NodeID(pub) != string(m.ID) {
		return g, errors.New("the key is not that of the node")
	}
	g.CA = a.Cert()
	if g.Cert, err = a.Sign(pub, m.Name); err == nil && m.Role == member.Voter {
		g.Authority, err = a.MarshalPEM()
	}
	return g, err
}

// installCredentials persists a grant and starts using it if the grant's CA is newer than this node's, or if the grant
// provides the CA key that this node lacks. The caller must have done a linearizable read since the CA was created.
func (sy *Syncer) installCredentials(g IssuedCredentials) error {
	sy.installMu.Lock()
	defer sy.installMu.Unlock()
	credentials, have := sy.port.Credentials()
	credentials.CA, credentials.Cert = g.CA, g.Cert
	version, err := credentials.CAVersion()
	if err != nil {
		return err
	}
	if version.Generation > uint64(sy.view.Applied()) { // a CA with a future generation could not be replaced by a rotation
		return fmt.Errorf("the CA was created at entry %d, which the log does not have", version.Generation)
	}
	var authority *transport.Authority
	if len(g.Authority) > 0 {
		if authority, err = transport.ParseAuthority(g.Authority); err != nil {
			return err
		}
		if !bytes.Equal(authority.Cert(), g.CA) {
			return errors.New("the key belongs to another CA")
		}
	}
	had, _ := sy.Get()
	getsKey := had == nil && authority != nil
	if have.After(version) || (have == version && !getsKey) {
		return nil
	}
	if sy.hooks.SaveCA != nil {
		if err := sy.hooks.SaveCA(credentials, authority); err != nil {
			return err
		}
	}
	// Switch the CA key first, so that this node already signs with the new key when it starts to report the new CA.
	sy.mu.Lock()
	sy.authority = authority
	sy.mu.Unlock()
	if err := sy.port.SetCredentials(credentials); err != nil {
		return err
	}
	if getsKey {
		sy.env.Log.Info("this node can admit new nodes: it has the key of the cluster's CA")
	}
	if version != have {
		sy.env.Log.Info("the cluster's CA has changed, and this node has a new certificate", "ca", version.Fingerprint)
		sy.hooks.CAChanged() // unknown peers may have been accepted because of a certificate from the old CA
	}
	return nil
}

// RotateCA creates a new CA and distributes it to the other nodes. See cluster.Node.RotateCA.
func (sy *Syncer) RotateCA(ctx context.Context) (fingerprint string, missing []string, err error) {
	if err := sy.hooks.Read(ctx); err != nil {
		return "", nil, err
	}
	self, _ := sy.view.Member(sy.env.Self)
	if self.Role != member.Voter {
		return "", nil, base.ErrNotVoter
	}
	// The generation is a log index. A CA created after a removal therefore supersedes every CA that the removed node
	// may hold, even a CA that this node has never seen.
	credentials, have := sy.port.Credentials()
	for uint64(sy.view.Applied()) <= have.Generation {
		base.Sleep(ctx, propagationPollInterval)
		if ctx.Err() != nil {
			return "", nil, base.ErrNoLeader
		}
	}
	authority, err := transport.NewAuthorityAt(sy.env.Cluster, uint64(sy.view.Applied()), rand.Reader)
	if err != nil {
		return "", nil, err
	}
	g, err := IssueCredentials(authority, self, credentials.Key.Public())
	if err == nil {
		err = sy.installCredentials(g)
	}
	if err != nil {
		return "", nil, err
	}
	missing = sy.propagateSecrets(ctx, func(s survey.NodeStatus) bool {
		_, have = sy.port.Credentials()
		return s.CA == have
	})
	return have.Fingerprint, missing, nil
}
