package irc_test

import (
	"flag"
	"os"
	"testing"

	"moniker/test/rig"
)

func TestMain(m *testing.M) {
	// The tests mostly wait for a real node, so more of them than there are processors can run at a time.
	if !rig.Race {
		if err := flag.Set("test.parallel", "8"); err != nil {
			panic(err)
		}
	}
	os.Exit(m.Run())
}
