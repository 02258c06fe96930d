package fronttest

import (
	"os/exec"
	"testing"

	"moniker/test/support/long"
	"moniker/test/support/rig"
)

// MarkRealTimeTest marks a test as long and parallel. It is for tests that wait seconds for a timeout on a real TCP
// connection. A test that needs no socket should use synctest.Test instead.
func MarkRealTimeTest(t *testing.T) {
	t.Helper()
	long.Only(t, "it waits for a timeout in real time")
	t.Parallel()
}

// RequireTool returns the path of an external program, and marks the test as long. See rig.RequireTools.
func RequireTool(t *testing.T, name string) string {
	t.Helper()
	rig.RequireTools(t, name)
	path, err := exec.LookPath(name)
	if err != nil {
		t.Fatal(err)
	}
	return path
}
