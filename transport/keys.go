package transport

import (
	"crypto/ed25519"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
)

const pemPrivateKey = "PRIVATE KEY"

// NodeKey is the private key that identifies a node. Anyone who has it can act as that node.
// It prints as its ID, so that the key does not end up in a log.
type NodeKey struct {
	private ed25519.PrivateKey
}

// NewNodeKey creates a key from 32 bytes of rand.
func NewNodeKey(rand io.Reader) (NodeKey, error) {
	private, err := newEd25519(rand)
	if err != nil {
		return NodeKey{}, fmt.Errorf("create a node key: %w", err)
	}
	return NodeKey{private: private}, nil
}

// ParseNodeKey parses the result of MarshalPEM.
func ParseNodeKey(text []byte) (NodeKey, error) {
	block, _ := pem.Decode(text)
	if block == nil || block.Type != pemPrivateKey {
		return NodeKey{}, errors.New("not a node key: it has no PEM block PRIVATE KEY")
	}
	private, err := parseEd25519(block.Bytes)
	if err != nil {
		return NodeKey{}, fmt.Errorf("not a node key: %w", err)
	}
	return NodeKey{private: private}, nil
}

// MarshalPEM returns the private key as PKCS #8 in PEM. Store it in a file with mode 0600.
func (k NodeKey) MarshalPEM() ([]byte, error) {
	if k.IsZero() {
		return nil, errors.New("no node key to write")
	}
	der, err := x509.MarshalPKCS8PrivateKey(k.private)
	if err != nil {
		return nil, err
	}
	return pem.EncodeToMemory(&pem.Block{Type: pemPrivateKey, Bytes: der}), nil
}

// Public returns the public key.
func (k NodeKey) Public() ed25519.PublicKey {
	return k.private.Public().(ed25519.PublicKey)
}

// ID returns the node's identifier in the cluster: the fingerprint of its public key (see
// NodeID).
func (k NodeKey) ID() string { return NodeID(k.Public()) }

// IsZero reports whether k is the zero value.
func (k NodeKey) IsZero() bool { return len(k.private) == 0 }

// String returns the ID, which does not reveal the private key.
func (k NodeKey) String() string {
	if k.IsZero() {
		return "no key"
	}
	return k.ID()
}

// GoString returns the same as String, so that %#v does not reveal the key.
func (k NodeKey) GoString() string { return k.String() }

// NodeID returns "SHA256:" and the unpadded base64 of the SHA-256 of the 32-byte public key.
// It has the format of OpenSSH fingerprints, but a different value, because OpenSSH hashes the
// key in its SSH encoding.
func NodeID(pub ed25519.PublicKey) string {
	sum := sha256.Sum256(pub)
	return "SHA256:" + base64.RawStdEncoding.EncodeToString(sum[:])
}

// newEd25519 generates an Ed25519 key. It reads the seed itself, so that the key depends only on rand.
func newEd25519(rand io.Reader) (ed25519.PrivateKey, error) {
	seed := make([]byte, ed25519.SeedSize)
	if _, err := io.ReadFull(rand, seed); err != nil {
		return nil, err
	}
	return ed25519.NewKeyFromSeed(seed), nil
}

func parseEd25519(pkcs8 []byte) (ed25519.PrivateKey, error) {
	key, err := x509.ParsePKCS8PrivateKey(pkcs8)
	if err != nil {
		return nil, err
	}
	private, ok := key.(ed25519.PrivateKey)
	if !ok {
		return nil, fmt.Errorf("the key has type %T, not ed25519", key)
	}
	return private, nil
}
