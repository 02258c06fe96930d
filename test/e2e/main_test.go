package e2e

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"moniker/test/support/long"
	"moniker/test/support/rig"
	"moniker/test/support/sources"
)

// program is the path of the binary under test. Only TestMain sets it.
var program string

// shared holds the demo for the tests that do not disrupt its nodes.
var shared struct {
	once sync.Once
	demo *demoCluster
	err  error
}

// demoSlots is a semaphore that limits how many tests run their own demo at the same time. A demo is mostly idle, but
// more demos would take CPU time from the fault tests, which check time limits.
var demoSlots = make(chan struct{}, 3)

// acquireDemoSlot marks the test as parallel and blocks until it may start a demo cluster (see demoSlots). With the
// race detector or the -fault.runs flag, the test runs alone instead.
func acquireDemoSlot(t *testing.T) {
	if long.Race || *faultRuns > 1 {
		return
	}
	t.Parallel()
	demoSlots <- struct{}{}
	t.Cleanup(func() { <-demoSlots })
}

func TestMain(m *testing.M) { os.Exit(buildAndRunTests(m)) }

func buildAndRunTests(m *testing.M) int {
	dir, err := os.MkdirTemp("", "e2e-")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer os.RemoveAll(dir)
	program = filepath.Join(dir, "moniker")
	var flags []string
	if long.Race {
		flags = []string{"-race"}
	}
	if err := rig.Build(context.Background(), program, rig.Moniker, flags...); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	long.Parallel(100) // Allow all tests to run in parallel, because a test that is blocked in acquireDemoSlot still counts against this limit.
	exit := sources.Run(m, rig.Moniker, "moniker/test/chaos/node")
	if shared.demo != nil {
		if err := shared.demo.shutdown(); err != nil {
			fmt.Fprintln(os.Stderr, "the shared demo:", err)
			exit = max(exit, 1)
		}
		os.RemoveAll(shared.demo.base)
	}
	if err := shutDownSharedCluster(); err != nil {
		fmt.Fprintln(os.Stderr, "the cluster that clients were hurt on:", err)
		exit = max(exit, 1)
	}
	if testing.Verbose() {
		fmt.Print(faultMeasurements.String())
	}
	return exit
}
