package rig

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/sha256"
	"crypto/sha512"
	"errors"
	"net"
	"time"

	"golang.org/x/crypto/ssh"
)

// PrivateKey returns the key of a test user. The key is derived from the nickname and must never change, because the
// recorded clusters in test/compat identify their users by these keys.
func PrivateKey(user string) ed25519.PrivateKey {
	seed := sha256.Sum256([]byte("moniker test key of " + user))
	return ed25519.NewKeyFromSeed(seed[:])
}

// Key returns the key of a test user as an ssh.Signer.
func Key(user string) ssh.Signer {
	key, _ := ssh.NewSignerFromKey(PrivateKey(user)) // cannot fail for an Ed25519 key
	return key
}

// PostQuantumPrivateKey returns a user's key of the type mldsa44-ed25519. A name always has the same key.
func PostQuantumPrivateKey(user string) *ssh.CompositePrivateKey {
	seeds := sha512.Sum512([]byte(user))
	key, _ := ssh.NewCompositePrivateKey(ssh.KeyAlgoMLDSA44Ed25519, seeds[:]) // cannot fail for two seeds of 32 bytes
	return key
}

// PostQuantumKey returns the signer for PostQuantumPrivateKey.
func PostQuantumKey(user string) ssh.Signer {
	key, _ := ssh.NewSignerFromKey(PostQuantumPrivateKey(user)) // cannot fail for a composite key
	return key
}

// SignCertificate signs cert with the key of an authority. Like ssh-keygen, and unlike the SSH library, it also signs a
// certificate that has no principal or an empty one.
func SignCertificate(cert *ssh.Certificate, authority ssh.Signer) (err error) {
	const emptySignature = 4 // the bytes of its length
	cert.Nonce, cert.SignatureKey, cert.Signature = []byte(rand.Text()), authority.PublicKey(), nil
	data := cert.Marshal()
	cert.Signature, err = authority.Sign(rand.Reader, data[:len(data)-emptySignature])
	return err
}

// Login holds the parameters of an SSH login.
type Login struct {
	User    string
	Key     ssh.Signer    // nil for a guest
	HostKey ssh.PublicKey // if nil, any host key is accepted
	Timeout time.Duration // applies separately to connecting and to the handshake
	Version string        // the SSH client version; if empty, that of the Go library
}

// Dial logs in as a test user with the key derived from the nickname. It accepts any host key.
func Dial(addr, user string, timeout time.Duration) (*ssh.Client, error) {
	return Login{User: user, Key: Key(user), Timeout: timeout}.Dial(addr)
}

// Dial connects to a TCP address and logs in.
func (l Login) Dial(addr string) (*ssh.Client, error) {
	conn, err := net.DialTimeout("tcp", addr, l.Timeout)
	if err != nil {
		return nil, err
	}
	return l.Handshake(conn)
}

// Handshake logs in over a connection. It closes the connection if that fails.
func (l Login) Handshake(conn net.Conn) (*ssh.Client, error) {
	auth := ssh.KeyboardInteractive(func(string, string, []string, []bool) ([]string, error) { return nil, nil })
	if l.Key != nil {
		auth = ssh.PublicKeys(l.Key)
	}
	check := ssh.InsecureIgnoreHostKey()
	if l.HostKey != nil {
		check = ssh.FixedHostKey(l.HostKey)
	}
	timer := time.AfterFunc(l.Timeout, func() { conn.Close() })
	config := &ssh.ClientConfig{User: l.User, Auth: []ssh.AuthMethod{auth}, HostKeyCallback: check, ClientVersion: l.Version}
	c, channels, requests, err := ssh.NewClientConn(conn, "node", config)
	if !timer.Stop() && err == nil {
		err = errors.New("the handshake took too long")
	}
	if err != nil {
		conn.Close()
		return nil, err
	}
	return ssh.NewClient(c, channels, requests), nil
}
