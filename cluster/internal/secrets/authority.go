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

// Grant is what a node gets from one that has the key of the CA.
type Grant struct {
	CA, Cert  []byte // the certificates of the CA and of the node
	Authority []byte // the CA with its key, for voters; empty for others
}

// NewGrant returns the grant for a member, whose key is pub.
func NewGrant(a *transport.Authority, m member.Member, pub ed25519.PublicKey) (g Grant, err error) {
	if len(pub) != ed25519.PublicKeySize || transport.NodeID(pub) != string(m.ID) {
		return g, errors.New("the key is not that of the member")
	}
	g.CA = a.Cert()
	if g.Cert, err = a.Sign(pub, m.Name); err == nil && m.Role == member.Voter {
		g.Authority, err = a.MarshalPEM()
	}
	return g, err
}

// takeGrant stores a grant and uses it, if its CA is newer than this node's, or if it has the
// key that this node lacks. The caller has called Read since the CA was made.
func (k *Keeper) takeGrant(g Grant) error {
	k.changing.Lock()
	defer k.changing.Unlock()
	credentials, have := k.port.Credentials()
	credentials.CA, credentials.Cert = g.CA, g.Cert
	version, err := credentials.CAVersion()
	if err != nil {
		return err
	}
	if version.Generation > uint64(k.view.Applied()) { // no rotation could replace it
		return fmt.Errorf("the CA was made at entry %d, which the log does not have", version.Generation)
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
	had, _ := k.Get()
	getsKey := had == nil && authority != nil
	if have.After(version) || (have == version && !getsKey) {
		return nil
	}
	if k.hooks.KeepCA != nil {
		if err := k.hooks.KeepCA(credentials, authority); err != nil {
			return err
		}
	}
	// The key changes first, so that a node that reports the new CA signs with it.
	k.mu.Lock()
	k.authority = authority
	k.mu.Unlock()
	if err := k.port.SetCredentials(credentials); err != nil {
		return err
	}
	if getsKey {
		k.env.Log.Info("this node can admit new nodes: it has the key of the cluster's CA")
	}
	if version != have {
		k.env.Log.Info("the cluster's CA has changed, and this node has a new certificate", "ca", version.Fingerprint)
		k.hooks.CAChanged() // a certificate of the old CA may be why strangers were accepted
	}
	return nil
}

// RotateCA makes a new CA and spreads it. See cluster.Node.RotateCA.
func (k *Keeper) RotateCA(ctx context.Context) (fingerprint string, missing []string, err error) {
	if err := k.hooks.Read(ctx); err != nil {
		return "", nil, err
	}
	self, _ := k.view.Member(k.env.Self)
	if self.Role != member.Voter {
		return "", nil, base.ErrNotVoter
	}
	// The generation is an index of the log. So a CA that is made after a removal replaces each
	// one that the removed node can have, even one that this node has never seen.
	credentials, have := k.port.Credentials()
	for uint64(k.view.Applied()) <= have.Generation {
		base.Pause(ctx, spreadEvery)
		if ctx.Err() != nil {
			return "", nil, base.ErrNoLeader
		}
	}
	authority, err := transport.NewAuthorityAt(k.env.Cluster, uint64(k.view.Applied()), rand.Reader)
	if err != nil {
		return "", nil, err
	}
	g, err := NewGrant(authority, self, credentials.Key.Public())
	if err == nil {
		err = k.takeGrant(g)
	}
	if err != nil {
		return "", nil, err
	}
	missing = k.spread(ctx, func(s survey.NodeStatus) bool {
		_, have = k.port.Credentials()
		return s.CA == have
	})
	return have.Fingerprint, missing, nil
}
