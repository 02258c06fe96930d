package datadir

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"moniker/cluster/store"
	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/transport"
)

func openTempDataDir(t *testing.T) *Directory {
	t.Helper()
	f, err := Open(filepath.Join(t.TempDir(), "n1"), Node)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { f.Close() })
	return f
}

func TestDataDirLockErrorSaysWhetherHolderIsNodeOrDemo(t *testing.T) {
	for _, c := range []struct {
		file         string
		made, wanted Kind
	}{{RecordFile, Node, Demo}, {DemoFile, Demo, Node}} {
		f, err := Open(t.TempDir(), c.made)
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		if err := f.Write(c.file, nil); err != nil {
			t.Fatal(err)
		}
		want := fmt.Sprintf("%s is in use by a running %s (pid %d).", f.Dir(), c.made, os.Getpid())
		if _, err := Open(f.Dir(), c.wanted); err == nil || err.Error() != want {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestOpenLocksDataDirExclusively(t *testing.T) {
	f := openTempDataDir(t)
	_, err := Open(f.Dir(), Node)
	var e *cli.Error
	want := fmt.Sprintf("%s is in use by a running node (pid %d).", f.Dir(), os.Getpid())
	if !errors.As(err, &e) || e.What != want || e.Exit != cli.Failed {
		t.Fatalf("got %v, want %s", err, want)
	}
	f.Close()
	again, err := Open(f.Dir(), Demo)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := Open(f.Dir(), Demo); err == nil || !strings.Contains(err.Error(), "a running demo (pid") {
		t.Errorf("Open = %v, want an error that names the running demo", err)
	}
	again.Close()
	if _, ok := PID(f.Dir()); ok {
		t.Error("the pid stays after the data directory was given back")
	}
}

func TestFilesArePrivate(t *testing.T) {
	f := openTempDataDir(t)
	if err := f.SetRecord(Record{Name: "n1", SSH: "a:1", Peer: "a:2"}); err != nil {
		t.Fatal(err)
	}
	if err := f.SetKeys(newKeys(t)); err != nil {
		t.Fatal(err)
	}
	if info, _ := os.Stat(f.Dir()); info.Mode().Perm() != 0o700 {
		t.Errorf("the data directory is %v", info.Mode())
	}
	files, err := os.ReadDir(f.Dir())
	if err != nil || len(files) < 7 {
		t.Fatalf("%d files, %v", len(files), err)
	}
	for _, file := range files {
		if info, _ := file.Info(); info.Mode().Perm() != 0o600 {
			t.Errorf("%s is %v", file.Name(), info.Mode())
		}
	}
}

func newKeys(t *testing.T) Keys {
	t.Helper()
	key, err := transport.NewNodeKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	authority, err := transport.NewAuthority("c1", rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	cert, err := authority.Sign(key.Public(), "n1")
	if err != nil {
		t.Fatal(err)
	}
	return Keys{Node: key, Cert: cert, CA: authority.Cert(), Authority: authority}
}

func TestNodeConfigAndKeysRoundTrip(t *testing.T) {
	f := openTempDataDir(t)
	r := Record{Name: "n2", SSH: "127.0.0.1:2202", Peer: "127.0.0.1:7202", Cluster: "c1", Node: "SHA256:x", Initialised: true}
	r.AdvertiseSSH = "chat.example:22"
	k := newKeys(t)
	k.Version, k.NextPEM = 7, []byte("next")
	if err := errors.Join(f.SetRecord(r), f.SetKeys(k)); err != nil {
		t.Fatal(err)
	}
	if got, ok, err := ReadRecord(f.Dir()); got != r || !ok || err != nil {
		t.Errorf("record is %+v, %v, %v", got, ok, err)
	}
	got, err := f.Keys()
	if err != nil {
		t.Fatal(err)
	}
	if got.Node.ID() != k.Node.ID() || !bytes.Equal(got.Cert, k.Cert) || !bytes.Equal(got.CA, k.CA) || got.Authority == nil ||
		got.Host != nil || got.Version != 7 || string(got.NextPEM) != "next" {
		t.Errorf("keys are %+v", got)
	}
	if err := got.Credentials("c1").Validate(); err != nil {
		t.Error(err)
	}
}

func TestEmptyDataDirHasNoNodeConfigOrKeys(t *testing.T) {
	f := openTempDataDir(t)
	if _, ok, err := ReadRecord(f.Dir()); ok || err != nil {
		t.Errorf("record: %v, %v", ok, err)
	}
	if k, err := f.Keys(); !k.Node.IsZero() || k.Cert != nil || err != nil {
		t.Errorf("keys: %+v, %v", k, err)
	}
}

func TestDamagedFilesAreReportedAndLeftUnchanged(t *testing.T) {
	const valid = `{"format":3,"name":"n1","ssh":"a:1","peer":"a:2","advertise":"","metrics":"","cluster":"","node":"","founder":false,"initialised":false}`
	for _, c := range []struct{ file, text, reason string }{
		{RecordFile, "", "it is empty"},
		{RecordFile, valid[:40], "it ends in the middle"},
		{RecordFile, valid + "{}", "there is more after its end"},
		{RecordFile, `{"format":3,"name":"n1","colour":"red"}`, "it is not what moniker writes"},
		{RecordFile, "\x00\x00\x00\x00", "it is not what moniker writes"},
		{RecordFile, `{"format":3,"name":"n1"}`, "name, ssh or peer is missing"},
		{"node.key", "nonsense", "not a node key"},
		{"node.crt", "nonsense", "it has no PEM block CERTIFICATE"},
		{"ca.crt", "", "it has no PEM block CERTIFICATE"},
		{"ca.key", "nonsense", "not a cluster authority"},
		{HostKeyFile, "nonsense", "no key found"},
	} {
		t.Run(c.file+" "+c.reason, func(t *testing.T) {
			f := openTempDataDir(t)
			path := f.Path(c.file)
			if err := os.WriteFile(path, []byte(c.text), 0o600); err != nil {
				t.Fatal(err)
			}
			_, _, err := ReadRecord(f.Dir())
			if err == nil {
				_, err = f.Keys()
			}
			if err == nil || !strings.HasPrefix(err.Error(), path+" is damaged: ") || !strings.Contains(err.Error(), c.reason) {
				t.Errorf("the error is %v, want the file reported as damaged with %q", err, c.reason)
			}
			if e := new(cli.Error); !errors.As(err, &e) || e.Do != store.JoinAnew {
				t.Errorf("the advice is not to replace the node: %q", e.Do)
			}
			if left, _ := os.ReadFile(path); string(left) != c.text {
				t.Errorf("the file is %q now", left)
			}
		})
	}
}

// A data directory written by another version must be reported as incompatible, not as damaged, and must not be
// changed.
func TestUnsupportedDataDirFormatIsRejected(t *testing.T) {
	for format, text := range map[int]string{
		0: `{"name":"n1","ssh":"a:1","peer":"a:2"}`,
		5: `{"format":5,"name":"n1","ssh":"a:1","peer":"a:2","colour":"red"}`,
	} {
		f := openTempDataDir(t)
		if err := os.WriteFile(f.Path(RecordFile), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		want := fmt.Sprintf("%s was written by another version of moniker: it has format %d, and this version knows up to format 4.", f.Dir(), format)
		if _, _, err := ReadRecord(f.Dir()); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestNodeConfigKeepsFeatureLevelAndRefusesNewerOne(t *testing.T) {
	f := openTempDataDir(t)
	r := Record{Name: "n1", SSH: "a:1", Peer: "a:2", Options: Options{AdvertiseSSH: "a:3"}}
	for _, level := range []uint64{0, 1, fsm.Newest} {
		r.Level = level
		if err := f.SetRecord(r); err != nil {
			t.Fatal(err)
		}
		text, err := os.ReadFile(f.Path(RecordFile))
		if err != nil || !strings.Contains(string(text), `"format": 4`) || strings.Contains(string(text), "a:3") {
			t.Errorf("at level %d the record is %s, %v", level, text, err)
		}
		if got, ok, err := ReadRecord(f.Dir()); got != r || !ok || err != nil {
			t.Errorf("%+v is read as %+v, %v", r, got, err)
		}
	}
	r.Level = fsm.Newest + 1
	if err := f.SetRecord(r); err != nil {
		t.Fatal(err)
	}
	if _, _, err := ReadRecord(f.Dir()); err == nil || !strings.Contains(err.Error(), "newer version of moniker") {
		t.Errorf("a data directory of a newer level is read: %v", err)
	}
}

// If a write fails, or the process dies before renaming the temporary file, the old file must stay intact.
func TestWriteIsAtomic(t *testing.T) {
	f := openTempDataDir(t)
	if err := f.Write("x", []byte("old")); err != nil {
		t.Fatal(err)
	}
	if err := os.MkdirAll(f.Path("dir/x"), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := f.Write("dir", []byte("new")); err == nil { // renaming a file onto a directory fails
		t.Error("a data directory was replaced by a file")
	}
	if err := f.Write("absent/x", []byte("new")); err == nil || !strings.Contains(err.Error(), "cannot write "+f.Path("absent/x")+": no such file or directory.") {
		t.Errorf("Write = %v, want an error that names the path and the cause", err)
	}
	if err := f.Write("x", []byte("new")); err != nil {
		t.Fatal(err)
	}
	if data, _, _ := f.Read("x"); string(data) != "new" {
		t.Errorf("x is %q", data)
	}
	if left, _ := filepath.Glob(f.Path(".new-*")); len(left) > 0 {
		t.Errorf("left behind: %v", left)
	}
}

func TestLargeFileIsRefused(t *testing.T) {
	f := openTempDataDir(t)
	if err := os.WriteFile(f.Path("x"), make([]byte, maxFileBytes+1), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, _, err := f.Read("x"); err == nil || !strings.Contains(err.Error(), "larger than 1 MiB") {
		t.Errorf("Read = %v, want the file refused as larger than 1 MiB", err)
	}
}

// A user may have created the data directory, or copied files into it, with permissions that are too wide.
func TestOpenRestrictsPermissionsOfExistingDir(t *testing.T) {
	dir := t.TempDir()
	paths := []string{dir, filepath.Join(dir, "node.key"), filepath.Join(dir, ".new-123"), filepath.Join(dir, "snapshots"), filepath.Join(dir, "sub")}
	for _, p := range paths[1:3] {
		if err := os.WriteFile(p, nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Mkdir(paths[3], 0o700); err != nil {
		t.Fatal(err)
	}
	open := func(mode os.FileMode) (folder, file os.FileMode) {
		t.Helper()
		for _, p := range paths[:2] {
			if err := os.Chmod(p, mode); err != nil { // Chmod is not affected by the umask
				t.Fatal(err)
			}
		}
		f, err := Open(dir, Node)
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		a, errA := os.Stat(paths[0])
		b, errB := os.Stat(paths[1])
		if err := errors.Join(errA, errB); err != nil {
			t.Fatal(err)
		}
		return a.Mode().Perm(), b.Mode().Perm()
	}
	if folder, file := open(0o755); folder != 0o700 || file != 0o700 {
		t.Errorf("they are %v and %v", folder, file)
	}
	if _, err := os.Stat(paths[2]); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("a file that was not finished is still there: %v", err)
	}
	if folder, file := open(0o777); folder != 0o777 || file != 0o777 {
		t.Errorf("a data directory for all users is %v and %v now", folder, file)
	}
	if err := os.Mkdir(paths[4], 0o755); err != nil {
		t.Fatal(err)
	}
	if folder, file := open(0o755); folder != 0o755 || file != 0o755 {
		t.Errorf("a data directory that holds another is %v and %v now", folder, file)
	}
}

func TestNodeConfigFileMayHaveBOMAndCRLF(t *testing.T) {
	dir := t.TempDir()
	text := "\ufeff{\r\n\"format\": 3, \"name\": \"n1\", \"ssh\": \"a:1\", \"peer\": \"a:2\"\r\n}\r\n"
	if err := os.WriteFile(filepath.Join(dir, RecordFile), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	if r, ok, err := ReadRecord(dir); err != nil || !ok || r.Name != "n1" {
		t.Errorf("ReadRecord = %+v, %v, want the record of n1", r, err)
	}
}

func TestDamagedOptionsDoNotCostTheDataDir(t *testing.T) {
	for _, file := range []string{optionsFile, furtherOptionsFile} {
		f := openTempDataDir(t)
		if err := errors.Join(f.SetRecord(Record{Name: "n1", SSH: "a:1", Peer: "a:2"}), f.Write(file, []byte{0})); err != nil {
			t.Fatal(err)
		}
		_, _, err := ReadRecord(f.Dir())
		if e := new(cli.Error); !errors.As(err, &e) || !strings.Contains(e.Do, "Delete it") {
			t.Errorf("%s: got %#v", file, err)
		}
		f.Remove(file)
		if _, ok, err := ReadRecord(f.Dir()); !ok {
			t.Errorf("without %s: %v", file, err)
		}
	}
}
