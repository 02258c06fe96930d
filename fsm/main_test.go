package fsm

import (
	"os"
	"testing"

	"moniker/test/support/long"
)

func TestMain(m *testing.M) {
	long.CollectGarbageLessOften()
	os.Exit(m.Run())
}
