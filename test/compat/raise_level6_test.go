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

// The first current node raises the cluster and serves, because the nodes of 0.8.0 know level 7. They can still replace
// it afterwards.
func TestClusterAtLevel6RaisesItselfWhenFirstNodeRestarts(t *testing.T) {
	requireReleaseBinaries(t)
	t.Parallel()
	c := newClusterBelowItsRelease(t, 3)
	n1 := c.nodes[0]
	n1.Stop(t, syscall.SIGTERM)
	c.takeOver(t, n1)
	c.firstPosts[n1]()
	awaitAllApplied(t, n1)
	checkRaised(t, c.nodes...)
	n1.Stop(t, syscall.SIGTERM)
	c.checkNewDefaultsAreLogged(t)

	n1.start(t, c.released)
	for _, n := range c.nodes {
		c.checkAccessRules(t, n)
	}
	for _, n := range c.nodes {
		n.Stop(t, syscall.SIGTERM)
		c.takeOver(t, n)
		n.AwaitReady(t)
		c.users.awaitProgress(t)
	}
	c.check(t, c.nodes...)
}

// A member that has last run 0.7.0 keeps the current nodes closed until it is upgraded too.
func TestClusterAtLevel6WaitsForMemberWithoutLevel7(t *testing.T) {
	requireReleaseBinaries(t)
	t.Parallel()
	c := newClusterBelowItsRelease(t, 2)
	n1, n2, n3 := c.nodes[0], c.nodes[1], c.nodes[2]
	n3.Stop(t, syscall.SIGTERM)
	n1.Stop(t, syscall.SIGTERM)
	c.takeOver(t, n1)
	n1.awaitClosedFor(t, n3)
	c.users.awaitProgress(t) // n2 still serves.
	checkLevel(t, 6, n2)

	n2.Stop(t, syscall.SIGTERM)
	c.takeOver(t, n2)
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
	for name, takeOver := range map[string]func(*testing.T, []*node){
		"all at once": func(t *testing.T, nodes []*node) {
			stopAll(t, nodes)
			startAll(t, program, nodes)
		},
		"one at a time": func(t *testing.T, nodes []*node) {
			for _, n := range nodes {
				n.Stop(t, syscall.SIGTERM)
				n.start(t, program)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			nodes := startNodesFromRecordedData(t, r, buildRelease(t, releaseNamed("0.8.0")))
			checkLevel(t, 6, nodes...)
			takeOver(t, nodes)
			checkRaised(t, nodes...)
			checkRecordedUserData(t, r, nodes...)
		})
	}
}
