package datadir

import (
	"bytes"
	"crypto/ed25519"
	"crypto/rand"
	"encoding/json"
	"encoding/pem"
	"errors"

	"golang.org/x/crypto/ssh"

	"moniker/cluster"
	"moniker/fsm/id"
	"moniker/transport"
)

// Files that hold keys and certificates.
const (
	nodeKeyFile  = "node.key"
	nodeCertFile = "node.crt"
	caCertFile   = "ca.crt"
	caKeyFile    = "ca.key"
	// membersFile has the ids of the nodes that were members when this node joined.
	membersFile = "joined_members.json"
	// HostKeyFile holds the SSH host key that all nodes of the cluster share.
	HostKeyFile = "ssh_host_key"
	// nextHostKeyFile holds the upcoming SSH host key during a rotation. It also holds the version number of the host
	// key set, which consists of the current and the upcoming key.
	nextHostKeyFile = "ssh_next_host_key.json"
)

// nextHostKey is the content of nextHostKeyFile.
type nextHostKey struct {
	Version uint64 `json:"version"`
	Key     string `json:"key"` // PEM-encoded; empty if there is no upcoming key
}

const pemCertificate = "CERTIFICATE"

// Keys are the keys and certificates of a node. A field is zero if its file does not exist.
type Keys struct {
	Node      transport.NodeKey
	Cert      []byte               // the node's certificate, DER-encoded
	CA        []byte               // the cluster's CA certificate, DER-encoded
	Authority *transport.Authority // the CA with its private key, which only voters hold
	Host      ssh.Signer           // the cluster's SSH host key
	HostPEM   []byte               // the SSH host key in PEM encoding, which is sent to joining nodes
	NextPEM   []byte               // upcoming SSH host key that is announced to clients; may be empty
	Version   uint64               // version of the host keys; zero if they have never changed
	Members   []id.Node            // IDs of the nodes that were members when this node joined
}

// Credentials returns the keys and certificates that package transport needs to authenticate peer connections.
func (k Keys) Credentials(clusterID string) transport.Credentials {
	return transport.Credentials{Key: k.Node, Cert: k.Cert, CA: k.CA, ClusterID: clusterID}
}

// Keys reads the keys and certificates in the data directory. It skips files that do not exist.
func (f *Directory) Keys() (Keys, error) {
	var k Keys
	if err := f.readKeyFiles(append(k.clusterFiles(), k.hostFiles()...)); err != nil {
		return Keys{}, err
	}
	if k.Authority != nil && !bytes.Equal(k.Authority.Cert(), k.CA) {
		k.Authority = nil // SetCA was interrupted before it deleted the key of the old CA
	}
	return k, nil
}

// HostKeys reads only the SSH host keys, so it succeeds even if the node's other keys are damaged.
func (f *Directory) HostKeys() (cluster.HostKeys, error) {
	var k Keys
	if err := f.readKeyFiles(k.hostFiles()); err != nil {
		return cluster.HostKeys{}, err
	}
	return ExtractHostKeys(k), nil
}

// keyFile is a file with the function that parses its content into a field of Keys.
type keyFile struct {
	name  string
	parse func([]byte) error
}

// clusterFiles returns the files by which the node belongs to its cluster.
func (k *Keys) clusterFiles() []keyFile {
	return []keyFile{
		{nodeKeyFile, func(b []byte) (err error) {
			k.Node, err = transport.ParseNodeKey(b)
			return err
		}},
		{nodeCertFile, func(b []byte) (err error) {
			k.Cert, err = decodeCertificatePEM(b)
			return err
		}},
		{caCertFile, func(b []byte) (err error) {
			k.CA, err = decodeCertificatePEM(b)
			return err
		}},
		{caKeyFile, func(b []byte) (err error) {
			k.Authority, err = transport.ParseAuthority(b)
			return err
		}},
		{membersFile, func(b []byte) error { return Strict(b, &k.Members) }},
	}
}

// hostFiles returns the files of the SSH host keys.
func (k *Keys) hostFiles() []keyFile {
	return []keyFile{
		{HostKeyFile, func(b []byte) (err error) {
			k.HostPEM = b
			k.Host, err = ssh.ParsePrivateKey(b)
			return err
		}},
		{nextHostKeyFile, func(b []byte) error {
			var next nextHostKey
			err := Strict(b, &next)
			k.NextPEM, k.Version = []byte(next.Key), next.Version
			return err
		}},
	}
}

// readKeyFiles parses those of the files that exist.
func (f *Directory) readKeyFiles(files []keyFile) error {
	for _, file := range files {
		data, ok, err := f.Read(file.name)
		if err != nil {
			return err
		}
		if !ok {
			continue
		}
		if err := file.parse(data); err != nil {
			return Damaged(f.Path(file.name), err.Error())
		}
	}
	return nil
}

// SetCA replaces the CA certificate, the node certificate and the CA key. If authority is nil, it deletes the CA key.
// If SetCA is interrupted, the next process sees either all old or all new files.
func (f *Directory) SetCA(c transport.Credentials, authority *transport.Authority) error {
	if err := f.installCommittedFiles(); err != nil { // finish the replacement of an earlier call that failed
		return f.unusableError(err)
	}
	files, err := f.Replacement()
	if err != nil {
		return err
	}
	if err := files.SetKeys(Keys{CA: c.CA, Cert: c.Cert, Authority: authority}); err != nil {
		return err
	}
	if err := f.Replace(files); err != nil {
		return err
	}
	if authority == nil {
		f.Remove(caKeyFile)
	}
	return nil
}

// SetKeys writes the non-zero fields of k. It writes the node's certificate last, so that the presence of that file
// implies that all keys were written.
func (f *Directory) SetKeys(k Keys) error {
	files := make(map[string][]byte)
	if !k.Node.IsZero() {
		text, err := k.Node.MarshalPEM()
		if err != nil {
			return err
		}
		files[nodeKeyFile] = text
	}
	if k.Authority != nil {
		text, err := k.Authority.MarshalPEM()
		if err != nil {
			return err
		}
		files[caKeyFile] = text
	}
	if k.CA != nil {
		files[caCertFile] = encodeCertificatePEM(k.CA)
	}
	if k.Cert != nil {
		files[nodeCertFile] = encodeCertificatePEM(k.Cert)
	}
	files[HostKeyFile] = k.HostPEM
	if k.Version > 0 {
		text, err := json.Marshal(nextHostKey{k.Version, string(k.NextPEM)})
		if err != nil {
			return err
		}
		files[nextHostKeyFile] = text
	}
	if len(k.Members) > 0 {
		text, err := json.Marshal(k.Members)
		if err != nil {
			return err
		}
		files[membersFile] = text
	}
	for _, name := range []string{nodeKeyFile, membersFile, caKeyFile, caCertFile, HostKeyFile, nextHostKeyFile, nodeCertFile} {
		if len(files[name]) == 0 {
			continue
		}
		if err := f.Write(name, files[name]); err != nil {
			return err
		}
	}
	return nil
}

// NewHostKey returns a new SSH host key.
func NewHostKey() ([]byte, ssh.Signer, error) {
	_, private, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		return nil, nil, err
	}
	block, err := ssh.MarshalPrivateKey(private, "moniker")
	if err != nil {
		return nil, nil, err
	}
	signer, err := ssh.NewSignerFromKey(private)
	return pem.EncodeToMemory(block), signer, err
}

func encodeCertificatePEM(der []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: pemCertificate, Bytes: der})
}

func decodeCertificatePEM(text []byte) ([]byte, error) {
	block, _ := pem.Decode(text)
	if block == nil || block.Type != pemCertificate {
		return nil, errors.New("it has no PEM block CERTIFICATE")
	}
	return block.Bytes, nil
}
