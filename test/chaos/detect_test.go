package main

import (
	"context"
	"slices"
	"testing"
	"time"

	"moniker/test/chaos/sabotage"
	"moniker/test/support/long"
	"moniker/test/support/rig"
	"moniker/test/support/sources"
)

// quickBug is the name of a planted bug that can be detected without injecting any fault.
const quickBug = "two-owners"

// TestPlantedTwoOwnersBugIsDetected runs the whole harness, with real nodes on loopback and real clients, and checks
// the invariants twice a second. The nodes have a planted bug that must be detected.
func TestPlantedTwoOwnersBugIsDetected(t *testing.T) {
	const detectTimeout = 60 * time.Second // detection takes two seconds on an idle machine
	c, s := startRun(t, quickBug)
	if !isBugDetected(t, c, s, detectTimeout) {
		t.Errorf("the planted bug %s was not detected within %s", s.Name, detectTimeout)
	}
}

func TestCorrectNodesSatisfyOneOwnerInvariant(t *testing.T) {
	c, s := startRun(t, "")
	if isBugDetected(t, c, s, 4*time.Second) {
		t.Error("correct nodes were reported to have two owners of a name")
	}
}

// startRun starts a cluster and its clients. The nodes have the named planted bug, or no bug if bugName is empty. The
// returned Bug is always quickBug.
func startRun(t *testing.T, bugName string) (*harness, sabotage.Bug) {
	t.Helper()
	long.Only(t, "it compiles a copy of the product and runs its nodes")
	t.Parallel()
	s, err := sabotage.Find(quickBug)
	if err != nil {
		t.Fatal(err)
	}
	args := []string{"-loopback", "-quick", "-faults", "none", "-seed", "1", "-clients", "16", "-out", t.TempDir()}
	if bugName != "" {
		args = append(args, "-sabotage", bugName)
	}
	o, err := parseOptions(args)
	if err != nil {
		t.Fatal(err)
	}
	sources.Depend(t, "moniker/test/chaos/node")
	c := &harness{options: o}
	if bugName != "" { // Build without optimization to save time, because the bug forces nearly all packages to be recompiled.
		c.buildFlags = []string{rig.Unoptimized}
	}
	t.Cleanup(func() {
		if err := c.close(); err != nil {
			t.Error(err)
		}
	})
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute) // includes building the nodes
	defer cancel()
	if err := c.prepare(ctx); err != nil {
		t.Fatal(err)
	}
	if err := c.startCluster(ctx); err != nil {
		t.Fatal(err)
	}
	return c, s
}

// isBugDetected reports whether the planted bug is detected within the given time. The bug is detected when the run
// violates one of the invariants that the bug is expected to violate.
func isBugDetected(t *testing.T, c *harness, s sabotage.Bug, within time.Duration) bool {
	t.Helper()
	return rig.WaitUntilWithInterval(within, 500*time.Millisecond, func() bool {
		c.run.Ops, c.run.Lines, c.run.Skips = c.generator.Recorded()
		findings, _ := checkRun(&c.run, "")
		return slices.Equal(invariantsThatDetectedBug(s, findings), s.Invariants)
	})
}
