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

func dnsFaults() []Kind {
	return []Kind{
		dnsKind("dns-late", "host names resolve after seconds, and a node restarts", (*Stage).lateZone),
		dnsKind("dns-wrong", "each host name resolves to another node, and a node restarts", (*Stage).wrongZone),
		dnsKind("dns-down", "no host name resolves, and a node restarts", (*Stage).emptyZone),
	}
}

// faultyZone returns the answers of a faulty name server, and their description.
type faultyZone func(*Stage, *random) (resolver.Zone, string)

// dnsKind returns a fault of the name server. It restarts a node, because only new connections need names.
func dnsKind(name, summary string, faulty faultyZone) Kind {
	return Kind{
		Name: name, Summary: summary, Shortest: 3 * time.Second, Longest: 10 * time.Second, unavailable: namespacesUnavailable,
		inject: func(_ context.Context, s *Stage, d *random) (*ActiveFault, error) {
			nodes, err := s.lockNodes(d, name, 1, nil)
			if err != nil {
				return nil, err
			}
			n := nodes[0]
			defer s.unlockNode(n) // the supervisor then starts it
			zone, what := faulty(s, d)
			repair, err := s.breakDNS(zone)
			if err != nil {
				return nil, err
			}
			n.kill()
			return &ActiveFault{What: what + ", and " + n.name + " restarts", Nodes: names(s.members()), repair: repair}, nil
		},
	}
}

func (c *scene) loseLeaderAndDNS(ctx context.Context) error {
	leader, _, err := c.roles(ctx)
	if err != nil {
		return err
	}
	zones := []faultyZone{(*Stage).lateZone, (*Stage).wrongZone, (*Stage).emptyZone}
	zone, what := zones[c.d.IntN(len(zones))](c.Stage, c.d)
	repair, err := c.breakDNS(zone)
	if err != nil {
		return err
	}
	c.undo = append(c.undo, repair)
	c.step("%s", what)
	c.kill(leader)
	return c.demandAndProbe(ctx)
}

// breakDNS publishes a zone until the repair. It returns ErrBusy if another fault has published one.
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

func (s *Stage) lateZone(d *random) (resolver.Zone, string) {
	zone := s.correctZone()
	zone.Delay = d.between(time.Second, 8*time.Second).Round(time.Millisecond)
	return zone, fmt.Sprint("host names resolve after ", zone.Delay)
}

func (s *Stage) wrongZone(*random) (resolver.Zone, string) {
	zone := s.correctZone()
	all := s.members()
	for i, n := range all {
		zone.Hosts[n.host] = all[(i+1)%len(all)].ip()
	}
	return zone, "each host name resolves to the next node"
}

func (s *Stage) emptyZone(d *random) (resolver.Zone, string) {
	if d.IntN(2) == 0 {
		return resolver.Zone{Delay: 10 * time.Second}, "the name server does not answer"
	}
	return resolver.Zone{}, "the name server knows no host"
}

func (s *Stage) zoneFile() string { return filepath.Join(s.cfg.Dir, "zone") }

func (n *node) ip() string {
	ip, _, _ := net.SplitHostPort(n.machine.peer()) // the stage has made this address
	return ip
}

// advertised returns the address under which the other nodes know the node.
func (n *node) advertised() string {
	_, port, _ := net.SplitHostPort(n.machine.peer())
	return net.JoinHostPort(n.host, port)
}
