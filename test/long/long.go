// Package long is the one switch for the long runs of the tests: MONIKER_LONG=1. A long run builds an
// old release, plays many seeds, waits for real time-outs, or needs root or a program other than Go.
// CI sets the switch. Without it, `go test ./...` passes on any machine in a few minutes.
package long

import (
	"os"
	"testing"
)

// Enabled reports whether the long runs are switched on. The flag -short switches them off.
//
// Call it from a test and not from TestMain, because the cache of go test only notices the
// variables that tests read.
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

// Size returns how much a test does, such as its number of seeds: short with the flag -short,
// full in a long run, and usual otherwise.
func Size[T any](short, usual, full T) T {
	switch {
	case testing.Short():
		return short
	case Enabled():
		return full
	}
	return usual
}
