package app

import (
	"os"
	"testing"

	"moniker/test/support/long"
)

func TestMain(m *testing.M) {
	long.CollectGarbageLessOften()
	long.Parallel(16) // the tests mostly wait for elections and timeouts of real nodes

	os.Setenv("XDG_DATA_HOME", os.DevNull) // prevents tests from starting or contacting the developer's own server
	os.Exit(m.Run())
}
