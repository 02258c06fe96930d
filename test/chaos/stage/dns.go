package stage

import (
	"context"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"time"

	"moniker/test/chaos/resolver"
)

func dnsFaults() []FaultKind {
	return []FaultKind{
		newDNSFaultKind("dns-late", "host names resolve after seconds, and a node restarts", (*Stage).delayedZone),
		newDNSFaultKind("dns-wrong", "each host name resolves to another node, and a node restarts", (*Stage).wrongZone),
		newDNSFaultKind("dns-down", "no host name resolves, and a node restarts", (*Stage).emptyZone),
	}
}

// faultyZoneFunc returns the zone of a faulty name server and a description of the fault.
type faultyZoneFunc func(*Stage, *faultRand) (resolver.Zone, string)

// newDNSFaultKind returns a name server fault. The fault also restarts a node, because only new connections resolve
// host names.
func newDNSFaultKind(name, summary string, faulty faultyZoneFunc) FaultKind {
	return FaultKind{
		Name: name, Summary: summary, MinDuration: 3 * time.Second, MaxDuration: 10 * time.Second, unavailable: namespacesUnavailableReason,
		inject: func(_ context.Context, s *Stage, d *faultRand) (*ActiveFault, error) {
			nodes, err := s.lockNodes(d, name, 1, nil)
			if err != nil {
				return nil, err
			}
			n := nodes[0]
			defer s.unlockNode(n) // the supervisor restarts the node once it is unlocked
			zone, what := faulty(s, d)
			repair, err := s.breakDNS(zone)
			if err != nil {
				return nil, err
			}
			n.kill()
			return &ActiveFault{Description: what + ", and " + n.name + " restarts", Nodes: nodeNames(s.members()), repair: repair}, nil
		},
	}
}

func (s *scenario) breakDNSAndKillLeader(ctx context.Context) error {
	leader, _, err := s.leaderAndFollowers(ctx)
	if err != nil {
		return err
	}
	zones := []faultyZoneFunc{(*Stage).delayedZone, (*Stage).wrongZone, (*Stage).emptyZone}
	zone, what := zones[s.rng.IntN(len(zones))](s.Stage, s.rng)
	repair, err := s.breakDNS(zone)
	if err != nil {
		return err
	}
	s.undo = append(s.undo, repair)
	s.logStep("%s", what)
	s.kill(leader)
	return s.checkProgressAndStatus(ctx)
}

// breakDNS publishes a faulty zone and returns a function that restores the correct one. It returns ErrBusy if
// another DNS fault is active.
func (s *Stage) breakDNS(zone resolver.Zone) (repair func(context.Context) error, err error) {
	if !s.dnsBroken.CompareAndSwap(false, true) {
		return nil, ErrBusy
	}
	repair = func(context.Context) error {
		defer s.dnsBroken.Store(false)
		return s.correctZone().Publish(s.zoneFile())
	}
	if err := zone.Publish(s.zoneFile()); err != nil {
		return nil, errors.Join(err, repair(s.ctx))
	}
	return repair, nil
}

func (s *Stage) correctZone() resolver.Zone {
	zone := resolver.Zone{Hosts: map[string]string{}}
	for _, n := range s.nodes {
		zone.Hosts[n.host] = n.ip()
	}
	return zone
}

func (s *Stage) delayedZone(d *faultRand) (resolver.Zone, string) {
	zone := s.correctZone()
	zone.Delay = d.durationBetween(time.Second, 8*time.Second).Round(time.Millisecond)
	return zone, fmt.Sprint("host names resolve after ", zone.Delay)
}

func (s *Stage) wrongZone(*faultRand) (resolver.Zone, string) {
	zone := s.correctZone()
	all := s.members()
	for i, n := range all {
		zone.Hosts[n.host] = all[(i+1)%len(all)].ip()
	}
	return zone, "each host name resolves to the next node"
}

func (s *Stage) emptyZone(d *faultRand) (resolver.Zone, string) {
	if d.IntN(2) == 0 {
		return resolver.Zone{Delay: 10 * time.Second}, "the name server does not answer"
	}
	return resolver.Zone{}, "the name server knows no host"
}

func (s *Stage) zoneFile() string { return filepath.Join(s.cfg.Dir, "zone") }

func (n *node) ip() string {
	ip, _, _ := net.SplitHostPort(n.machine.peerAddress()) // cannot fail, because this package generated the address
	return ip
}

// advertisedAddr returns the address under which the other nodes know the node.
func (n *node) advertisedAddr() string {
	_, port, _ := net.SplitHostPort(n.machine.peerAddress())
	return net.JoinHostPort(n.host, port)
}
