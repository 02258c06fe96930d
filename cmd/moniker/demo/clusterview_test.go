package demo

import (
	"fmt"
	"math/rand/v2"
	"testing"
)

// healthyView returns a cluster view in which every node is a running voter.
func healthyView(nodes, leader int) clusterView {
	p := clusterView{leader: leader, cuts: cutLinkSet{}}
	for i := range nodes {
		p.nodes = append(p.nodes, nodeView{name: fmt.Sprintf("n%d", i+1), voter: true})
	}
	return p
}

func (v clusterView) withNodeState(i int, c nodeState) clusterView {
	v.nodes[i].state = c
	return v
}

// withNodeRemoved returns the view with node i marked as removed from the cluster.
func (v clusterView) withNodeRemoved(i int) clusterView {
	v.nodes[i].state, v.nodes[i].voter, v.nodes[i].removed = down, false, true
	return v
}

func (v clusterView) withLinksCut(i int, from ...int) clusterView {
	for _, j := range from {
		v.cuts[newLink(i, j)] = true
	}
	return v
}

func TestPromptShowsNodes(t *testing.T) {
	for _, c := range []struct {
		p    clusterView
		want string
	}{
		{healthyView(3, 0), "n1 leader, n2, n3> "},
		{healthyView(3, -1), "n1, n2, n3> "},
		{healthyView(3, 2).withNodeState(0, down), "n1 down, n2, n3 leader> "},
		{healthyView(3, 0).withNodeState(0, down), "n1 down, n2, n3> "}, // a node that is down is not shown as the leader
		{healthyView(3, 0).withNodeState(1, down).withNodeState(2, paused), "n1, n2 down, n3 paused: no majority> "},
		{healthyView(3, 0).withNodeState(1, starting).withNodeState(2, unreachable), "n1 leader, n2 starting, n3 silent> "},
		{healthyView(3, 0).withLinksCut(1, 0, 2), "n1 leader, n2 cut, n3> "},
		{healthyView(3, 0).withLinksCut(0, 1, 2), "n1 cut, n2, n3> "},
		{healthyView(3, 0).withLinksCut(1, 0, 2).withNodeState(1, down), "n1 leader, n2 down, n3> "},
		{healthyView(3, 0).withLinksCut(1, 2), "n1 leader, n2, n3, n2-n3 cut> "},
		{healthyView(3, 0).withLinksCut(0, 1, 2).withLinksCut(1, 2), "n1 cut, n2 cut, n3 cut: no majority> "},
		{healthyView(4, 0).withLinksCut(3, 1).withLinksCut(2, 1), "n1 leader, n2, n3, n4, n2-n3 cut, n2-n4 cut> "},
		{healthyView(3, 1).withNodeRemoved(0), "n2 leader, n3> "},
		{healthyView(3, 1).withNodeRemoved(0).withLinksCut(2, 1), "n2 cut, n3 cut: no majority> "},
		{healthyView(4, 1).withNodeRemoved(0).withLinksCut(2, 1), "n2 leader, n3, n4, n2-n3 cut> "},
		{healthyView(1, 0), "n1 leader> "},
		{healthyView(1, 0).withNodeState(0, down), "n1 down: no majority> "},
	} {
		if got := c.p.prompt(); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}

func TestMajorityCheckConsidersCutLinks(t *testing.T) {
	spare := healthyView(4, 0)
	spare.nodes[3].voter = false
	for _, c := range []struct {
		p    clusterView
		has  bool
		want string
	}{
		{healthyView(3, 0).withNodeState(1, down), true, "no majority: 2 running voters of 3, and a majority is 2"},
		{healthyView(3, 0).withNodeState(1, down).withNodeState(0, paused), false, "no majority: 1 running voters of 3, and a majority is 2"},
		{healthyView(3, 0).withNodeState(1, unreachable).withNodeState(2, down), true, "no majority: 2 running voters of 3, and a majority is 2"},
		{healthyView(5, 0).withLinksCut(0, 1, 2).withLinksCut(3, 1, 2).withLinksCut(4, 0, 1, 2, 3), false,
			"no majority: 2 connected voters of 5, and a majority is 3"},
		{healthyView(1, 0).withNodeState(0, down), false, "no majority: 0 running voters of 1, and a majority is 1"},
		{spare.withNodeState(0, down), true, "no majority: 2 running voters of 3, and a majority is 2"},
	} {
		if got := c.p.noMajorityReason(); got != c.want || c.p.hasMajority() != c.has {
			t.Errorf("%s: %t, %q, want %t, %q", c.p.prompt(), c.p.hasMajority(), got, c.has, c.want)
		}
	}
}

func TestLinkCommandListsPartitionedPeers(t *testing.T) {
	p := plan{Nodes: []nodeSpec{{"n1", 2201, 7201}, {"n2", 2202, 7202}, {"n3", 2203, 7203}}}
	c := healthyView(3, 0).withLinksCut(2, 0).withLinksCut(1, 0).cuts
	for i, want := range []string{"cut 127.0.0.1:7202 127.0.0.1:7203", "cut 127.0.0.1:7201", "cut 127.0.0.1:7201"} {
		if got := c.buildPartitionCommand(p, i); got != want {
			t.Errorf("n%d: %q, want %q", i+1, got, want)
		}
	}
	if got := (cutLinkSet{}).buildPartitionCommand(p, 0); got != "heal" {
		t.Errorf("got %q", got)
	}
}

func TestChaosNeverAffectsMajorityOfNodes(t *testing.T) {
	for _, nodes := range []int{3, 4, 5, 9} {
		for seed := range uint64(20) {
			r, same := rand.New(rand.NewPCG(seed, 0)), rand.New(rand.NewPCG(seed, 0))
			faulty, seen := map[int]fault{}, map[fault]int{}
			for range 100 {
				b := nextChaosStep(r, nodes, faulty)
				if again := nextChaosStep(same, nodes, faulty); again != b {
					t.Fatalf("seed %d: %v, and then %v", seed, b, again)
				}
				h, was := faulty[b.node]
				if was != b.undo || was && h != b.kind {
					t.Fatalf("seed %d: %v, with %v harmed", seed, b, faulty)
				}
				delete(faulty, b.node)
				if !b.undo {
					faulty[b.node] = b.kind
					seen[b.kind]++
				}
				if 2*len(faulty) >= nodes {
					t.Fatalf("seed %d: %d of %d nodes are harmed", seed, len(faulty), nodes)
				}
			}
			if len(seen) != int(numFaultKinds) {
				t.Errorf("seed %d: only %v", seed, seen)
			}
		}
	}
}
