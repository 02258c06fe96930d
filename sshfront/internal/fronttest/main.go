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

// Main runs the tests of a package, and fails if a goroutine outlasts them.
func Main(m *testing.M) {
	// The parallel tests mostly wait for timeouts of real connections, so that more of them than
	// there are processors can run at a time. The command line overrides this. Fuzzing keeps the
	// default, because the flag is also its number of processes.
	if !strings.Contains(strings.Join(os.Args, " "), "-test.fuzz") {
		long.Parallel(16)
	}
	long.CollectGarbageLessOften()
	goleak.VerifyTestMain(settled{m})
}

// WaitsInRealTime marks a long run that waits seconds for a timeout of a real TCP connection. It runs
// beside the other such tests. A test that needs no socket uses synctest.Test instead.
func WaitsInRealTime(t *testing.T) {
	t.Helper()
	long.Only(t, "it waits for a timeout in real time")
	t.Parallel()
}

// settled runs the tests, and then gives goroutines time to end. goleak waits for half a
// second, which is too short on a busy machine.
type settled struct{ tests *testing.M }

func (s settled) Run() int {
	code := s.tests.Run()
	for try := 0; try < 20 && goleak.Find() != nil; try++ {
	}
	return code
}

// Tool returns the path of a program, and makes the test a long run. See rig.RequireTools.
func Tool(t *testing.T, name string) string {
	t.Helper()
	rig.RequireTools(t, name)
	path, err := exec.LookPath(name)
	if err != nil {
		t.Fatal(err)
	}
	return path
}
