package irc_test

import (
	"os"
	"testing"

	"moniker/test/support/long"
)

func TestMain(m *testing.M) {
	long.CollectGarbageLessOften()
	long.Parallel(8) // run many tests in parallel, because they spend most of their time waiting for a real node
	os.Exit(m.Run())
}
