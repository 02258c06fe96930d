package compat

import (
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"syscall"
	"testing"

	"moniker/test/support/rig"
)

var (
	roundsFlag = flag.Int("rounds", 1, "how many clusters each test of bursts upgrades")
	seedFlag   = flag.Int("seed", 1, "the seed of the first round of bursts")
)

// TestBurstsOfFaultsDoNotBreakRollingUpgrade upgrades each node of the previous release to the current binary during a
// burst of faults.
func TestBurstsOfFaultsDoNotBreakRollingUpgrade(t *testing.T) {
	requireReleaseBinaries(t)
	t.Parallel()
	runUpgradeTrials(t, previousRelease(), func(r *upgradeTrial) {
		for _, i := range r.rng.Perm(len(r.nodes)) {
			r.runDuringBurst(func(b *faultBurst) { b.install(r.nodes[i], program) })
		}
	})
}

// TestBurstsOfFaultsDoNotBreakAutomaticRaise stops a cluster of an old release, and starts two nodes with the current
// binary. The third node returns during a burst of faults, so that the raise begins in that burst.
func TestBurstsOfFaultsDoNotBreakAutomaticRaise(t *testing.T) {
	forEachOldRelease(t, func(t *testing.T, from release) {
		runUpgradeTrials(t, from, func(r *upgradeTrial) {
			t, order := r.t, r.rng.Perm(len(r.nodes))
			stopAll(t, r.nodes)
			last := r.nodes[order[0]]
			last.Program = program
			for _, i := range order[1:] {
				r.nodes[i].launch(t, program)
			}
			for _, i := range order[1:] {
				r.nodes[i].awaitClosedFor(t, last)
			}
			r.runBurst(&faultBurst{t: t, rng: r.rng, nodes: r.nodes, faulty: []*node{last}}, func(int) {})
			checkRaised(t, r.nodes...)
		})
	})
}

// upgradeTrial is one seeded run of an upgrade test. It has three nodes, whose users post messages and race for
// nicknames.
type upgradeTrial struct {
	t     *testing.T
	rng   *rand.Rand
	nodes []*node
	users *chatWorkload // nil if the test brings its own workload, which also turns off the races
	races nickRaces
}

// runUpgradeTrials bootstraps a cluster of the given release for each seed, calls upgrade on it, and checks the
// result.
func runUpgradeTrials(t *testing.T, from release, upgrade func(*upgradeTrial)) {
	forEachSeed(t, from, func(r *upgradeTrial) {
		r.users = startChatWorkload(r.t, r.nodes, "alice", "bob")
		r.users.awaitProgress(r.t)
		before := nickOwnersAndTokens(r.t, r.nodes[0])
		upgrade(r)
		r.check(before)
	})
}

// forEachSeed runs test as a subtest for each seed, on a new cluster of the given release that has no users.
func forEachSeed(t *testing.T, from release, test func(*upgradeTrial)) {
	released := buildRelease(t, from)
	for seed := *seedFlag; seed < *seedFlag+*roundsFlag; seed++ {
		t.Run(fmt.Sprint("seed", seed), func(t *testing.T) {
			r := &upgradeTrial{t: t, rng: rand.New(rand.NewPCG(uint64(seed), from.level))}
			t.Cleanup(r.races.running.Wait) // This cleanup runs after the nodes have exited.
			base := t.ArtifactDir()
			r.nodes = []*node{newNode(t, base, "n1"), newNode(t, base, "n2"), newNode(t, base, "n3")}
			bootstrapCluster(t, released, r.nodes)
			test(r)
		})
	}
}

// bootstrapCluster makes the nodes the voters of a new cluster, whose limits do not hinder a workload.
func bootstrapCluster(t *testing.T, released string, nodes []*node) {
	t.Helper()
	first := nodes[0]
	first.start(t, released, "--init")
	if listSettings(t, first)["allowlist"].Value == "1" { // An open server of an old release must keep its default.
		first.AllowAnyKey(t)
	}
	for _, limit := range []string{"limit.history.messages", "rate.burst", "limit.address.unproven"} {
		first.RetryAdmin(t, "setting", "set", limit, "10000")
	}
	for _, n := range nodes[1:] {
		n.join(t, released, first)
	}
	awaitVoters(t, nodes)
}

// runDuringBurst runs a burst of faults and calls action during the first half of the burst. It then waits until the
// cluster has recovered.
func (r *upgradeTrial) runDuringBurst(action func(*faultBurst)) {
	b := &faultBurst{t: r.t, rng: r.rng, nodes: r.nodes}
	at := r.rng.IntN(burstSteps / 2)
	r.runBurst(b, func(step int) {
		if step == at {
			action(b)
		}
	})
}

// runBurst runs a burst of faults, and calls beforeStep with the number of each step. It then waits until the cluster
// has recovered.
func (r *upgradeTrial) runBurst(b *faultBurst, beforeStep func(step int)) {
	b.run(func(step int) {
		if r.users != nil {
			r.races.start(r.nodes)
		}
		beforeStep(step)
	})
	for _, n := range r.nodes {
		n.awaitServing(r.t)
		// Send the promotions through every node, so that they are ordered after any demotion that a node still has in flight.
		for _, member := range r.nodes {
			n.RetryAdmin(r.t, "node", "promote", member.Name)
		}
	}
	awaitVoters(r.t, r.nodes)
	if r.users != nil {
		r.users.awaitProgress(r.t)
		r.races.start(r.nodes)
	}
}

// awaitVoters waits until every node counts all nodes as voters.
func awaitVoters(t *testing.T, nodes []*node) {
	t.Helper()
	type row struct{ Voter bool }
	for _, n := range nodes {
		rig.Eventually(t, waitTimeout, n.Name+" counts all nodes as voters", func() bool {
			var status struct{ Nodes []row }
			must(t, json.Unmarshal([]byte(n.RetryAdmin(t, "status", "-o", "json")), &status))
			return len(status.Nodes) == len(nodes) && !slices.Contains(status.Nodes, row{Voter: false})
		})
	}
}

// check verifies that every node serves, that nicknames have kept their owners and fencing tokens, and that each
// acknowledged message occurs exactly once in every node's state and archive.
func (r *upgradeTrial) check(tokensBefore map[string]any) {
	t := r.t
	r.users.stop()
	for _, n := range r.nodes {
		n.RetryAdmin(t, "status", "--strict")
		r.users.postViaNode(t, n)
		r.races.check(t, n)
		if after := nickOwnersAndTokens(t, n); !isJSONSuperset("", tokensBefore, after) {
			t.Errorf("names and tokens were\n%v\nand on %s are\n%v", tokensBefore, n.Name, after)
		}
	}
	index := awaitAllApplied(t, r.nodes[0])
	for _, n := range r.nodes {
		n.Stop(t, syscall.SIGTERM)
		r.users.checkStoredHistory(t, n, index)
		occurrences := map[string]int{}
		for _, row := range readArchivedRows(t, n) {
			occurrences[row.Text]++
		}
		r.users.checkMessageCounts(t, "the archive of "+n.Name, occurrences)
	}
}

func featureLevel(t *testing.T, n *node) uint64 {
	t.Helper()
	var status struct {
		Level uint64 `json:"feature_level"`
	}
	must(t, json.Unmarshal([]byte(n.RetryAdmin(t, "status", "-o", "json")), &status))
	return status.Level
}
