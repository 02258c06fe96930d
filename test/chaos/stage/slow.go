package stage

import (
	"context"
	"fmt"
	"time"
)

func slowLinkFaults() []FaultKind {
	return []FaultKind{
		{Name: "slow-late", Summary: "the links of one node or of all nodes have a high and varying latency",
			MinDuration: 3 * time.Second, MaxDuration: 12 * time.Second, inject: injectHighLatency},
		{Name: "slow-uneven", Summary: "the links of one node or of all nodes stall now and then", MinDuration: 3 * time.Second,
			MaxDuration: 12 * time.Second, inject: injectTailLatency},
		{Name: "slow-people", Summary: "clients have a round trip of half a second or more", MinDuration: 3 * time.Second,
			MaxDuration: 12 * time.Second, inject: injectClientLatency},
		{Name: "slow-thin", Summary: "the links of one node have little bandwidth", MinDuration: 3 * time.Second,
			MaxDuration: 12 * time.Second, inject: injectLowBandwidth},
		{Name: "slow-lossy", Summary: "the links between nodes lose packets", MinDuration: 3 * time.Second, MaxDuration: 12 * time.Second, inject: injectPacketLoss,
			unavailable: namespacesUnavailableReason}, // the proxies on loopback forward TCP streams and cannot lose packets
	}
}

// linkFaultsForNode returns a map that assigns the link state l to every link between node n and its peers. If n is
// nil, the map covers the links between all nodes.
func (s *Stage) linkFaultsForNode(n *node, l linkState) map[directedLink]linkState {
	layer := map[directedLink]linkState{}
	for _, a := range s.members() {
		for _, b := range s.members() {
			if a != b && (n == nil || a == n || b == n) {
				layer[directedLink{a.name, b.name}] = l
			}
		}
	}
	return layer
}

// selectOneOrAllNodes randomly selects either one node or all nodes. n is nil if all nodes are selected.
func (s *Stage) selectOneOrAllNodes(d *faultRand) (n *node, who string, nodes []*node) {
	if d.IntN(2) == 0 {
		return nil, "all nodes", s.members()
	}
	n = s.randomNode(d)
	return n, n.name, []*node{n}
}

func injectHighLatency(_ context.Context, s *Stage, d *faultRand) (*ActiveFault, error) {
	n, who, nodes := s.selectOneOrAllNodes(d)
	l := linkState{delay: d.durationBetween(5*time.Millisecond, 120*time.Millisecond), jitter: d.durationBetween(time.Millisecond, 60*time.Millisecond)}
	what := fmt.Sprintf("the links of %s have a latency of %d to %d ms each way", who, l.delay.Milliseconds(), (l.delay + l.jitter).Milliseconds())
	return s.injectLinkFault(what, nodes, s.linkFaultsForNode(n, l)), nil
}

func injectClientLatency(_ context.Context, s *Stage, d *faultRand) (*ActiveFault, error) {
	layer := map[directedLink]linkState{}
	l := linkState{delay: d.durationBetween(250*time.Millisecond, 800*time.Millisecond), jitter: d.durationBetween(10*time.Millisecond, 200*time.Millisecond)}
	for _, n := range s.members() {
		setBothDirections(layer, n.name, clientMachineName, l)
	}
	return s.injectLinkFault(fmt.Sprintf("clients have a latency of %d ms each way", l.delay.Milliseconds()), s.members(), layer), nil
}

func injectLowBandwidth(_ context.Context, s *Stage, d *faultRand) (*ActiveFault, error) {
	n := s.randomNode(d)
	l := linkState{rate: 1 << (13 + d.IntN(5))} // 8 to 128 KiB/s
	layer := s.linkFaultsForNode(n, l)
	setBothDirections(layer, n.name, clientMachineName, l)
	return s.injectLinkFault(fmt.Sprintf("every link of %[2]s carries %[1]d KiB/s each way", l.rate>>10, n.name), []*node{n}, layer), nil
}

func injectPacketLoss(_ context.Context, s *Stage, d *faultRand) (*ActiveFault, error) {
	n, who, nodes := s.selectOneOrAllNodes(d)
	l := linkState{loss: 1 + d.IntN(25)}
	return s.injectLinkFault(fmt.Sprintf("the links of %[2]s lose %[1]d%% of the packets", l.loss, who), nodes, s.linkFaultsForNode(n, l)), nil
}
