package fakecluster

import (
	"os"
	"strings"
	"testing"

	"go.uber.org/goleak"

	"moniker/test/support/long"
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

// goroutineDrainRunner runs the tests, and then gives goroutines time to end. goleak waits for half a
// second, which is too short on a busy machine.
type goroutineDrainRunner struct{ tests *testing.M }

func (r goroutineDrainRunner) Run() int {
	code := r.tests.Run()
	for try := 0; try < 20 && goleak.Find() != nil; try++ {
	}
	return code
}
