package overssh

import (
	"path/filepath"
	"testing"

	"moniker/test/support/golden"
)

// checkGolden compares screens with a file in testdata.
func checkGolden(t *testing.T, name, got string) {
	t.Helper()
	golden.Check(t, filepath.Join("testdata", name+".golden"), got)
}
