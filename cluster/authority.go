package cluster

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"errors"
	"fmt"

	"moniker/fsm/member"
	"moniker/transport"
)

// grant is what a node gets from one that has the key of the CA.
type grant struct {
	ca, cert  []byte // the certificates of the CA and of the node
	authority []byte // the CA with its key, for voters; empty for others
}

// newGrant returns the grant for a member, whose key is pub.
func newGrant(a *transport.Authority, m member.Member, pub ed25519.PublicKey) (g grant, err error) {
	if len(pub) != ed25519.PublicKeySize || transport.NodeID(pub) != string(m.ID) {
		return g, errors.New("the key is not that of the member")
	}
	g.ca = a.Cert()
	if g.cert, err = a.Sign(pub, m.Name); err == nil && m.Role == member.Voter {
		g.authority, err = a.MarshalPEM()
	}
	return g, err
}

// takeGrant stores a grant and uses it, if its CA is newer than this node's, or if it has the
// key that this node lacks. The caller has called Read since the CA was made.
func (n *Node) takeGrant(g grant) error {
	n.secrets.changing.Lock()
	defer n.secrets.changing.Unlock()
	credentials, have := n.port.Credentials()
	credentials.CA, credentials.Cert = g.ca, g.cert
	version, err := credentials.CAVersion()
	if err != nil {
		return err
	}
	if version.Generation > uint64(n.machine.summary().applied) { // no rotation could replace it
		return fmt.Errorf("the CA was made at entry %d, which the log does not have", version.Generation)
	}
	var authority *transport.Authority
	if len(g.authority) > 0 {
		if authority, err = transport.ParseAuthority(g.authority); err != nil {
			return err
		}
		if !bytes.Equal(authority.Cert(), g.ca) {
			return errors.New("the key belongs to another CA")
		}
	}
	had, _ := n.secrets.get()
	getsKey := had == nil && authority != nil
	if have.After(version) || have == version && !getsKey {
		return nil
	}
	if n.config.KeepCA != nil {
		if err := n.config.KeepCA(credentials, authority); err != nil {
			return err
		}
	}
	// The key changes first, so that a node that reports the new CA signs with it.
	n.secrets.mu.Lock()
	n.secrets.authority = authority
	n.secrets.mu.Unlock()
	if err := n.port.SetCredentials(credentials); err != nil {
		return err
	}
	if getsKey {
		n.log.Info("this node can admit new nodes: it has the key of the cluster's CA")
	}
	if version != have {
		n.log.Info("the cluster's CA has changed, and this node has a new certificate", "ca", version.Fingerprint)
		n.recheckStrangers() // a certificate of the old CA may be why they were accepted
	}
	return nil
}

// RotateCA gives the cluster a new CA, and each node a certificate of it. It returns the CA's
// fingerprint, and the names of the nodes that do not have it when ctx ends. They get it when
// they can be reached again. If two rotations overlap, all nodes end with the same of the two
// CAs. The cluster must be at feature level 2.
//
// RotateCA returns ErrNotVoter on a non-voter, which must not have the key of the CA.
func (n *Node) RotateCA(ctx context.Context) (fingerprint string, missing []string, err error) {
	if err := n.Read(ctx); err != nil {
		return "", nil, err
	}
	self, _ := n.member(n.config.Self)
	if self.Role != member.Voter {
		return "", nil, ErrNotVoter
	}
	// The generation is an index of the log. So a CA that is made after a removal replaces each
	// one that the removed node can have, even one that this node has never seen.
	credentials, have := n.port.Credentials()
	for uint64(n.machine.summary().applied) <= have.Generation {
		if pause(ctx, voteCheckEvery); ctx.Err() != nil {
			return "", nil, ErrNoLeader
		}
	}
	authority, err := transport.NewAuthorityAt(n.config.Cluster, uint64(n.machine.summary().applied), rand.Reader)
	if err != nil {
		return "", nil, err
	}
	g, err := newGrant(authority, self, credentials.Key.Public())
	if err == nil {
		err = n.takeGrant(g)
	}
	if err != nil {
		return "", nil, err
	}
	missing = n.spreadSecrets(ctx, func(s NodeStatus) bool {
		_, have = n.port.Credentials()
		return s.CA == have
	})
	return have.Fingerprint, missing, nil
}
