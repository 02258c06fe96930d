package transport

import (
	"bytes"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"math/big"
	"net/url"
	"strconv"
	"time"
)

const (
	pemCertificate = "CERTIFICATE"
	uriScheme      = "moniker"
	// serverName is the TLS server name in every node's certificate. All nodes share it, so that standard TLS
	// verification can check the certificate chain. A URI in the certificate identifies the individual node.
	serverName = "node.moniker"
	maxName    = 64 // maximum length of a cluster ID and of a common name (RFC 5280, ub-common-name)
)

// certValidity returns the validity period used for all certificates. The certificates never expire, and their dates
// are never compared with a real clock. A node must be able to connect even if its clock is years off, and a cluster
// must not stop because its CA has expired. Nodes lose access by removal (Config.Denied), not by expiry.
// 9999-12-31T23:59:59Z means "no well-defined expiration" in RFC 5280 (4.1.2.5).
func certValidity() (notBefore, notAfter time.Time) {
	return time.Unix(0, 0).UTC(), time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC)
}

// Authority is the certificate authority of a cluster, including its private key. Anyone who has that key can issue
// member certificates.
type Authority struct {
	clusterID string
	key       ed25519.PrivateKey
	cert      *x509.Certificate
}

// NewAuthority creates the authority of a new cluster from 32 bytes of rand. clusterID has 1
// to 64 characters of a-z, A-Z, 0-9, '-' and '_'.
func NewAuthority(clusterID string, rand io.Reader) (*Authority, error) {
	return NewAuthorityAt(clusterID, 0, rand)
}

// NewAuthorityAt creates a cluster's certificate authority with the given generation number. It supersedes the
// authorities of lower generations. See NewAuthority for the other arguments.
func NewAuthorityAt(clusterID string, generation uint64, rand io.Reader) (*Authority, error) {
	if err := checkClusterID(clusterID); err != nil {
		return nil, err
	}
	key, err := newEd25519(rand)
	if err != nil {
		return nil, fmt.Errorf("create a cluster authority: %w", err)
	}
	template := newCertTemplate(clusterID, key.Public().(ed25519.PublicKey))
	template.URIs = []*url.URL{{Scheme: uriScheme, Host: clusterID}}
	if generation > 0 {
		template.Subject.SerialNumber = strconv.FormatUint(generation, 10)
	}
	template.IsCA = true
	template.MaxPathLenZero = true
	template.KeyUsage = x509.KeyUsageCertSign
	der, err := signCertificate(template, template, key.Public().(ed25519.PublicKey), key)
	if err != nil {
		return nil, fmt.Errorf("create a cluster authority: %w", err)
	}
	cert, err := x509.ParseCertificate(der)
	if err != nil {
		return nil, fmt.Errorf("create a cluster authority: %w", err)
	}
	return &Authority{clusterID: clusterID, key: key, cert: cert}, nil
}

// ParseAuthority parses the result of MarshalPEM. It checks that key, certificate and cluster
// ID belong together.
func ParseAuthority(text []byte) (*Authority, error) {
	certBlock, rest := pem.Decode(text)
	keyBlock, _ := pem.Decode(rest)
	if certBlock == nil || keyBlock == nil || certBlock.Type != pemCertificate || keyBlock.Type != pemPrivateKey {
		return nil, errors.New("not a cluster authority: it must have two PEM blocks, CERTIFICATE and PRIVATE KEY")
	}
	cert, clusterID, err := parseCA(certBlock.Bytes)
	if err != nil {
		return nil, fmt.Errorf("not a cluster authority: %w", err)
	}
	key, err := parseEd25519(keyBlock.Bytes)
	if err != nil {
		return nil, fmt.Errorf("not a cluster authority: %w", err)
	}
	if !key.Public().(ed25519.PublicKey).Equal(cert.PublicKey) {
		return nil, errors.New("not a cluster authority: the key does not match the certificate")
	}
	return &Authority{clusterID: clusterID, key: key, cert: cert}, nil
}

// ClusterID returns the ID of the authority's cluster.
func (a *Authority) ClusterID() string { return a.clusterID }

// Cert returns the authority's certificate (DER). Every member has it as Credentials.CA.
func (a *Authority) Cert() []byte { return bytes.Clone(a.cert.Raw) }

// Sign issues a member certificate (DER) for nodePub. The name must be 1 to 64 bytes long and is only informational,
// because the key identifies the node. The result is deterministic.
func (a *Authority) Sign(nodePub ed25519.PublicKey, name string) ([]byte, error) {
	if len(nodePub) != ed25519.PublicKeySize {
		return nil, fmt.Errorf("sign for node %q: public key has %d bytes, want %d", name, len(nodePub), ed25519.PublicKeySize)
	}
	if name == "" || len(name) > maxName {
		return nil, fmt.Errorf("sign for node %q: the name must have 1 to %d bytes", name, maxName)
	}
	template := newCertTemplate(name, nodePub)
	template.DNSNames = []string{serverName}
	template.URIs = []*url.URL{{Scheme: uriScheme, Host: a.clusterID, Path: "/" + NodeID(nodePub)}}
	template.KeyUsage = x509.KeyUsageDigitalSignature
	template.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}
	der, err := signCertificate(template, a.cert, nodePub, a.key)
	if err != nil {
		return nil, fmt.Errorf("sign for node %q: %w", name, err)
	}
	return der, nil
}

// MarshalPEM returns the certificate and the private key. Store them in a file with mode 0600.
func (a *Authority) MarshalPEM() ([]byte, error) {
	der, err := x509.MarshalPKCS8PrivateKey(a.key)
	if err != nil {
		return nil, err
	}
	cert := pem.EncodeToMemory(&pem.Block{Type: pemCertificate, Bytes: a.cert.Raw})
	return append(cert, pem.EncodeToMemory(&pem.Block{Type: pemPrivateKey, Bytes: der})...), nil
}

func newCertTemplate(name string, pub ed25519.PublicKey) *x509.Certificate {
	notBefore, notAfter := certValidity()
	sum := sha256.Sum256(append([]byte(name+"\x00"), pub...))
	sum[0] &= 0x7f // a serial number is positive
	return &x509.Certificate{
		SerialNumber:          new(big.Int).SetBytes(sum[:16]),
		Subject:               pkix.Name{CommonName: name},
		NotBefore:             notBefore,
		NotAfter:              notAfter,
		BasicConstraintsValid: true,
	}
}

// signCertificate creates a certificate signed by key. Ed25519 signing needs no randomness, and a random source is
// passed only because crypto/x509 requires the argument.
func signCertificate(template, parent *x509.Certificate, pub ed25519.PublicKey, key ed25519.PrivateKey) ([]byte, error) {
	return x509.CreateCertificate(rand.Reader, template, parent, pub, key)
}

// parseCA parses the certificate of an authority and returns it with its cluster ID.
func parseCA(der []byte) (*x509.Certificate, string, error) {
	cert, err := x509.ParseCertificate(der)
	if err != nil {
		return nil, "", err
	}
	if !cert.IsCA {
		return nil, "", errors.New("the certificate does not belong to an authority")
	}
	if err := cert.CheckSignatureFrom(cert); err != nil {
		return nil, "", fmt.Errorf("the certificate is not self-signed: %w", err)
	}
	if len(cert.URIs) != 1 || cert.URIs[0].Scheme != uriScheme {
		return nil, "", errors.New("the certificate does not name a cluster")
	}
	return cert, cert.URIs[0].Host, checkClusterID(cert.URIs[0].Host)
}

func checkClusterID(id string) error {
	if id == "" || len(id) > maxName {
		return fmt.Errorf("cluster id %.80q: want 1 to %d characters", id, maxName)
	}
	for _, r := range []byte(id) {
		switch {
		case 'a' <= r && r <= 'z', 'A' <= r && r <= 'Z', '0' <= r && r <= '9', r == '-', r == '_':
		default:
			return fmt.Errorf("cluster id %q: want only letters, digits, '-' and '_'", id)
		}
	}
	return nil
}
