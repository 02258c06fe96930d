package compat

import (
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"moniker/test/support/long"
	"moniker/test/support/rig"
	"moniker/test/support/sources"
)

// Flags for recording a release, which doc.go describes.
var (
	recordAs    = flag.String("record", "", "record the interface and the data of the program in testdata, as the release with this name")
	programFlag = flag.String("program", "", "the program to test or to record; by default it is built from this checkout")
)

// program is the path of the binary under test. TestMain sets it, and
// TestInterfaceIsCompatibleWithPreviousRelease overrides it while recording a release.
var program string

func TestMain(m *testing.M) {
	long.Parallel(6) // the tests mostly wait for nodes to start and to stop
	long.CollectGarbageLessOften()
	flag.Parse()
	os.Exit(buildAndRunTests(m))
}

func buildAndRunTests(m *testing.M) int {
	if runtime.GOOS != "linux" {
		fmt.Println("NOT TESTED: releases are recorded on Linux, and compared there")
		return 0
	}
	if *programFlag != "" {
		program = *programFlag
		return m.Run()
	}
	if testing.Short() {
		return m.Run() // no test runs the program
	}
	dir, err := os.MkdirTemp("", "compat-")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer os.RemoveAll(dir)
	program = filepath.Join(dir, "moniker")
	if err := rig.Build(context.Background(), program, rig.Moniker); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return sources.Run(m, productionPackages()...)
}

// productionPackages returns the patterns of all packages outside test.
func productionPackages() []string {
	return []string{"moniker/cmd/...", "moniker/cluster/...", "moniker/fsm/...", "moniker/sshfront/...", "moniker/transport/..."}
}

// skipIfShort skips the test under -short. Every test that runs a binary calls it.
func skipIfShort(t *testing.T) {
	t.Helper()
	long.SkipIfShort(t, "it runs this program or a release")
}
