package sim

import (
	"os"
	"runtime/debug"
	"testing"
)

// Main is the TestMain of a package that simulates clusters with files. It keeps the files in memory
// if it can, because nodes sync them all the time and a simulated crash loses no write. It also
// collects garbage less often, because a simulation allocates much and keeps little.
func Main(m *testing.M) {
	if info, err := os.Stat("/dev/shm"); err == nil && info.IsDir() {
		os.Setenv("TMPDIR", "/dev/shm")
	}
	debug.SetGCPercent(400)
	os.Exit(m.Run())
}
