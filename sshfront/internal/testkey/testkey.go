// Package testkey has the SSH keys of the users and the server in tests. A name always has the same key.
package testkey

import (
	"sync"

	"golang.org/x/crypto/ssh"

	"moniker/fsm/id"
	"moniker/sshfront/fake"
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

// ClientConfig returns the configuration of a client that trusts only the test server's host key.
func ClientConfig(user string, auth ...ssh.AuthMethod) *ssh.ClientConfig {
	return &ssh.ClientConfig{User: user, Auth: auth, HostKeyCallback: ssh.FixedHostKey(Signer("host").PublicKey()), Timeout: fake.Patience}
}

// HostKeys returns the host key of a test server.
func HostKeys() []ssh.Signer { return []ssh.Signer{Signer("host")} }
