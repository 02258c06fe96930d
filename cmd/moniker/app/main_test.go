package app

import (
	"os"
	"testing"

	"moniker/test/long"
	"moniker/test/rig"
)

func TestMain(m *testing.M) {
	// The parallel tests mostly wait for elections and timeouts of real nodes, so that more of them
	// than there are processors can run at a time. The command line overrides this.
	parallel := 16
	if rig.Race {
		// The detector makes nodes slow, and all share one thread. Too many of them starve each other.
		parallel = 4
	}
	long.Parallel(parallel)
	os.Exit(m.Run())
}
