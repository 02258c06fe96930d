package compat

import (
	"archive/tar"
	"compress/gzip"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"testing"

	"moniker/test/support/rig"
)

// secretEnvVar sets the cluster secret of the recorded nodes at feature level 3 and later. The secret is used nowhere
// else.
const secretEnvVar = "MONIKER_SECRET=b25seSBmb3IgdGhlIHRlc3RzIG9mIHRlc3QvY29tcGF0"

// The numbers of the services in a release's recorded addresses. Only the first node has a lock and a push server.
const (
	lockService = iota
	sshService
	peerService
	pushService
)

// lockTimeout limits the wait for a release's addresses, which a rolling upgrade in another checkout may be using.
const lockTimeout = 5 * waitTimeout

// addr returns the recorded address of a service of a node. The first node has the number 1.
func (r release) addr(node, service int) string { return fmt.Sprintf(r.addrs, node, service) }

// recordedNodes returns the three nodes of a release's recorded cluster. The recorded data contains the nodes'
// addresses, so only one test at a time can run these nodes. recordedNodes waits until the addresses are free and
// reserves them until the test ends. From feature level 5 on, it starts the push server that the nodes have stored.
func recordedNodes(t *testing.T, r release) []*node {
	t.Helper()
	var addrLock net.Listener
	rig.Eventually(t, lockTimeout, "no other test uses the recorded addresses", func() (ok bool) {
		l, err := net.Listen("tcp", r.addr(1, lockService))
		addrLock = l
		return err == nil
	})
	t.Cleanup(func() { addrLock.Close() })
	var push *pushServer
	if r.level >= 5 {
		push = startPushServer(t, r.addr(1, pushService))
	}
	var nodes []*node
	base := t.TempDir()
	for i, name := range []string{"n1", "n2", "n3"} {
		n := newNodeAt(base, name, r.addr(i+1, sshService), r.addr(i+1, peerService))
		n.push = push
		if r.level >= 3 {
			n.env = []string{secretEnvVar}
		}
		nodes = append(nodes, n)
	}
	return nodes
}

// isRuntimeFile reports whether a file in a data directory is used only by the running process and holds no
// persistent data.
func isRuntimeFile(name string) bool {
	switch name {
	case "admin.sock", "socket", "lock", "pid", "log", "log.old":
		return true
	}
	return false
}

// packDataDir writes the data directory of a stopped node to a tar.gz file.
func packDataDir(t *testing.T, dir, archive string) {
	t.Helper()
	file, err := os.Create(archive)
	if err != nil {
		t.Fatal(err)
	}
	zip := gzip.NewWriter(file)
	out := tar.NewWriter(zip)
	err = filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() || isRuntimeFile(d.Name()) {
			return err
		}
		data, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		name, _ := filepath.Rel(dir, path)
		if err := out.WriteHeader(&tar.Header{Name: name, Mode: 0o600, Size: int64(len(data))}); err != nil {
			return err
		}
		_, err = out.Write(data)
		return err
	})
	for _, close := range []func() error{out.Close, zip.Close, file.Close} {
		if e := close(); err == nil {
			err = e
		}
	}
	if err != nil {
		t.Fatal(err)
	}
}

// unpackDataDir extracts a tar.gz file into dir.
func unpackDataDir(t *testing.T, archive, dir string) {
	t.Helper()
	file, err := os.Open(archive)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	zip, err := gzip.NewReader(file)
	if err != nil {
		t.Fatal(err)
	}
	for in := tar.NewReader(zip); ; {
		header, err := in.Next()
		if err == io.EOF {
			return
		}
		if err != nil {
			t.Fatal(err)
		}
		path := filepath.Join(dir, filepath.FromSlash(header.Name))
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		data, err := io.ReadAll(in)
		if err == nil {
			err = os.WriteFile(path, data, 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}
