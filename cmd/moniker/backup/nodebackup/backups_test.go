package nodebackup

import (
	"errors"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"moniker/cmd/moniker/node/datadir"
)

func TestFreeSpaceCheckFailsOnlyIfAllDirsAreBelowReserve(t *testing.T) {
	const reserve = 300 << 20
	free := func(dir string) int64 {
		return map[string]int64{"full": reserve - 1, "large": reserve, "unknown": -1}[dir]
	}
	for dirs, want := range map[string]bool{"full full": true, "large full": false, "full large": false, "unknown unknown": false} {
		if err := checkFreeSpace(free, reserve, strings.Fields(dirs)...); errors.Is(err, syscall.ENOSPC) != want {
			t.Errorf("%s: %v", dirs, err)
		}
	}
}

func TestSpoolFileIsUnlinkedAndRespectsDiskReserve(t *testing.T) {
	f, err := datadir.Open(t.TempDir(), datadir.Node)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	spool, err := newGuardedSpool(f, func() error { return syscall.ENOSPC })
	if err != nil {
		t.Fatal(err)
	}
	defer spool.Close()
	if _, err := spool.Write([]byte("x")); !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("Write = %v, want ENOSPC", err)
	}
	if names, _ := filepath.Glob(f.Path("*spool*")); len(names) > 0 && runtime.GOOS != "windows" {
		t.Errorf("a crash would leave %q", names)
	}
}
