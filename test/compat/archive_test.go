package compat

import (
	"archive/tar"
	"compress/gzip"
	"io"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"testing"

	"moniker/test/rig"
)

// secretVariable has the secret that the recorded nodes share from level 3 on. It is used nowhere else.
const secretVariable = "MONIKER_SECRET=b25seSBmb3IgdGhlIHRlc3RzIG9mIHRlc3QvY29tcGF0"

// recordedNodes returns the three nodes whose data is recorded for a release. Their
// addresses are in the data, so tests that start them take turns: one has them until it ends.
func recordedNodes(t *testing.T, r release) []*node {
	t.Helper()
	var turn net.Listener
	rig.Eventually(t, deadline, "no other test uses the recorded addresses", func() (ok bool) {
		l, err := net.Listen("tcp", r.network+"1:7640")
		turn = l
		return err == nil
	})
	t.Cleanup(func() { turn.Close() })
	var nodes []*node
	base := t.TempDir()
	for _, name := range []string{"n1", "n2", "n3"} {
		host := r.network + name[1:]
		n := &node{name: name, dir: filepath.Join(base, name), ssh: host + ":7641", peer: host + ":7642"}
		if r.level >= 3 {
			n.env = []string{secretVariable}
		}
		nodes = append(nodes, n)
	}
	return nodes
}

// transient reports whether a file belongs to a running process, and is not data.
func transient(name string) bool {
	switch name {
	case "admin.sock", "socket", "lock", "pid", "log", "log.old":
		return true
	}
	return false
}

// pack stores the data of a node that has stopped in an archive.
func pack(t *testing.T, dir, archive string) {
	t.Helper()
	file, err := os.Create(archive)
	if err != nil {
		t.Fatal(err)
	}
	zip := gzip.NewWriter(file)
	out := tar.NewWriter(zip)
	err = filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() || transient(d.Name()) {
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

// unpack makes a folder of an archive.
func unpack(t *testing.T, archive, dir string) {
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
