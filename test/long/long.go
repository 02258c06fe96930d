// Package long is the one switch for the long runs of the tests: MONIKER_LONG=1. A long run builds an
// old release, plays many seeds, waits for real time-outs, or needs root or a program other than Go.
// CI sets the switch. Without it, `go test ./...` passes on any machine in a few minutes.
package long

import (
	"flag"
	"os"
	"runtime/debug"
	"strconv"
	"testing"
)

// Enabled reports whether the long runs are switched on. The flag -short switches them off.
//
// The cache of go test notices the switch only if a test reads it. It does not watch TestMain.
func Enabled() bool {
	return os.Getenv("MONIKER_LONG") == "1" && !testing.Short()
}

// Only skips the test unless the long runs are switched on. why says what makes it a long run.
func Only(t testing.TB, why string) {
	t.Helper()
	if !Enabled() {
		t.Skip("only with MONIKER_LONG=1: " + why)
	}
}

// SkipIfShort skips the test under -short. why says what takes the time.
func SkipIfShort(t testing.TB, why string) {
	t.Helper()
	if testing.Short() {
		t.Skip("not with -short: " + why)
	}
}

// Size returns how much a test does, such as its number of seeds: short with the flag -short,
// full in a long run, and usual otherwise. A long run with the race detector has the usual size,
// because there each repetition takes ten times as long.
func Size[T any](short, usual, full T) T {
	switch {
	case testing.Short():
		return short
	case fullSize():
		return full
	}
	return usual
}

func fullSize() bool { return Enabled() && !Race }

// FewerRandomCases makes package rapid draw a quarter of its 100 cases, unless Size is the full one.
// RAPID_CHECKS and the flag -rapid.checks override that. The number holds for the whole package,
// so each random test calls this function at its top level, before t.Parallel.
func FewerRandomCases() {
	if !fullSize() && os.Getenv("RAPID_CHECKS") == "" {
		setDefault("rapid.checks", 25)
	}
}

// Parallel lets n tests run at a time, for a package whose tests mostly wait. The flag -parallel
// overrides that. TestMain calls it.
//
// With the race detector at most four run at a time, because more would starve each other.
func Parallel(n int) {
	if Race {
		n = min(n, 4)
	}
	setDefault("test.parallel", n)
}

// CollectGarbageLessOften speeds up tests that allocate much and keep little. GOGC overrides it.
// TestMain calls it.
func CollectGarbageLessOften() {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(400)
	}
}

// setDefault sets a flag unless it is set already, as by the command line.
func setDefault(name string, value int) {
	given := false
	flag.Visit(func(f *flag.Flag) { given = given || f.Name == name })
	if given {
		return
	}
	if err := flag.Set(name, strconv.Itoa(value)); err != nil {
		panic(err)
	}
}
