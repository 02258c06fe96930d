package app

import (
	"os"
	"testing"

	"moniker/test/long"
)

func TestMain(m *testing.M) {
	long.Parallel(16) // the tests mostly wait for elections and timeouts of real nodes
	os.Exit(m.Run())
}
