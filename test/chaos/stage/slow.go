package stage

import (
	"context"
	"fmt"
	"time"
)

func slowLinkFaults() []Kind {
	return []Kind{
		{Name: "slow-late", Summary: "the links of one node or of all nodes have a high and varying latency", Shortest: 3 * time.Second, Longest: 12 * time.Second, inject: highLatency},
		{Name: "slow-uneven", Summary: "the links of one node or of all nodes stall now and then", Shortest: 3 * time.Second, Longest: 12 * time.Second, inject: longTail},
		{Name: "slow-people", Summary: "clients have a round trip of half a second or more", Shortest: 3 * time.Second, Longest: 12 * time.Second, inject: distantClients},
		{Name: "slow-thin", Summary: "the links of one node have little bandwidth", Shortest: 3 * time.Second, Longest: 12 * time.Second, inject: lowBandwidth},
		{Name: "slow-lossy", Summary: "the links between nodes lose packets", Shortest: 3 * time.Second, Longest: 12 * time.Second, inject: packetLoss,
			unavailable: func(s *Stage) string {
				if _, ok := s.ground.(*loopback); ok {
					return "proxies forward TCP streams and cannot lose packets"
				}
				return ""
			}},
	}
}

// linksOf returns a change to all links of one node, or to all links between nodes if n is nil.
func (s *Stage) linksOf(n *node, l linkState) map[direction]linkState {
	layer := map[direction]linkState{}
	for _, a := range s.members() {
		for _, b := range s.members() {
			if a != b && (n == nil || a == n || b == n) {
				layer[direction{a.name, b.name}] = l
			}
		}
	}
	return layer
}

// oneOrAll chooses either a random node or all nodes. n is nil for all.
func (s *Stage) oneOrAll(d *random) (n *node, who string, nodes []*node) {
	if d.IntN(2) == 0 {
		return nil, "all nodes", s.members()
	}
	n = s.randomNode(d)
	return n, n.name, []*node{n}
}

func highLatency(_ context.Context, s *Stage, d *random) (*ActiveFault, error) {
	n, who, nodes := s.oneOrAll(d)
	l := linkState{delay: d.between(5*time.Millisecond, 120*time.Millisecond), jitter: d.between(time.Millisecond, 60*time.Millisecond)}
	what := fmt.Sprintf("the links of %s have a latency of %d to %d ms each way", who, l.delay.Milliseconds(), (l.delay + l.jitter).Milliseconds())
	return s.linkFault(what, nodes, s.linksOf(n, l)), nil
}

func distantClients(_ context.Context, s *Stage, d *random) (*ActiveFault, error) {
	layer := map[direction]linkState{}
	l := linkState{delay: d.between(250*time.Millisecond, 800*time.Millisecond), jitter: d.between(10*time.Millisecond, 200*time.Millisecond)}
	for _, n := range s.members() {
		setBoth(layer, n.name, clientMachineName, l)
	}
	return s.linkFault(fmt.Sprintf("clients have a latency of %d ms each way", l.delay.Milliseconds()), s.members(), layer), nil
}

func lowBandwidth(_ context.Context, s *Stage, d *random) (*ActiveFault, error) {
	n := s.randomNode(d)
	l := linkState{rate: 1 << (13 + d.IntN(5))} // 8 to 128 KiB/s
	layer := s.linksOf(n, l)
	setBoth(layer, n.name, clientMachineName, l)
	return s.linkFault(fmt.Sprintf("every link of %[2]s carries %[1]d KiB/s each way", l.rate>>10, n.name), []*node{n}, layer), nil
}

func packetLoss(_ context.Context, s *Stage, d *random) (*ActiveFault, error) {
	n, who, nodes := s.oneOrAll(d)
	l := linkState{loss: 1 + d.IntN(25)}
	return s.linkFault(fmt.Sprintf("the links of %[2]s lose %[1]d%% of the packets", l.loss, who), nodes, s.linksOf(n, l)), nil
}
