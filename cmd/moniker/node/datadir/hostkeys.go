package datadir

import (
	"sync/atomic"

	"golang.org/x/crypto/ssh"

	"moniker/cluster"
)

// HostKeySigners holds the SSH host keys of a node. The keys can be replaced while the node is running.
type HostKeySigners struct {
	signers atomic.Pointer[[]ssh.Signer]
	changed chan struct{} // signaled by Set
}

// NewHostKeySigners returns an empty key set. Call Set before Get.
func NewHostKeySigners() *HostKeySigners { return &HostKeySigners{changed: make(chan struct{}, 1)} }

// Get returns the active host key, followed by any upcoming key that is announced to clients during a rotation.
func (h *HostKeySigners) Get() []ssh.Signer { return *h.signers.Load() }

// Changes returns a channel that receives a value after the keys are replaced.
func (h *HostKeySigners) Changes() <-chan struct{} { return h.changed }

// Set replaces the keys. It changes nothing if it returns an error.
func (h *HostKeySigners) Set(k cluster.HostKeys) error {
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

// ParseHostKeys parses the current host key and, during a rotation, the next key. It returns them in that order.
func ParseHostKeys(k cluster.HostKeys) ([]ssh.Signer, error) {
	current, err := ssh.ParsePrivateKey(k.Now)
	if err != nil || len(k.Next) == 0 {
		return []ssh.Signer{current}, err
	}
	next, err := ssh.ParsePrivateKey(k.Next)
	return []ssh.Signer{current, next}, err
}

// ExtractHostKeys returns the SSH host keys from the keys stored in a data directory.
func ExtractHostKeys(k Keys) cluster.HostKeys {
	return cluster.HostKeys{Version: k.Version, Now: k.HostPEM, Next: k.NextPEM}
}
