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

// selfUnreachableWaitFactor multiplies the time that a node waits before bootstrapping if the node cannot reach
// itself at the only address in its peer list. The node may just be behind NAT. But the address may also still point
// to a machine that this node replaces. Members of an existing cluster would then need longer to reach this node.
const selfUnreachableWaitFactor = 30

// Resolver resolves host names. It is implemented by *net.Resolver.
type Resolver interface {
	LookupNetIP(ctx context.Context, network, host string) ([]netip.Addr, error)
}

// singlePeerBootstrapChecker decides whether a node with a single-entry peer list may bootstrap a cluster. No other
// peer can confirm such a list, so the checker probes every IP address that the entry resolves to.
type singlePeerBootstrapChecker struct {
	Discoverer
	otherNodeAt string // first address at which another node answered; never reset, because a load balancer may route only a few probes to that node

	wasUnreachable bool          // the last probes did not reach this node
	listenUntil    time.Duration // end of the wait that began when the node first became reachable
}

// bootstrapBlocker returns the reason why the node must not bootstrap a cluster, or "" if it may. entryProbe is the
// result of dialing the listed address, and elapsed is how long the node has been listening.
func (e *singlePeerBootstrapChecker) bootstrapBlocker(ctx context.Context, entryProbe probeResult, elapsed time.Duration) string {
	const listAll = "--peers needs an entry for each node, with a name or address of its own"
	entry := e.Peers[0]
	confirm := "If this is the only node of a new cluster, start it once with --init"
	if e.Peer == "" {
		confirm += " --advertise-peer " + entry
	}
	addrs, err := e.resolve(ctx, entry)
	probes := e.probe(ctx, addrs)
	reached := false
	for _, s := range append(probes, entryProbe) {
		if s.node == e.Key.ID() {
			reached = true
		} else if s.node != "" && e.otherNodeAt == "" {
			e.otherNodeAt = s.addr
		}
	}
	if reached && e.wasUnreachable && e.listenUntil == 0 { // an existing cluster could not dial the node until now either
		e.listenUntil = elapsed + selfUnreachableWaitFactor*e.QuietPeriod
	}
	e.wasUnreachable = !reached
	foreign := slices.DeleteFunc(probes, func(s probeResult) bool { return s.node == e.Key.ID() || isLocal(s.addr) })
	switch {
	case e.otherNodeAt != "":
		return fmt.Sprintf("no cluster is bootstrapped, because %s has led to another node, at %s. %s. Correct that, and start this node again",
			entry, e.otherNodeAt, listAll)
	case e.Confirmed:
		return ""
	case err != nil:
		return fmt.Sprintf("no cluster is bootstrapped until %s resolves (%s). %s", entry, e.describeError(err), confirm)
	case len(foreign) > 0 && len(foreign) < len(addrs):
		return fmt.Sprintf("no cluster is bootstrapped, because %s also leads to another machine, %s. %s. %s", entry, foreign[0].addr, listAll, confirm)
	case !reached && e.Peer != "" && elapsed < selfUnreachableWaitFactor*e.QuietPeriod:
		return fmt.Sprintf("%s does not lead to this node, so it listens for %v to check for an existing cluster. %s",
			entry, selfUnreachableWaitFactor*e.QuietPeriod, confirm)
	case elapsed < e.listenUntil:
		return fmt.Sprintf("%s has only just begun to lead to this node, so it listens for %v to check for an existing cluster. %s",
			entry, selfUnreachableWaitFactor*e.QuietPeriod, confirm)
	case isLoopbackAlias(entry, addrs) && elapsed < selfUnreachableWaitFactor*e.QuietPeriod:
		return fmt.Sprintf("%s is a loopback address here, so this node listens for %v to check for an existing cluster. %s",
			entry, selfUnreachableWaitFactor*e.QuietPeriod, confirm)
	}
	return ""
}

// isLoopbackAlias reports whether entry is a host name, other than localhost, that resolves only to loopback
// addresses. Such a name may resolve differently on other machines. For example, Debian's /etc/hosts maps the
// machine's own name to loopback.
func isLoopbackAlias(entry string, addrs []string) bool {
	if strings.HasPrefix(entry, "localhost:") || parseHostIP(entry) != nil {
		return false
	}
	return !slices.ContainsFunc(addrs, func(addr string) bool { return !parseHostIP(addr).IsLoopback() })
}

// parseHostIP returns the IP address in HOST:PORT, or nil if the host is a name.
func parseHostIP(addr string) net.IP {
	parsed, _ := netip.ParseAddrPort(addr)
	return parsed.Addr().AsSlice()
}

// resolve returns the IP addresses of an entry, sorted, each with the entry's port.
func (e *singlePeerBootstrapChecker) resolve(ctx context.Context, entry string) (addrs []string, err error) {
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
	ip := parseHostIP(addr)
	own, _ := net.InterfaceAddrs()
	return ip.IsLoopback() || slices.ContainsFunc(own, func(a net.Addr) bool {
		network, ok := a.(*net.IPNet)
		return ok && network.IP.Equal(ip)
	})
}
