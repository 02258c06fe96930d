package peers

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"
)

// unreachedFactor is how many times longer a node listens for a cluster if its only entry does not lead to it. It
// may be behind NAT. Or the entry still leads to the machine that this one replaces, and the members dial that one.
const unreachedFactor = 30

// Resolver looks names up. net.Resolver is one.
type Resolver interface {
	LookupNetIP(ctx context.Context, network, host string) ([]netip.Addr, error)
}

// singleEntry decides whether a list of one entry may found a cluster. No other peer confirms such a list, so
// the node looks at every address of the entry's name.
type singleEntry struct {
	Seeker
	otherNodeAt string // where another node has ever answered; a load balancer leads there only now and then
}

// obstacle returns why the node must not found a cluster after it has listened for so long, or nothing. atName
// is the result of dialling the entry.
func (e *singleEntry) obstacle(ctx context.Context, atName sighting, listened time.Duration) string {
	const listAll = "--peers needs an entry for each node, with a name or address of its own"
	entry := e.Peers[0]
	confirm := "If this is the only node of a new cluster, start it once with --init"
	if e.Peer == "" {
		confirm += " --advertise-peer " + entry
	}
	addrs, err := e.resolve(ctx, entry)
	seen := e.probe(ctx, addrs)
	reached := false
	for _, s := range append(seen, atName) {
		if s.node == e.Key.ID() {
			reached = true
		} else if s.node != "" && e.otherNodeAt == "" {
			e.otherNodeAt = s.addr
		}
	}
	foreign := slices.DeleteFunc(seen, func(s sighting) bool { return s.node == e.Key.ID() || isLocal(s.addr) })
	switch {
	case e.otherNodeAt != "":
		return fmt.Sprintf("no cluster is founded, because %s has led to another node, at %s. %s. Correct that, and start this node again", entry, e.otherNodeAt, listAll)
	case e.Confirmed:
		return ""
	case err != nil:
		return fmt.Sprintf("no cluster is founded until %s resolves (%s). %s", entry, e.explain(err), confirm)
	case len(foreign) > 0 && len(foreign) < len(addrs):
		return fmt.Sprintf("no cluster is founded, because %s also leads to another machine, %s. %s. %s", entry, foreign[0].addr, listAll, confirm)
	case !reached && e.Peer != "" && listened < unreachedFactor*e.Quiet:
		return fmt.Sprintf("%s does not lead to this node, so it listens for %v whether a cluster knows it already. %s", entry, unreachedFactor*e.Quiet, confirm)
	case isLoopbackAlias(entry, addrs) && listened < unreachedFactor*e.Quiet:
		return fmt.Sprintf("%s is a loopback address here, so this node listens for %v whether a cluster knows it already. %s", entry, unreachedFactor*e.Quiet, confirm)
	}
	return ""
}

// isLoopbackAlias reports whether an entry is a name that may mean another address on other machines, because
// it is a loopback address here. Debian's /etc/hosts has the host's name that way.
func isLoopbackAlias(entry string, addrs []string) bool {
	if strings.HasPrefix(entry, "localhost:") || ipOf(entry) != nil {
		return false
	}
	return !slices.ContainsFunc(addrs, func(addr string) bool { return !ipOf(addr).IsLoopback() })
}

// ipOf returns the IP address in HOST:PORT, or nil if the host is a name.
func ipOf(addr string) net.IP {
	parsed, _ := netip.ParseAddrPort(addr)
	return parsed.Addr().AsSlice()
}

// resolve returns the IP addresses of an entry, sorted, each with the entry's port.
func (e *singleEntry) resolve(ctx context.Context, entry string) (addrs []string, err error) {
	host, port, err := net.SplitHostPort(entry)
	if err != nil {
		return nil, err
	}
	ips, err := e.Resolver.LookupNetIP(ctx, "ip", host)
	for _, ip := range ips {
		addrs = append(addrs, net.JoinHostPort(ip.Unmap().String(), port))
	}
	slices.Sort(addrs)
	return addrs, err
}

// isLocal reports whether the IP address in addr is known to belong to this machine.
func isLocal(addr string) bool {
	ip := ipOf(addr)
	own, _ := net.InterfaceAddrs()
	return ip.IsLoopback() || slices.ContainsFunc(own, func(a net.Addr) bool {
		network, ok := a.(*net.IPNet)
		return ok && network.IP.Equal(ip)
	})
}
