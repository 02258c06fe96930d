package compat

import (
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"syscall"
	"testing"
	"time"

	"moniker/fsm"
	"moniker/test/support/rig"
)

var (
	roundsFlag = flag.Int("rounds", 1, "how many clusters each test of bursts upgrades")
	seedFlag   = flag.Int("seed", 1, "the seed of the first round of bursts")
)

// TestBurstsOfFaultsDoNotBreakRollingUpgrade upgrades each node of a release to the current binary during a burst of
// faults.
func TestBurstsOfFaultsDoNotBreakRollingUpgrade(t *testing.T) {
	requireReleaseBinaries(t)
	t.Parallel()
	forEachRelease(t, releasesSince("0.3.0"), func(t *testing.T, from release) {
		runUpgradeTrials(t, from, func(r *upgradeTrial) {
			for _, i := range r.rng.Perm(len(r.nodes)) {
				r.runDuringBurst(func(b *faultBurst) { b.install(r.nodes[i], program) })
			}
		})
	})
}

// TestBurstsOfFaultsDoNotBreakAdminUpgrade runs `admin upgrade` on a cluster at feature level 2 during a burst of
// faults. The faults may make the command fail, so the test retries in up to five bursts.
func TestBurstsOfFaultsDoNotBreakAdminUpgrade(t *testing.T) {
	requireReleaseBinaries(t)
	t.Parallel()
	runUpgradeTrials(t, releasesSince("0.2.0")[0], func(r *upgradeTrial) {
		t := r.t
		for _, n := range r.nodes {
			n.Stop(t, syscall.SIGTERM)
			n.start(t, program)
		}
		if level := featureLevel(t, r.nodes[0]); level != 2 {
			t.Fatalf("the feature level is %d before the upgrade", level)
		}
		for range 5 {
			r.runDuringBurst(func(b *faultBurst) { b.startAdminCommand("upgrade") })
			if featureLevel(t, r.nodes[0]) == fsm.Newest {
				return
			}
		}
		t.Log("the faults have prevented every upgrade")
		r.nodes[0].RetryAdmin(t, "upgrade")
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
			r.bootstrap(released)
			test(r)
		})
	}
}

func (r *upgradeTrial) bootstrap(released string) {
	t, base := r.t, r.t.ArtifactDir()
	first := newNode(t, base, "n1")
	r.nodes = []*node{first, newNode(t, base, "n2"), newNode(t, base, "n3")}
	first.start(t, released, "--init")
	for _, limit := range []string{"limit.history.messages", "rate.burst", "limit.address.unproven"} {
		first.RetryAdmin(t, "setting", "set", limit, "10000")
	}
	for _, n := range r.nodes[1:] {
		n.join(t, released, first)
	}
	r.awaitVoters()
}

// runDuringBurst runs a burst of faults and calls action during the first half of the burst. It then waits until the
// cluster has recovered.
func (r *upgradeTrial) runDuringBurst(action func(*faultBurst)) {
	b := &faultBurst{t: r.t, rng: r.rng, nodes: r.nodes}
	at := r.rng.IntN(burstSteps / 2)
	b.run(func(step int) {
		if r.users != nil {
			r.races.start(r.nodes)
		}
		if step == at {
			action(b)
		}
	})
	r.restartOldNodesIfLeaderless()
	for _, n := range r.nodes {
		n.awaitServing(r.t)
		// Send the promotion through every node, so that it is ordered after any demotion that a node still has in flight.
		n.RetryAdmin(r.t, "node", "promote", b.demotable.Name)
	}
	r.awaitVoters()
	if r.users != nil {
		r.users.awaitProgress(r.t)
		r.races.start(r.nodes)
	}
}

// restartOldNodesIfLeaderless restarts the nodes that run the old release if no leader is elected. A 0.3.0 node that
// has lost an election can reject all vote requests until it restarts. Current nodes must recover without a restart.
func (r *upgradeTrial) restartOldNodesIfLeaderless() {
	hasLeader := func(n *node) bool { return n.Admin(r.t, "status", "--check").Exit == 0 }
	if rig.WaitUntil(20*time.Second, func() bool { return slices.ContainsFunc(r.nodes, hasLeader) }) {
		return
	}
	for _, n := range r.nodes {
		if n.Program != program {
			r.t.Logf("no node leads, so %s of the release is restarted", n.Name)
			n.Kill()
			n.launch(r.t, n.Program)
		}
	}
}

// awaitVoters waits until every node counts all nodes as voters.
func (r *upgradeTrial) awaitVoters() {
	type row struct{ Voter bool }
	for _, n := range r.nodes {
		rig.Eventually(r.t, waitTimeout, n.Name+" counts three voters", func() bool {
			var status struct{ Nodes []row }
			must(r.t, json.Unmarshal([]byte(n.RetryAdmin(r.t, "status", "-o", "json")), &status))
			return len(status.Nodes) == len(r.nodes) && !slices.Contains(status.Nodes, row{Voter: false})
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
