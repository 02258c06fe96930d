package sim

import (
	"os"
	"testing"

	"moniker/test/long"
)

// Main is the TestMain of a package that simulates clusters with files. It keeps the files in memory
// if it can, because nodes sync them all the time and a simulated crash loses no write.
func Main(m *testing.M) {
	if info, err := os.Stat("/dev/shm"); err == nil && info.IsDir() {
		os.Setenv("TMPDIR", "/dev/shm")
	}
	long.CollectGarbageLessOften()
	os.Exit(m.Run())
}
