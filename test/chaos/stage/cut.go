package stage

import (
	"context"
	"slices"
	"time"
)

func partitionFaults() []FaultKind {
	return []FaultKind{
		{Name: "cut-halves", Summary: "the network is partitioned into two groups of nodes", MinDuration: 2 * time.Second,
			MaxDuration: 14 * time.Second, unavailable: requireNodes(2), inject: partitionIntoHalves},
		{Name: "cut-leader", Summary: "the leader is cut off from all other nodes", MinDuration: 2 * time.Second,
			MaxDuration: 14 * time.Second, unavailable: requireNodes(2), inject: isolateLeader},
		{Name: "cut-oneway", Summary: "one node can only send to the other nodes, or only receive", MinDuration: 2 * time.Second,
			MaxDuration: 10 * time.Second, unavailable: requireNodes(2), inject: partitionOneWay},
		{Name: "cut-inbound", Summary: "one node can dial the other nodes, and they cannot dial it", MinDuration: 3 * time.Second,
			MaxDuration: 12 * time.Second, unavailable: firewallUnavailableReason, inject: blockInboundConnections},
		{Name: "cut-ring", Summary: "each node reaches only its two neighbours in a ring; of three nodes, two do not reach each other",
			MinDuration: 2 * time.Second, MaxDuration: 12 * time.Second, unavailable: requireNodes(3), inject: partitionIntoRing},
		{Name: "cut-flap", Summary: "one node is cut off and reconnected many times", MinDuration: 3 * time.Second,
			MaxDuration: 10 * time.Second, unavailable: requireNodes(2), inject: isolateNodeRepeatedly},
		{Name: "cut-people", Summary: "clients cannot reach one node; the nodes still reach each other", MinDuration: 2 * time.Second,
			MaxDuration: 14 * time.Second, inject: isolateNodeFromClients},
		{Name: "cut-machine", Summary: "one node is cut off from the other nodes and from all clients",
			MinDuration: 2 * time.Second, MaxDuration: 14 * time.Second, inject: isolateMachine},
	}
}

// injectLinkFault returns a fault that changes the state of links until it is repaired.
func (s *Stage) injectLinkFault(what string, nodes []*node, layer map[directedLink]linkState) *ActiveFault {
	undo := s.links.add(layer)
	return &ActiveFault{Description: what, Nodes: nodeNames(nodes), repair: func(context.Context) error { undo(); return nil }}
}

// partition returns the link changes that cut off two groups of nodes from each other.
func partition(a, b []*node) map[directedLink]linkState {
	layer := map[directedLink]linkState{}
	for _, x := range a {
		for _, y := range b {
			setBothDirections(layer, x.name, y.name, linkState{cut: true})
		}
	}
	return layer
}

// otherMembers returns the members without the given nodes.
func (s *Stage) otherMembers(excluded ...*node) []*node {
	return slices.DeleteFunc(s.members(), func(n *node) bool { return slices.Contains(excluded, n) })
}

func (s *Stage) randomNode(d *faultRand) *node {
	all := s.members()
	return all[d.IntN(len(all))]
}

func partitionIntoHalves(_ context.Context, s *Stage, d *faultRand) (*ActiveFault, error) {
	all := s.members()
	d.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	a, b := all[:len(all)/2], all[len(all)/2:]
	return s.injectLinkFault("the network is partitioned: "+formatNodeList(a)+" | "+formatNodeList(b), all, partition(a, b)), nil
}

func isolateLeader(ctx context.Context, s *Stage, _ *faultRand) (*ActiveFault, error) {
	leader := s.leader()
	if leader == nil {
		return nil, ErrBusy
	}
	return s.injectLinkFault("the leader "+leader.name+" is cut off from all other nodes", []*node{leader},
		partition([]*node{leader}, s.otherMembers(leader))), nil
}

func partitionOneWay(_ context.Context, s *Stage, d *faultRand) (*ActiveFault, error) {
	n := s.randomNode(d)
	sends := d.IntN(2) == 0
	layer := map[directedLink]linkState{}
	for _, other := range s.otherMembers(n) {
		w := directedLink{n.name, other.name}
		if !sends {
			w = directedLink{other.name, n.name}
		}
		layer[w] = linkState{cut: true}
	}
	what := n.name + " receives nothing from the other nodes"
	if sends {
		what = "the other nodes receive nothing from " + n.name
	}
	return s.injectLinkFault(what, []*node{n}, layer), nil
}

func partitionIntoRing(_ context.Context, s *Stage, d *faultRand) (*ActiveFault, error) {
	all := s.members()
	d.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	layer := map[directedLink]linkState{}
	last := len(all) - 1
	for i := range all {
		for j := i + 2; j < len(all); j++ {
			if i == 0 && j == last && len(all) > 3 {
				continue // the last node is a neighbour of the first
			}
			setBothDirections(layer, all[i].name, all[j].name, linkState{cut: true})
		}
	}
	what := ""
	for i, n := range all {
		if i > 0 {
			what += " - "
		}
		what += n.name
	}
	return s.injectLinkFault("only neighbours reach each other: "+what, all, layer), nil
}

func isolateNodeRepeatedly(ctx context.Context, s *Stage, d *faultRand) (*ActiveFault, error) {
	n := s.randomNode(d)
	if leader := s.leader(); leader != nil && d.IntN(2) == 0 {
		n = leader
	}
	layer := partition([]*node{n}, s.otherMembers(n))
	maxDuration := []time.Duration{200 * time.Millisecond, time.Second, 3 * time.Second}[d.IntN(3)]
	stop := s.repeatInBackground(func(ctx context.Context) time.Duration {
		undo := s.links.add(layer)
		sleep(ctx, d.durationBetween(maxDuration/10, maxDuration))
		undo()
		return d.durationBetween(maxDuration/10, maxDuration)
	})
	return &ActiveFault{
		Description: n.name + " is cut off again and again, for up to " + maxDuration.String() + " at a time", Nodes: []string{n.name},
		repair: func(context.Context) error { stop(); return nil },
	}, nil
}

func isolateNodeFromClients(_ context.Context, s *Stage, d *faultRand) (*ActiveFault, error) {
	n := s.randomNode(d)
	layer := map[directedLink]linkState{}
	setBothDirections(layer, n.name, clientMachineName, linkState{cut: true})
	return s.injectLinkFault("clients cannot reach "+n.name, []*node{n}, layer), nil
}

func isolateMachine(_ context.Context, s *Stage, d *faultRand) (*ActiveFault, error) {
	n := s.randomNode(d)
	layer := partition([]*node{n}, s.otherMembers(n))
	setBothDirections(layer, n.name, clientMachineName, linkState{cut: true})
	return s.injectLinkFault(n.name+" is cut off from all nodes and clients", []*node{n}, layer), nil
}
