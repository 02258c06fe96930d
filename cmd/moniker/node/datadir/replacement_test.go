package datadir

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

// writeNodeFiles writes the files of a node, each with the same text.
func writeNodeFiles(t *testing.T, f *Directory, text string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Join(f.Path("snapshots"), text), 0o700); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"ca.crt", "node.json", "raft.db", "snapshots/" + text + "/state.bin"} {
		if err := os.WriteFile(f.Path(name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// readNodeFiles returns the text that writeNodeFiles wrote to a node's files. It fails the test if the files differ.
func readNodeFiles(t *testing.T, dir string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(dir, "ca.crt"))
	snapshots, e := os.ReadDir(filepath.Join(dir, "snapshots"))
	if err = errors.Join(err, e); err != nil || len(snapshots) != 1 {
		t.Fatalf("%d snapshots: %v", len(snapshots), err)
	}
	for _, name := range []string{"node.json", "raft.db", "snapshots/" + string(text) + "/state.bin"} {
		if other, err := os.ReadFile(filepath.Join(dir, name)); err != nil || string(other) != string(text) {
			t.Fatalf("ca.crt is %s, %s is %s: %v", text, name, other, err)
		}
	}
	return string(text)
}

func TestDataDirReplacementInstallsAllNodeFiles(t *testing.T) {
	f := openTempDataDir(t)
	writeNodeFiles(t, f, "old")
	if err := os.WriteFile(f.Path(RemovedFile), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	r, err := f.Replacement()
	if err != nil {
		t.Fatal(err)
	}
	writeNodeFiles(t, r, "new")
	if err := f.Replace(r); err != nil {
		t.Fatal(err)
	}
	if got := readNodeFiles(t, f.Dir()); got != "new" {
		t.Errorf("the files are %s", got)
	}
	for _, name := range []string{RemovedFile, stagingDir, committedDir} {
		if _, err := os.Lstat(f.Path(name)); err == nil {
			t.Errorf("%s is left", name)
		}
	}
}

// The test interrupts a replacement after each of its steps. The data directory must end up with either all old files
// or all new files.
func TestInterruptedReplacementIsAllOrNothing(t *testing.T) {
	for steps := range 7 {
		f := openTempDataDir(t)
		writeNodeFiles(t, f, "old")
		r, err := f.Replacement()
		if err != nil {
			t.Fatal(err)
		}
		writeNodeFiles(t, r, "new")
		want := "old"
		step := func(n int, do func() error) {
			if steps < n {
				return
			}
			if err := do(); err != nil {
				t.Fatal(err)
			}
		}
		step(1, func() error { want = "new"; return os.Rename(f.Path(stagingDir), f.Path(committedDir)) })
		for i, name := range []string{"ca.crt", "node.json", "raft.db"} {
			step(2+i, func() error { return os.Rename(filepath.Join(f.Path(committedDir), name), f.Path(name)) })
		}
		step(5, func() error { return os.RemoveAll(f.Path("snapshots")) })
		step(6, func() error { return os.Rename(filepath.Join(f.Path(committedDir), "snapshots"), f.Path("snapshots")) })
		f.Close()
		if err := FinishReplacing(f.Dir()); err != nil {
			t.Fatal(err)
		}
		if got := readNodeFiles(t, f.Dir()); got != want {
			t.Errorf("after %d steps the files are %s, want %s", steps, got, want)
		}
		again, err := Open(f.Dir(), Node)
		if err != nil {
			t.Fatal(err)
		}
		again.Close()
		for _, name := range []string{stagingDir, committedDir} {
			if _, err := os.Lstat(f.Path(name)); err == nil {
				t.Errorf("after %d steps %s is left", steps, name)
			}
		}
	}
}

func TestDirWithNodeFilesDoesNotCountAsEmpty(t *testing.T) {
	f := openTempDataDir(t)
	if _, err := f.Replacement(); err != nil {
		t.Fatal(err)
	}
	for _, dir := range []string{f.Dir(), filepath.Join(f.Dir(), "none")} {
		if err := CheckEmpty(dir); err != nil {
			t.Errorf("%s: %v", dir, err)
		}
	}
	writeNodeFiles(t, f, "old")
	if err := CheckEmpty(f.Dir()); err == nil || err.Error() != f.Dir()+" is not empty." {
		t.Errorf("with files: %v", err)
	}
}

func TestDirOfNodeThatNeverJoinedCountsAsEmpty(t *testing.T) {
	f := openTempDataDir(t)
	for _, name := range []string{LogFile, SocketFile, nodeKeyFile, nodeCertFile} {
		if err := f.Write(name, nil); err != nil {
			t.Fatal(err)
		}
		if err := CheckEmpty(f.Dir()); (err != nil) != (name == nodeCertFile) {
			t.Errorf("with %s: %v", name, err)
		}
	}
}
