package stage

import (
	"context"
	"slices"
	"time"
)

func cutFaults() []Kind {
	return []Kind{
		{Name: "cut-halves", Summary: "the network is partitioned into two groups of nodes", Shortest: 2 * time.Second, Longest: 14 * time.Second, unavailable: atLeast(2), inject: cutHalves},
		{Name: "cut-leader", Summary: "the leader is cut off from all other nodes", Shortest: 2 * time.Second, Longest: 14 * time.Second, unavailable: atLeast(2), inject: cutLeader},
		{Name: "cut-oneway", Summary: "one node can only send to the other nodes, or only receive", Shortest: 2 * time.Second, Longest: 10 * time.Second, unavailable: atLeast(2), inject: cutOneWay},
		{Name: "cut-inbound", Summary: "one node can dial the other nodes, and they cannot dial it", Shortest: 3 * time.Second, Longest: 12 * time.Second, unavailable: firewallUnavailable, inject: cutInbound},
		{Name: "cut-ring", Summary: "each node reaches only its two neighbours in a ring; of three nodes, two do not reach each other", Shortest: 2 * time.Second, Longest: 12 * time.Second, unavailable: atLeast(3), inject: cutToRing},
		{Name: "cut-flap", Summary: "one node is cut off and reconnected many times", Shortest: 3 * time.Second, Longest: 10 * time.Second, unavailable: atLeast(2), inject: cutRepeatedly},
		{Name: "cut-people", Summary: "clients cannot reach one node; the nodes still reach each other", Shortest: 2 * time.Second, Longest: 14 * time.Second, inject: cutClients},
		{Name: "cut-machine", Summary: "one node is cut off from the other nodes and from all clients", Shortest: 2 * time.Second, Longest: 14 * time.Second, inject: cutMachine},
	}
}

// linkFault returns a fault that changes the state of links until it is repaired.
func (s *Stage) linkFault(what string, nodes []*node, layer map[direction]linkState) *ActiveFault {
	undo := s.links.add(layer)
	return &ActiveFault{What: what, Nodes: names(nodes), repair: func(context.Context) error { undo(); return nil }}
}

// partition returns the link changes that cut off two groups of nodes from each other.
func partition(a, b []*node) map[direction]linkState {
	layer := map[direction]linkState{}
	for _, x := range a {
		for _, y := range b {
			setBoth(layer, x.name, y.name, linkState{cut: true})
		}
	}
	return layer
}

// others returns the members without the given nodes.
func (s *Stage) others(of ...*node) []*node {
	return slices.DeleteFunc(s.members(), func(n *node) bool { return slices.Contains(of, n) })
}

func (s *Stage) randomNode(d *random) *node {
	all := s.members()
	return all[d.IntN(len(all))]
}

func cutHalves(_ context.Context, s *Stage, d *random) (*ActiveFault, error) {
	all := s.members()
	d.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	a, b := all[:len(all)/2], all[len(all)/2:]
	return s.linkFault("the network is partitioned: "+nodeList(a)+" | "+nodeList(b), all, partition(a, b)), nil
}

func cutLeader(ctx context.Context, s *Stage, _ *random) (*ActiveFault, error) {
	leader := s.leader()
	if leader == nil {
		return nil, ErrBusy
	}
	return s.linkFault("the leader "+leader.name+" is cut off from all other nodes", []*node{leader}, partition([]*node{leader}, s.others(leader))), nil
}

func cutOneWay(_ context.Context, s *Stage, d *random) (*ActiveFault, error) {
	n := s.randomNode(d)
	sends := d.IntN(2) == 0
	layer := map[direction]linkState{}
	for _, other := range s.others(n) {
		w := direction{n.name, other.name}
		if !sends {
			w = direction{other.name, n.name}
		}
		layer[w] = linkState{cut: true}
	}
	what := n.name + " receives nothing from the other nodes"
	if sends {
		what = "the other nodes receive nothing from " + n.name
	}
	return s.linkFault(what, []*node{n}, layer), nil
}

func cutToRing(_ context.Context, s *Stage, d *random) (*ActiveFault, error) {
	all := s.members()
	d.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	layer := map[direction]linkState{}
	last := len(all) - 1
	for i := range all {
		for j := i + 2; j < len(all); j++ {
			if i == 0 && j == last && len(all) > 3 {
				continue // the last node is a neighbour of the first
			}
			setBoth(layer, all[i].name, all[j].name, linkState{cut: true})
		}
	}
	what := ""
	for i, n := range all {
		if i > 0 {
			what += " - "
		}
		what += n.name
	}
	return s.linkFault("only neighbours reach each other: "+what, all, layer), nil
}

func cutRepeatedly(ctx context.Context, s *Stage, d *random) (*ActiveFault, error) {
	n := s.randomNode(d)
	if leader := s.leader(); leader != nil && d.IntN(2) == 0 {
		n = leader
	}
	layer := partition([]*node{n}, s.others(n))
	most := []time.Duration{200 * time.Millisecond, time.Second, 3 * time.Second}[d.IntN(3)]
	stop := s.repeat(func(ctx context.Context) time.Duration {
		undo := s.links.add(layer)
		pause(ctx, d.between(most/10, most))
		undo()
		return d.between(most/10, most)
	})
	return &ActiveFault{
		What: n.name + " is cut off again and again, for up to " + most.String() + " at a time", Nodes: []string{n.name},
		repair: func(context.Context) error { stop(); return nil },
	}, nil
}

func cutClients(_ context.Context, s *Stage, d *random) (*ActiveFault, error) {
	n := s.randomNode(d)
	layer := map[direction]linkState{}
	setBoth(layer, n.name, clientMachineName, linkState{cut: true})
	return s.linkFault("clients cannot reach "+n.name, []*node{n}, layer), nil
}

func cutMachine(_ context.Context, s *Stage, d *random) (*ActiveFault, error) {
	n := s.randomNode(d)
	layer := partition([]*node{n}, s.others(n))
	setBoth(layer, n.name, clientMachineName, linkState{cut: true})
	return s.linkFault(n.name+" is cut off from all nodes and clients", []*node{n}, layer), nil
}
