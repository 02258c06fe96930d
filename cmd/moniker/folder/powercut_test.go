package folder

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
)

// A power cut can lose the files of a folder that was not synced. So each new folder must be synced
// before the rename that makes the new files count, and the rename before an old file is replaced.
func TestReplacementIsSyncedBeforeOldFilesAreReplaced(t *testing.T) {
	f := open(t)
	writeNode(t, f, "old")
	r, err := f.Replacement()
	if err != nil {
		t.Fatal(err)
	}
	writeNode(t, r, "new")
	var before, after []string // the folders that were synced before and after the rename
	err = f.replace(r, func(dir string) error {
		if _, err := os.Stat(f.Path(completeDir)); err != nil {
			before = append(before, dir)
		} else if has(t, f.Dir()) == "old" {
			after = append(after, dir)
		}
		return syncDir(dir)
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
