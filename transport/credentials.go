package transport

import (
	"bytes"
	"crypto/ed25519"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"time"
)

// Credentials authenticate a node as a cluster member. They consist of the node's key, its certificate, and the
// certificate of the CA that signed it. Both certificates are in DER format.
type Credentials struct {
	Key       NodeKey
	Cert      []byte
	CA        []byte
	ClusterID string
}

// Validate checks that the key, the certificates and the cluster ID are consistent with each other.
func (c Credentials) Validate() error {
	_, err := newTLSIdentity(c)
	return err
}

// ErrWrongPeer means that the node at the dialled address is not the expected node.
var ErrWrongPeer = errors.New("another node answered")

// tlsIdentity holds checked and parsed Credentials.
type tlsIdentity struct {
	id          string
	clusterID   string
	cert        tls.Certificate
	pool        *x509.CertPool
	ca          CAVersion
	credentials Credentials
}

func newTLSIdentity(c Credentials) (*tlsIdentity, error) {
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
	i := &tlsIdentity{id: c.Key.ID(), clusterID: clusterID, pool: x509.NewCertPool(), credentials: c}
	if i.ca, err = caVersion(ca); err != nil {
		return nil, fmt.Errorf("credentials: authority: %w", err)
	}
	i.pool.AddCert(ca)
	if err := i.verifyCert(leaf); err != nil {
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

// verifyCert returns an error unless the authority has signed a node's certificate.
func (i *tlsIdentity) verifyCert(cert *x509.Certificate) error {
	_, err := cert.Verify(x509.VerifyOptions{Roots: i.pool, DNSName: serverName, CurrentTime: certVerificationTime()})
	return err
}

// memberID returns the node ID in a certificate. It verifies that the certificate names the given cluster, and that
// the node ID is the fingerprint of the certificate's public key. It does not verify the signature.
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

// certVerificationTime returns the fixed time at which certificates are verified. It lies within their validity period,
// regardless of the clock. See certValidity.
func certVerificationTime() time.Time { return time.Unix(946684800, 0) }

// baseTLSConfig returns the settings for all TLS connections. Session tickets are disabled, so that
// each connection is fully authenticated.
func (i *tlsIdentity) baseTLSConfig(protos ...string) *tls.Config {
	return &tls.Config{
		MinVersion:             tls.VersionTLS13,
		Certificates:           []tls.Certificate{i.cert},
		NextProtos:             protos,
		SessionTicketsDisabled: true,
		Time:                   certVerificationTime,
	}
}

// memberServerConfig returns the TLS server config for connections from members. The config requires only that the
// client's certificate names this cluster and that the client holds the certificate's key. Port.admitPeer checks
// membership after the handshake, so that a refused client can be sent the reason.
func (i *tlsIdentity) memberServerConfig(protos []string) *tls.Config {
	c := i.baseTLSConfig(protos...)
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

// memberClientConfig returns a TLS client config that accepts only cluster members that are not denied. If wantID is
// not empty, it accepts only that node.
func (i *tlsIdentity) memberClientConfig(proto, addr, wantID string, denied func(string) bool, roster Roster) *tls.Config {
	c := i.baseTLSConfig(proto, clusterALPNPrefix+i.clusterID)
	c.InsecureSkipVerify = true // VerifyConnection replaces the standard verification. It requires a key from the roster or a signature by the CA.
	c.ServerName = serverName
	c.VerifyConnection = func(s tls.ConnectionState) error {
		id, err := memberID(s.PeerCertificates[0], i.clusterID)
		switch other := clusterIDFromCert(s.PeerCertificates[0]); {
		case other != "" && other != i.clusterID:
			return OtherClusterError{addr, other}
		case err != nil:
			return fmt.Errorf("%s is not a node of this cluster. Correct the address: it answered with %w", addr, err)
		case wantID != "" && id != wantID:
			return fmt.Errorf("%s answered as %s, not %s: %w. Correct the address if the node has moved", addr, id, wantID, ErrWrongPeer)
		case denied(id):
			return fmt.Errorf("%s is node %s, which was removed from this cluster. Stop that node or correct the address", addr, id)
		case !roster.Knows(id) && i.verifyCert(s.PeerCertificates[0]) != nil:
			return fmt.Errorf("%s belongs to another cluster, or is an unknown node with another CA. Use the address of a node that this node knows, or rejoin with an empty data directory", addr)
		case s.NegotiatedProtocol != proto:
			return fmt.Errorf("%s does not support the protocol %s", addr, proto)
		}
		return nil
	}
	return c
}
