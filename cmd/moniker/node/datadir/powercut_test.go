package datadir

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"moniker/cmd/moniker/node/atomicfile"
)

// A power failure can lose the files of a directory that was not synced. Each staged directory must therefore be
// synced before the rename that commits the replacement. That rename must be synced before any old file is replaced.
func TestReplacementIsSyncedBeforeOldFilesAreReplaced(t *testing.T) {
	f := openTempDataDir(t)
	writeNodeFiles(t, f, "old")
	r, err := f.Replacement()
	if err != nil {
		t.Fatal(err)
	}
	writeNodeFiles(t, r, "new")
	var before, after []string // the directories that were synced before and after the rename
	err = f.replace(r, func(dir string) error {
		if _, err := os.Stat(f.Path(committedDir)); err != nil {
			before = append(before, dir)
		} else if readNodeFiles(t, f.Dir()) == "old" {
			after = append(after, dir)
		}
		return atomicfile.SyncDir(dir)
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, dir := range []string{r.Dir(), r.Path("snapshots"), filepath.Join(r.Path("snapshots"), "new")} {
		if !slices.Contains(before, dir) {
			t.Errorf("%s was not synced before the rename", dir)
		}
	}
	if !slices.Contains(after, f.Dir()) {
		t.Error("the rename was not synced before the old files were replaced")
	}
}
