package main

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"moniker/test/support/long"
)

func newTestHarness(t *testing.T) *harness {
	t.Helper()
	o, err := parseOptions([]string{"-loopback", "-seed", "1", "-out", t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	return &harness{options: o}
}

func assertNoVerdict(t *testing.T, exit int, err error, cause string) {
	t.Helper()
	if exit != exitInvalid || !errors.Is(err, errNoVerdict) || !strings.Contains(err.Error(), cause) {
		t.Errorf("exit status %d and error %v, want status %d and no verdict because of %q", exit, err, exitInvalid, cause)
	}
}

func TestRunSaysThatItBuildsAndWhyAFailedBuildHasNoVerdict(t *testing.T) {
	h := newTestHarness(t)
	h.buildFlags = []string{"-no-such-flag"}
	exit, err := h.execute(t.Context())
	assertNoVerdict(t, exit, err, "not defined: -no-such-flag")
	log, err := os.ReadFile(filepath.Join(h.out, "logs", "diary.txt"))
	if err != nil || !strings.Contains(string(log), "building the nodes") {
		t.Errorf("the log does not say that the nodes are built: %v\n%s", err, log)
	}
}

func TestRunThatIsInterruptedEarlyHasNoVerdict(t *testing.T) {
	ctx, cancel := context.WithCancelCause(t.Context())
	cancel(errors.New("interrupt signal received"))
	exit, err := newTestHarness(t).execute(ctx)
	assertNoVerdict(t, exit, err, "interrupt signal received")
}

func TestRunWhoseNodesCannotStartHasNoVerdict(t *testing.T) {
	long.Only(t, "it plans the build of the whole product")
	h := newTestHarness(t)
	h.buildFlags = []string{"-n"} // the build succeeds, and writes no program
	exit, err := h.execute(t.Context())
	assertNoVerdict(t, exit, err, "node: no such file or directory")
}

func TestFaultsThatAreLeftOutShareALineForEachReason(t *testing.T) {
	got := describeUnavailable([]string{"disk-full: root is required", "replace: 3 nodes are required", "power-one: root is required"})
	want := []string{
		"these faults are left out, because 3 nodes are required: replace",
		"these faults are left out, because root is required: disk-full, power-one",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
