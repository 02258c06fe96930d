package fronttest

import (
	"flag"
	"os"
	"os/exec"
	"strings"
	"testing"

	"go.uber.org/goleak"

	"moniker/test/rig"
)

// Main runs the tests of a package, and fails if a goroutine outlasts them.
func Main(m *testing.M) {
	// The parallel tests mostly wait for timeouts of real connections, so that more of them than
	// there are processors can run at a time. The command line overrides this. Fuzzing keeps the
	// default, because the flag is also its number of processes.
	if !strings.Contains(strings.Join(os.Args, " "), "-test.fuzz") {
		if err := flag.Set("test.parallel", "16"); err != nil {
			panic(err)
		}
	}
	goleak.VerifyTestMain(settled{m})
}

// WaitsInRealTime marks a test that waits seconds for a timeout of a real TCP connection. It runs
// beside the other such tests. A test that needs no socket uses synctest.Test instead.
func WaitsInRealTime(t *testing.T) {
	t.Helper()
	rig.SkipIfShort(t, "it waits for a timeout in real time")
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

// Tool returns the path of a program. Without it the test is skipped, and fails in CI.
func Tool(t *testing.T, name string) string {
	t.Helper()
	path, err := exec.LookPath(name)
	if err != nil {
		rig.Unavailable(t, name+" is not installed")
	}
	return path
}
