package rig

import (
	"crypto/ed25519"
	"crypto/sha256"
	"errors"
	"net"
	"time"

	"golang.org/x/crypto/ssh"
)

// PrivateKey returns the key of a test user. It is derived from the name and must never change,
// because the recorded clusters in test/compat know their users by these keys.
func PrivateKey(user string) ed25519.PrivateKey {
	seed := sha256.Sum256([]byte("moniker test key of " + user))
	return ed25519.NewKeyFromSeed(seed[:])
}

// Key is PrivateKey in the form that package ssh takes.
func Key(user string) ssh.Signer {
	key, _ := ssh.NewSignerFromKey(PrivateKey(user)) // it fails only for unknown kinds of keys
	return key
}

// Login is how an SSH client logs in.
type Login struct {
	User    string
	Key     ssh.Signer    // nil for a guest
	HostKey ssh.PublicKey // nil accepts any
	Within  time.Duration // limits connecting and the handshake, each
}

// Dial connects a user with the Key of that name, and accepts any host key.
func Dial(addr, user string, within time.Duration) (*ssh.Client, error) {
	return Login{User: user, Key: Key(user), Within: within}.Dial(addr)
}

// Dial connects to a TCP address and logs in.
func (l Login) Dial(addr string) (*ssh.Client, error) {
	conn, err := net.DialTimeout("tcp", addr, l.Within)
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
	late := time.AfterFunc(l.Within, func() { conn.Close() })
	c, channels, requests, err := ssh.NewClientConn(conn, "node", &ssh.ClientConfig{User: l.User, Auth: []ssh.AuthMethod{auth}, HostKeyCallback: check})
	if !late.Stop() && err == nil {
		err = errors.New("the handshake took too long")
	}
	if err != nil {
		conn.Close()
		return nil, err
	}
	return ssh.NewClient(c, channels, requests), nil
}
