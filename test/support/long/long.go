// Package long gates the long tests behind one environment variable, MONIKER_LONG=1. A long test builds an old
// release, runs many seeds, waits for real timeouts, or needs root or a program other than Go. CI sets the variable.
// Without it, `go test ./...` passes on any machine in a few minutes.
package long

import (
	"flag"
	"os"
	"runtime/debug"
	"strconv"
	"testing"
)

// Enabled reports whether long tests are enabled. The -short flag disables them.
//
// Call Enabled from a test and not only from TestMain. The go test cache notices a change to MONIKER_LONG only if the
// variable is read while a test is running.
func Enabled() bool {
	return os.Getenv("MONIKER_LONG") == "1" && !testing.Short()
}

// Only skips the test unless long tests are enabled. The reason explains what makes the test long.
func Only(t testing.TB, reason string) {
	t.Helper()
	if !Enabled() {
		t.Skip("only with MONIKER_LONG=1: " + reason)
	}
}

// SkipIfShort skips the test under -short. The reason explains what makes the test slow.
func SkipIfShort(t testing.TB, reason string) {
	t.Helper()
	if testing.Short() {
		t.Skip("not with -short: " + reason)
	}
}

// Size selects the size of a test's workload, such as its number of seeds. It returns the short size under -short,
// the full size if long tests are enabled, and the usual size otherwise. With the race detector it returns the usual
// size instead of the full size, because tests run ten times slower.
func Size[T any](short, usual, full T) T {
	switch {
	case testing.Short():
		return short
	case isFullSize():
		return full
	}
	return usual
}

// Stride returns n for a test that checks every nth row of a large table. It returns 1 if long tests are enabled, even
// with the race detector, because each row may run different code.
func Stride(n int) int {
	if Enabled() {
		return 1
	}
	return n
}

func isFullSize() bool { return Enabled() && !Race }

// ReduceRandomCases reduces the number of cases that package rapid generates from 100 to 25, except in long runs
// without the race detector. RAPID_CHECKS and the -rapid.checks flag take precedence. The number applies to the whole
// package, so each property test must call this function at its top level, before t.Parallel.
func ReduceRandomCases() {
	if !isFullSize() && os.Getenv("RAPID_CHECKS") == "" {
		setFlagDefault("rapid.checks", 25)
	}
}

// Parallel lets n tests run at a time, unless the -parallel flag is set. Call it from the TestMain of a package whose
// tests mostly wait.
//
// With the race detector, at most four tests run at a time, because more tests would starve each other of CPU time.
func Parallel(n int) {
	if Race {
		n = min(n, 4)
	}
	setFlagDefault("test.parallel", n)
}

// CollectGarbageLessOften raises the GC target, unless GOGC is set. This speeds up tests that allocate a lot of
// short-lived memory. Call it from TestMain.
func CollectGarbageLessOften() {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(400)
	}
}

// setFlagDefault sets a flag unless it has already been set, for example on the command line.
func setFlagDefault(name string, value int) {
	given := false
	flag.Visit(func(f *flag.Flag) { given = given || f.Name == name })
	if given {
		return
	}
	if err := flag.Set(name, strconv.Itoa(value)); err != nil {
		panic(err)
	}
}
