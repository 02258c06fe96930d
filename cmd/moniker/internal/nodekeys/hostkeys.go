package nodekeys

import (
	"sync/atomic"

	"golang.org/x/crypto/ssh"

	"moniker/cluster"
	"moniker/cmd/moniker/folder"
)

// HostKeys has the SSH host keys of the node. They may change while it runs.
type HostKeys struct {
	signers atomic.Pointer[[]ssh.Signer]
	changed chan struct{} // holds a value after Set
}

// NewHostKeys returns an empty key set. Call Set before Get.
func NewHostKeys() *HostKeys { return &HostKeys{changed: make(chan struct{}, 1)} }

// Get returns the key that clients are shown, and then those that they learn.
func (h *HostKeys) Get() []ssh.Signer { return *h.signers.Load() }

// Changes returns a channel that receives a value after the keys are replaced.
func (h *HostKeys) Changes() <-chan struct{} { return h.changed }

// Set replaces the keys. It changes nothing if it returns an error.
func (h *HostKeys) Set(k cluster.HostKeys) error {
	signers, err := ParseHostKeys(k)
	if err != nil {
		return err
	}
	h.signers.Store(&signers)
	select {
	case h.changed <- struct{}{}:
	default:
	}
	return nil
}

// ParseHostKeys returns the present key, and then the next one if there is one.
func ParseHostKeys(k cluster.HostKeys) ([]ssh.Signer, error) {
	now, err := ssh.ParsePrivateKey(k.Now)
	if err != nil || len(k.Next) == 0 {
		return []ssh.Signer{now}, err
	}
	next, err := ssh.ParsePrivateKey(k.Next)
	return []ssh.Signer{now, next}, err
}

// HostKeysOf returns the SSH host keys of a folder.
func HostKeysOf(k folder.Keys) cluster.HostKeys {
	return cluster.HostKeys{Version: k.Version, Now: k.HostPEM, Next: k.NextPEM}
}
