package e2e

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"moniker/test/long"
	"moniker/test/rig"
	"moniker/test/sources"
)

// program is the path of the binary under test. Only TestMain sets it.
var program string

// shared is a demo for tests that do not harm its nodes.
var shared struct {
	once sync.Once
	demo *demo
	err  error
}

// lanes has an element for each test that runs a demo beside other tests. A demo is idle for much of
// its test, but more of them would take the CPU from the tests of faults, which check time limits.
var lanes = make(chan struct{}, 3)

// inLane runs the test in parallel with others once a lane is free. With the race detector the test
// runs alone.
func inLane(t *testing.T) {
	if long.Race || *faultRuns > 1 {
		return
	}
	t.Parallel()
	lanes <- struct{}{}
	t.Cleanup(func() { <-lanes })
}

func TestMain(m *testing.M) { os.Exit(runAll(m)) }

func runAll(m *testing.M) int {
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
	long.Parallel(100) // more than there are, because tests that wait for one of the lanes count, too
	exit := sources.Run(m, rig.Moniker, "moniker/test/chaos/node")
	if shared.demo != nil {
		if err := shared.demo.end(); err != nil {
			fmt.Fprintln(os.Stderr, "the shared demo:", err)
			exit = max(exit, 1)
		}
		os.RemoveAll(shared.demo.base)
	}
	if err := endFaults(); err != nil {
		fmt.Fprintln(os.Stderr, "the cluster that clients were hurt on:", err)
		exit = max(exit, 1)
	}
	if testing.Verbose() {
		fmt.Print(faults.String())
	}
	return exit
}
