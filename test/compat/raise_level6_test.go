package compat

import (
	"syscall"
	"testing"
)

// newClusterBelowItsRelease returns a cluster that 0.7.0 has created. The given number of its nodes, from the first on,
// run 0.8.0, and no operator has run `admin upgrade`.
func newClusterBelowItsRelease(t *testing.T, upgraded int) *oldCluster {
	t.Helper()
	c := newOldCluster(t, releaseNamed("0.7.0"), "n1", "n2", "n3")
	c.released = buildRelease(t, releaseNamed("0.8.0"))
	for _, n := range c.nodes[:upgraded] {
		n.Stop(t, syscall.SIGTERM)
		n.start(t, c.released)
		n.AwaitReady(t)
	}
	c.users.awaitProgress(t)
	checkLevel(t, 6, c.nodes...)
	return c
}

// The operator has turned /forget on, which the raise must respect.
func TestClusterAtLevel6RaisesItselfWhenAllNodesRestart(t *testing.T) {
	requireReleaseBinaries(t)
	t.Parallel()
	c := newClusterBelowItsRelease(t, 3)
	c.nodes[0].RetryAdmin(t, "setting", "set", "forget", "1")
	c.settings = listSettings(t, c.nodes[0])
	stopAll(t, c.nodes)
	for _, n := range c.nodes {
		c.takeOver(t, n)
	}
	c.users.awaitProgress(t)
	c.check(t, c.nodes...)
	c.checkNewDefaultsAreLogged(t)
}

// A node of 0.8.0 does not support the protocol of a current node, whose log must name that cause. The node loses nothing
// by the attempt.
func TestCurrentNodeAmongOlderNodesNamesCause(t *testing.T) {
	requireReleaseBinaries(t)
	t.Parallel()
	c := newClusterBelowItsRelease(t, 3)
	n1 := c.nodes[0]
	n1.Stop(t, syscall.SIGTERM)
	c.takeOver(t, n1)
	n1.Err.Await(t, "runs an older release")
	n1.checkClosed(t)
	c.users.awaitProgress(t)

	stopAll(t, c.nodes[1:])
	for _, n := range c.nodes[1:] {
		c.takeOver(t, n)
	}
	c.users.awaitProgress(t)
	c.check(t, c.nodes...)
	c.checkNewDefaultsAreLogged(t)
}

// A member that has last run 0.7.0 keeps the current nodes closed until it is upgraded too.
func TestClusterAtLevel6WaitsForMemberWithoutLevel7(t *testing.T) {
	requireReleaseBinaries(t)
	t.Parallel()
	c := newClusterBelowItsRelease(t, 2)
	n1, n2, n3 := c.nodes[0], c.nodes[1], c.nodes[2]
	stopAll(t, c.nodes)
	c.takeOver(t, n1)
	c.takeOver(t, n2)
	n1.awaitClosedFor(t, n3)
	n2.awaitClosedFor(t, n3)
	c.takeOver(t, n3)
	c.users.awaitProgress(t)
	c.check(t, c.nodes...)
	c.checkNewDefaultsAreLogged(t)
}

// TestRecordedDataAtLevel6OpensAfterLaterReleaseHasRunIt covers data of every kind, and a log in which only the later
// entries have checksums.
func TestRecordedDataAtLevel6OpensAfterLaterReleaseHasRunIt(t *testing.T) {
	requireReleaseBinaries(t)
	t.Parallel()
	r := releaseNamed("0.7.0")
	nodes := startNodesFromRecordedData(t, r, buildRelease(t, releaseNamed("0.8.0")))
	checkLevel(t, 6, nodes...)
	stopAll(t, nodes)
	startAll(t, program, nodes)
	checkRaised(t, nodes...)
	checkRecordedUserData(t, r, nodes...)
}
