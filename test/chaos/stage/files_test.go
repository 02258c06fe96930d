package stage

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"moniker/cluster/archive"
)

func TestFaultsFindFilesInDirectoryNamedLikePattern(t *testing.T) {
	n := &node{dir: filepath.Join(t.TempDir(), "run[1]")}
	for _, file := range []string{"snapshots/2-30-400/state.bin", "snapshots/2-30-400/meta.json", archive.File, archive.File + "-wal"} {
		path := filepath.Join(n.dir, file)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte("data"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if got := n.snapshotDirs(); !slices.Equal(got, []string{"snapshots/2-30-400"}) {
		t.Errorf("the snapshots are %q", got)
	}
	if _, err := corruptSnapshot(n, &faultRand{rand.New(rand.NewPCG(1, 1))}); err != nil {
		t.Errorf("corrupt the snapshot: %v", err)
	}
	if _, err := deleteArchive(n, nil); err != nil {
		t.Errorf("delete the archive: %v", err)
	}
	if left, err := os.ReadDir(n.dir); err != nil || len(left) != 1 {
		t.Errorf("after the archive is deleted, the directory has %v: %v", left, err)
	}
}
