package main

import (
	"context"
	"slices"
	"testing"
	"time"

	"moniker/test/chaos/sabotage"
	"moniker/test/long"
	"moniker/test/rig"
	"moniker/test/sources"
)

// quickBug is the planted bug that is visible without any fault.
const quickBug = "two-owners"

// TestTwoOwnersAreCaught runs the whole harness, with real nodes on loopback and real clients, and
// judges the run twice a second. The nodes have a planted bug that must be detected.
func TestTwoOwnersAreCaught(t *testing.T) {
	const enough = 60 * time.Second // it takes two seconds on an idle machine
	c, s := startRun(t, quickBug)
	if !detects(t, c, s, enough) {
		t.Errorf("the planted bug %s was not detected within %s", s.Name, enough)
	}
}

func TestCorrectNodesHoldOneOwner(t *testing.T) {
	c, s := startRun(t, "")
	if detects(t, c, s, 4*time.Second) {
		t.Error("correct nodes were reported to have two owners of a name")
	}
}

// startRun starts nodes with the planted bug of that name, or correct ones if it is empty, and the
// clients. It also returns quickBug.
func startRun(t *testing.T, nodes string) (*chaos, sabotage.Bug) {
	t.Helper()
	long.Only(t, "it compiles a copy of the product and runs its nodes")
	t.Parallel()
	s, err := sabotage.Find(quickBug)
	if err != nil {
		t.Fatal(err)
	}
	args := []string{"-loopback", "-quick", "-faults", "none", "-seed", "1", "-clients", "16", "-out", t.TempDir()}
	if nodes != "" {
		args = append(args, "-sabotage", nodes)
	}
	o, err := parse(args)
	if err != nil {
		t.Fatal(err)
	}
	sources.Depend(t, "moniker/test/chaos/node")
	c := &chaos{options: o}
	if nodes != "" { // the bug is in a package that nearly all others import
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

// detects reports whether the bug's laws are seen to be broken within the given time.
func detects(t *testing.T, c *chaos, s sabotage.Bug, within time.Duration) bool {
	t.Helper()
	return rig.HoldsEvery(within, 500*time.Millisecond, func() bool {
		c.run.Ops, c.run.Lines, c.run.Skips = c.crowd.SoFar()
		findings, _ := judgeRun(&c.run, "")
		return slices.Equal(detectedBy(s, findings), s.Laws)
	})
}
