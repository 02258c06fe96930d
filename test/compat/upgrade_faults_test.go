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
	"moniker/test/rig"
)

var (
	roundsFlag = flag.Int("rounds", 1, "how many clusters each test of bursts upgrades")
	seedFlag   = flag.Int("seed", 1, "the seed of the first round of bursts")
)

// TestBurstsDuringRollingUpgrade gives each node of 0.3.0 today's program in the middle of a burst of faults.
func TestBurstsDuringRollingUpgrade(t *testing.T) {
	eachRound(t, since("0.3.0")[0], func(r *round) {
		for _, i := range r.rng.Perm(len(r.nodes)) {
			r.burstAround(func(b *burst) { b.replace(r.nodes[i]) })
		}
	})
}

// TestBurstsDuringAdminUpgrade raises the feature level from 2 in the middle of a burst of faults. The faults
// may prevent that, so it tries in up to five bursts.
func TestBurstsDuringAdminUpgrade(t *testing.T) {
	eachRound(t, since("0.2.0")[0], func(r *round) {
		t := r.t
		for _, n := range r.nodes {
			n.stop(t, syscall.SIGTERM)
			n.start(t, program)
		}
		if level := featureLevel(t, r.nodes[0]); level != 2 {
			t.Fatalf("the feature level is %d before the upgrade", level)
		}
		for range 5 {
			r.burstAround(func(b *burst) { b.command("upgrade") })
			if featureLevel(t, r.nodes[0]) == fsm.Newest {
				return
			}
		}
		t.Log("the faults have prevented every upgrade")
		r.nodes[0].insist(t, "upgrade")
	})
}

// round is a cluster of three nodes whose users talk and contest names.
type round struct {
	t        *testing.T
	rng      *rand.Rand
	nodes    []*node
	users    *talkers
	contests contests
}

// eachRound founds a cluster of a release for each seed, lets upgrade change it, and checks the result.
func eachRound(t *testing.T, from release, upgrade func(*round)) {
	needsReleases(t)
	t.Parallel()
	released := build(t, from)
	for seed := *seedFlag; seed < *seedFlag+*roundsFlag; seed++ {
		t.Run(fmt.Sprint("seed", seed), func(t *testing.T) {
			r := &round{t: t, rng: rand.New(rand.NewPCG(uint64(seed), from.level))}
			t.Cleanup(r.contests.running.Wait) // after the nodes have ended
			r.found(released)
			before := tokens(t, r.nodes[0])
			upgrade(r)
			r.check(before)
		})
	}
}

func (r *round) found(released string) {
	t, base := r.t, r.t.ArtifactDir()
	first := newNode(t, base, "n1")
	r.nodes = []*node{first, newNode(t, base, "n2"), newNode(t, base, "n3")}
	first.start(t, released, "--init")
	for _, limit := range []string{"limit.history.messages", "rate.burst", "limit.address.unproven"} {
		first.insist(t, "setting", "set", limit, "10000")
	}
	for _, n := range r.nodes[1:] {
		n.join(t, released, first)
	}
	r.awaitVoters()
	r.users = startTalking(t, r.nodes, "alice", "bob")
	r.users.talk(t)
}

// burstAround plays a burst with an act in its first half, and waits until the cluster has recovered.
func (r *round) burstAround(act func(*burst)) {
	b := &burst{t: r.t, rng: r.rng, nodes: r.nodes}
	at := r.rng.IntN(burstSteps / 2)
	b.play(func(step int) {
		r.contests.start(r.nodes)
		if step == at {
			act(b)
		}
	})
	r.restartStalledRelease()
	for _, n := range r.nodes {
		n.ready(r.t)
		n.insist(r.t, "node", "promote", b.demotable.name) // through each node, so that it follows any demotion in flight
	}
	r.awaitVoters()
	r.users.talk(r.t)
	r.contests.start(r.nodes)
}

// restartStalledRelease restarts the nodes of the release if no leader is elected. A node of 0.3.0 that has lost an
// election can refuse all votes until then. Today's nodes get no such help.
func (r *round) restartStalledRelease() {
	hasLeader := func(n *node) bool { return n.admin(r.t, "status", "--check").Exit == 0 }
	if rig.Holds(20*time.Second, func() bool { return slices.ContainsFunc(r.nodes, hasLeader) }) {
		return
	}
	for _, n := range r.nodes {
		if n.program != program {
			r.t.Logf("no node leads, so %s of the release is restarted", n.name)
			n.Kill()
			n.launch(r.t, n.program)
		}
	}
}

// awaitVoters waits until every node counts all nodes as voters.
func (r *round) awaitVoters() {
	type row struct{ Voter bool }
	for _, n := range r.nodes {
		rig.Eventually(r.t, deadline, n.name+" counts three voters", func() bool {
			var status struct{ Nodes []row }
			must(r.t, json.Unmarshal([]byte(n.insist(r.t, "status", "-o", "json")), &status))
			return len(status.Nodes) == len(r.nodes) && !slices.Contains(status.Nodes, row{Voter: false})
		})
	}
}

// check verifies that every node serves, that names have kept their owners and tokens, and that each
// acknowledged line is once in every state and archive.
func (r *round) check(tokensBefore map[string]any) {
	t := r.t
	r.users.stop()
	for _, n := range r.nodes {
		n.insist(t, "status", "--strict")
		r.users.talkThrough(t, n)
		r.contests.check(t, n)
		if after := tokens(t, n); !keeps("", tokensBefore, after) {
			t.Errorf("names and tokens were\n%v\nand on %s are\n%v", tokensBefore, n.name, after)
		}
	}
	index := settled(t, r.nodes[0])
	for _, n := range r.nodes {
		n.stop(t, syscall.SIGTERM)
		r.users.check(t, n, index)
		heard := map[string]int{}
		for _, row := range archived(t, n) {
			heard[row.Text]++
		}
		r.users.compare(t, "the archive of "+n.name, heard)
	}
}

func featureLevel(t *testing.T, n *node) uint64 {
	t.Helper()
	var status struct {
		Level uint64 `json:"feature_level"`
	}
	must(t, json.Unmarshal([]byte(n.insist(t, "status", "-o", "json")), &status))
	return status.Level
}
