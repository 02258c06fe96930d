package datadir

import (
	"crypto/rand"
	"encoding/hex"

	"moniker/transport"
)

// GenerateClusterKeys generates the ID and CA of a new cluster, and signs the node's certificate. It also generates
// the SSH host key that all nodes share, unless one is already present. It returns the updated record and keys.
func GenerateClusterKeys(r Record, keys Keys) (Record, Keys, error) {
	var b [8]byte
	rand.Read(b[:])
	authority, err := transport.NewAuthority(hex.EncodeToString(b[:]), rand.Reader)
	if err != nil {
		return r, keys, err
	}
	keys.Authority, keys.CA = authority, authority.Cert()
	if keys.Cert, err = authority.Sign(keys.Node.Public(), r.Name); err != nil {
		return r, keys, err
	}
	if keys.Host == nil {
		if keys.HostPEM, keys.Host, err = NewHostKey(); err != nil {
			return r, keys, err
		}
	}
	r.Cluster, r.Bootstrapped = authority.ClusterID(), true
	return r, keys, nil
}
