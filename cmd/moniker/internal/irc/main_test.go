package irc_test

import (
	"os"
	"testing"

	"moniker/test/long"
)

func TestMain(m *testing.M) {
	long.Parallel(8) // the tests mostly wait for a real node
	os.Exit(m.Run())
}
