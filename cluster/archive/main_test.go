package archive

import (
	"os"
	"testing"

	"moniker/test/long"
)

func TestMain(m *testing.M) {
	long.FewerRandomCases()
	os.Exit(m.Run())
}
