package app

import (
	"os"
	"testing"

	"moniker/test/long"
)

func TestMain(m *testing.M) {
	// The parallel tests mostly wait for elections and timeouts of real nodes, so that more of them
	// than there are processors can run at a time. The command line overrides this.
	long.Parallel(16)
	os.Exit(m.Run())
}
