package sim

import (
	"os"
	"testing"

	"moniker/test/support/long"
)

// Main implements TestMain for packages that simulate clusters on disk. It puts temporary files in /dev/shm if
// possible, because nodes call fsync constantly and a simulated crash loses no completed write anyway.
func Main(m *testing.M) {
	if info, err := os.Stat("/dev/shm"); err == nil && info.IsDir() {
		os.Setenv("TMPDIR", "/dev/shm")
	}
	long.CollectGarbageLessOften()
	os.Exit(m.Run())
}
