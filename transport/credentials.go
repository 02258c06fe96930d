package transport

import (
	"bytes"
	"crypto/ed25519"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"time"
)

// Credentials make a node a member: its key, the certificate signed by the cluster's
// authority, and the certificate of that authority. Both certificates are in DER format.
type Credentials struct {
	Key       NodeKey
	Cert      []byte
	CA        []byte
	ClusterID string
}

// Validate checks that the fields belong together.
func (c Credentials) Validate() error {
	_, err := newIdentity(c)
	return err
}

// ErrWrongPeer marks a connection that was refused because another node answered than the
// expected one.
var ErrWrongPeer = errors.New("another node answered")

// identity holds checked and parsed Credentials.
type identity struct {
	id          string
	clusterID   string
	cert        tls.Certificate
	pool        *x509.CertPool
	ca          CAVersion
	credentials Credentials
}

func newIdentity(c Credentials) (*identity, error) {
	if c.Key.IsZero() {
		return nil, errors.New("credentials: no node key")
	}
	ca, clusterID, err := parseCA(c.CA)
	if err != nil {
		return nil, fmt.Errorf("credentials: authority: %w", err)
	}
	if clusterID != c.ClusterID {
		return nil, fmt.Errorf("credentials: the authority belongs to cluster %q, not to %q", clusterID, c.ClusterID)
	}
	leaf, err := x509.ParseCertificate(c.Cert)
	if err != nil {
		return nil, fmt.Errorf("credentials: the node's certificate: %w", err)
	}
	i := &identity{id: c.Key.ID(), clusterID: clusterID, pool: x509.NewCertPool(), credentials: c}
	if i.ca, err = caVersion(ca); err != nil {
		return nil, fmt.Errorf("credentials: authority: %w", err)
	}
	i.pool.AddCert(ca)
	if err := i.verify(leaf); err != nil {
		return nil, fmt.Errorf("credentials: the node's certificate was not signed by this authority: %w", err)
	}
	id, err := memberID(leaf, clusterID)
	if err != nil {
		return nil, fmt.Errorf("credentials: the node's certificate: %w", err)
	}
	if id != i.id {
		return nil, fmt.Errorf("credentials: the certificate belongs to node %s, but the key to %s", id, i.id)
	}
	i.cert = tls.Certificate{Certificate: [][]byte{bytes.Clone(c.Cert)}, PrivateKey: c.Key.private, Leaf: leaf}
	return i, nil
}

// verify returns an error unless the authority has signed a node's certificate.
func (i *identity) verify(cert *x509.Certificate) error {
	_, err := cert.Verify(x509.VerifyOptions{Roots: i.pool, DNSName: serverName, CurrentTime: certTime()})
	return err
}

// memberID returns the ID of the node that a certificate belongs to. It checks the cluster, and
// that the ID is the fingerprint of the certificate's own key. It does not check the signature.
func memberID(cert *x509.Certificate, clusterID string) (string, error) {
	pub, ok := cert.PublicKey.(ed25519.PublicKey)
	if !ok {
		return "", fmt.Errorf("a certificate with a key of type %T instead of ed25519", cert.PublicKey)
	}
	if len(cert.URIs) != 1 || cert.URIs[0].Scheme != uriScheme {
		return "", errors.New("a certificate that does not name a node")
	}
	if got := cert.URIs[0].Host; got != clusterID {
		return "", fmt.Errorf("a certificate of cluster %q instead of %q", got, clusterID)
	}
	id := NodeID(pub)
	if got := cert.URIs[0].Path; got != "/"+id {
		return "", fmt.Errorf("a certificate that names node %q, but its key is %s", got, id)
	}
	return id, nil
}

// certTime returns the time used to check certificates. It is always within their dates,
// independent of the clock. See certDates.
func certTime() time.Time { return time.Unix(946684800, 0) }

// baseTLS returns the settings for all TLS connections. Session tickets are disabled, so that
// each connection is fully authenticated.
func (i *identity) baseTLS(protos ...string) *tls.Config {
	return &tls.Config{
		MinVersion:             tls.VersionTLS13,
		Certificates:           []tls.Certificate{i.cert},
		NextProtos:             protos,
		SessionTicketsDisabled: true,
		Time:                   certTime,
	}
}

// memberServer accepts nodes that prove their key and name this cluster. Port.greet must decide
// whether they are members. It does so after the handshake, so that it can tell them why not.
func (i *identity) memberServer(protos []string) *tls.Config {
	c := i.baseTLS(protos...)
	c.ClientAuth = tls.RequireAnyClientCert
	c.VerifyConnection = func(s tls.ConnectionState) error {
		if s.NegotiatedProtocol == "" {
			return errors.New("the other side requested no known protocol")
		}
		_, err := memberID(s.PeerCertificates[0], i.clusterID)
		return err
	}
	return c
}

// memberClient accepts only a member that is not denied. If wantID is not empty, only that
// node is accepted. It offers all versions of proto.
func (i *identity) memberClient(proto, addr, wantID string, denied func(string) bool, roster Roster) *tls.Config {
	offered := versions(proto)
	c := i.baseTLS(append(slices.Clip(offered), clusterPrefix+i.clusterID)...)
	c.InsecureSkipVerify = true // VerifyConnection checks the key or the signature
	c.ServerName = serverName
	c.VerifyConnection = func(s tls.ConnectionState) error {
		id, err := memberID(s.PeerCertificates[0], i.clusterID)
		switch other := clusterOf(s.PeerCertificates[0]); {
		case other != "" && other != i.clusterID:
			return OtherClusterError{addr, other}
		case err != nil:
			return fmt.Errorf("%s is no node of this cluster. Correct the address: it answered with %w", addr, err)
		case wantID != "" && id != wantID:
			return fmt.Errorf("%s answered as %s, not %s: %w. Correct the address if the node has moved", addr, id, wantID, ErrWrongPeer)
		case denied(id):
			return fmt.Errorf("%s is node %s, which was removed from this cluster. Stop that node or correct the address", addr, id)
		case !roster.Knows(id) && i.verify(s.PeerCertificates[0]) != nil:
			return fmt.Errorf("%s belongs to another cluster, or is an unknown node with another CA. Use the address of a member that this node knows, or join anew with an empty folder", addr)
		case !slices.Contains(offered, s.NegotiatedProtocol):
			return fmt.Errorf("%s does not support the protocol %s", addr, proto)
		}
		return nil
	}
	return c
}
