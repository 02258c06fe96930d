package nodekeys

import (
	"crypto/rand"
	"encoding/hex"

	"moniker/cmd/moniker/folder"
	"moniker/transport"
)

// NewCluster makes a cluster's id and its CA, and the SSH host key that all its nodes share
// unless keys has one.
func NewCluster(r folder.Record, keys folder.Keys) (folder.Record, folder.Keys, error) {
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
		if keys.HostPEM, keys.Host, err = folder.NewHostKey(); err != nil {
			return r, keys, err
		}
	}
	r.Cluster, r.Founder = authority.ClusterID(), true
	return r, keys, nil
}
