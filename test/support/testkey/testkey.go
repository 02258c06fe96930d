// Package testkey has the SSH keys of the users and the server in tests, and logs in with them. A name always has the
// same key.
package testkey

import (
	"net"
	"sync"

	"golang.org/x/crypto/ssh"

	"moniker/fsm/id"
	"moniker/test/support/fake"
	"moniker/test/support/long"
)

var (
	keys       = memoize(fake.Key)
	identities = memoize(fake.ID)
)

// Signer returns the key of the user with that name.
func Signer(name string) ssh.Signer { return keys(name) }

// ID returns the identity of the user with that name.
func ID(name string) id.Identity { return identities(name) }

// memoize wraps derive so that its result is cached per name, because deriving a key is slow.
func memoize[T any](derive func(name string) T) func(string) T {
	var values sync.Map
	return func(name string) T {
		v, ok := values.Load(name)
		if !ok {
			v, _ = values.LoadOrStore(name, derive(name))
		}
		return v.(T)
	}
}

// ClientConfig returns the configuration of a client that trusts only the test server's host key. The server
// treats its keys as it treats those of OpenSSH.
func ClientConfig(user string, auth ...ssh.AuthMethod) *ssh.ClientConfig {
	return &ssh.ClientConfig{
		User: user, Auth: auth, ClientVersion: "SSH-2.0-moniker_test",
		HostKeyCallback: ssh.FixedHostKey(Signer("host").PublicKey()), Timeout: fake.Patience,
	}
}

// Login returns the configuration of a client that sends an SSH user name and the key for keyName.
func Login(user, keyName string) *ssh.ClientConfig {
	return ClientConfig(user, ssh.PublicKeys(Signer(keyName)))
}

// Handshake performs a client's SSH handshake on a connection. It closes the connection if the handshake fails.
func Handshake(nc net.Conn, config *ssh.ClientConfig) (*ssh.Client, error) {
	if config.KeyExchanges == nil && !long.Enabled() {
		// The tests log in thousands of times, and P-256 needs much less CPU time than the default key exchange.
		fast := *config
		fast.KeyExchanges = []string{ssh.KeyExchangeECDHP256}
		config = &fast
	}
	conn, channels, requests, err := ssh.NewClientConn(nc, "", config)
	if err != nil {
		return nil, err
	}
	return ssh.NewClient(conn, channels, requests), nil
}

// HostKeys returns the host key of a test server.
func HostKeys() []ssh.Signer { return []ssh.Signer{Signer("host")} }
