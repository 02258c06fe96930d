package fronttest

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"go.uber.org/goleak"

	"moniker/test/long"
	"moniker/test/rig"
)

// Main runs the tests of a package, and fails if they leak a goroutine.
func Main(m *testing.M) {
	// The parallel tests mostly wait for timeouts on real connections, so -test.parallel can exceed the number of
	// processors. A flag on the command line overrides the value set here. Fuzzing keeps the default, because the
	// same flag sets the number of fuzzing processes.
	if !strings.Contains(strings.Join(os.Args, " "), "-test.fuzz") {
		long.Parallel(16)
	}
	long.CollectGarbageLessOften()
	goleak.VerifyTestMain(goroutineDrainRunner{m})
}

// MarkRealTimeTest marks a test as long and parallel. It is for tests that wait seconds for a timeout on a real TCP
// connection. A test that needs no socket should use synctest.Test instead.
func MarkRealTimeTest(t *testing.T) {
	t.Helper()
	long.Only(t, "it waits for a timeout in real time")
	t.Parallel()
}

// goroutineDrainRunner runs the tests, and then gives goroutines time to end. goleak waits for half a
// second, which is too short on a busy machine.
type goroutineDrainRunner struct{ tests *testing.M }

func (r goroutineDrainRunner) Run() int {
	code := r.tests.Run()
	for try := 0; try < 20 && goleak.Find() != nil; try++ {
	}
	return code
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
