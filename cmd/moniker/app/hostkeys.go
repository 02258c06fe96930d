package app

import (
	"sync/atomic"

	"golang.org/x/crypto/ssh"

	"moniker/cluster"
	"moniker/cmd/moniker/folder"
)

// hostKeys has the SSH host keys of the node. They may change while it runs.
type hostKeys struct{ signers atomic.Pointer[[]ssh.Signer] }

// get returns the key that clients are shown, and then those that they learn.
func (h *hostKeys) get() []ssh.Signer { return *h.signers.Load() }

// set replaces the keys. It changes nothing if it returns an error.
func (h *hostKeys) set(k cluster.HostKeys) error {
	var signers []ssh.Signer
	for _, text := range [][]byte{k.Now, k.Next} {
		if len(text) == 0 {
			continue
		}
		s, err := ssh.ParsePrivateKey(text)
		if err != nil {
			return err
		}
		signers = append(signers, s)
	}
	h.signers.Store(&signers)
	return nil
}

// keepHostKeys stores new host keys and uses them.
func (p parts) keepHostKeys(host cluster.HostKeys) error {
	if err := p.folder.SetKeys(folder.Keys{HostPEM: host.Now, NextPEM: host.Next, Version: host.Version}); err != nil {
		return err
	}
	return p.hostKeys.set(host)
}
