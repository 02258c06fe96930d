package app

import (
	"sync/atomic"

	"golang.org/x/crypto/ssh"

	"moniker/cluster"
	"moniker/cmd/moniker/folder"
)

// hostKeys has the SSH host keys of the node. They may change while it runs.
type hostKeys struct {
	signers atomic.Pointer[[]ssh.Signer]
	changed chan struct{} // holds a value after set
}

func newHostKeys() *hostKeys { return &hostKeys{changed: make(chan struct{}, 1)} }

// get returns the key that clients are shown, and then those that they learn.
func (h *hostKeys) get() []ssh.Signer { return *h.signers.Load() }

// changes returns a channel that receives a value after the keys are replaced.
func (h *hostKeys) changes() <-chan struct{} { return h.changed }

// set replaces the keys. It changes nothing if it returns an error.
func (h *hostKeys) set(k cluster.HostKeys) error {
	signers, err := parseHostKeys(k)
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

// parseHostKeys returns the present key, and then the next one if there is one.
func parseHostKeys(k cluster.HostKeys) ([]ssh.Signer, error) {
	now, err := ssh.ParsePrivateKey(k.Now)
	if err != nil || len(k.Next) == 0 {
		return []ssh.Signer{now}, err
	}
	next, err := ssh.ParsePrivateKey(k.Next)
	return []ssh.Signer{now, next}, err
}

// hostKeysOf returns the SSH host keys of a folder.
func hostKeysOf(k folder.Keys) cluster.HostKeys {
	return cluster.HostKeys{Version: k.Version, Now: k.HostPEM, Next: k.NextPEM}
}
