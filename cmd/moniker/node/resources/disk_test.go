package resources

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"moniker/cluster/archive"
	"moniker/cluster/store"
)

func TestLowerFreeSpaceIsReportedIfArchiveIsOnSeparateDisk(t *testing.T) {
	dir, target := t.TempDir(), filepath.Join(t.TempDir(), archive.File)
	if err := errors.Join(os.WriteFile(target, nil, 0o600), os.Symlink(target, filepath.Join(dir, archive.File))); err != nil {
		t.Fatal(err)
	}
	const full, low, ample = 1e6, 1e9, 9e9
	for _, c := range []struct{ own, other int64 }{{ample, low}, {low, ample}, {low, full}, {full, low}} {
		got := MeasureDataDirDisk(dir, func(of string) store.Space {
			if of == dir {
				return store.Space{Size: 10e9, Free: c.own}
			}
			return store.Space{Size: 10e9, Free: c.other}
		})
		if got.Free != min(c.own, c.other) {
			t.Errorf("%+v: %+v", c, got)
		}
	}
}
