package irc_test

import (
	"os"
	"testing"

	"moniker/test/long"
	"moniker/test/rig"
)

func TestMain(m *testing.M) {
	// The tests mostly wait for a real node, so more of them than there are processors can run at a time.
	if !rig.Race {
		long.Parallel(8)
	}
	os.Exit(m.Run())
}
