package peers

import (
	"context"
	"crypto/rand"
	"errors"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"moniker/transport"
)

// fakeNetwork routes addresses to loopback listeners. It resolves every host name to the addresses in ips.
type fakeNetwork struct {
	transport.TCP
	to  map[string]net.Listener
	ips string
}

func (n fakeNetwork) Dial(ctx context.Context, addr string) (net.Conn, error) {
	if l := n.to[addr]; l != nil {
		return n.TCP.Dial(ctx, l.Addr().String())
	}
	return nil, errors.New("refused")
}

func (n fakeNetwork) LookupNetIP(context.Context, string, string) (ips []netip.Addr, err error) {
	for ip := range strings.FieldsSeq(n.ips) {
		ips = append(ips, netip.MustParseAddr(ip))
	}
	if len(ips) == 0 {
		err = errors.New("no such host")
	}
	return ips, err
}

func newDiscoverer(t *testing.T, list ...string) Discoverer {
	t.Helper()
	l, err := transport.TCP{}.Listen("127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	key, err := transport.NewNodeKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	return Discoverer{Listener: l, Key: key, Peers: list, FormatError: error.Error}
}

// startOtherNode starts another uninitialized node and returns its listener.
func startOtherNode(t *testing.T) net.Listener {
	s := newDiscoverer(t)
	stop, _ := transport.Newcomer{Key: s.Key, Describe: func() []byte { return nil }}.Answer(s.Listener)
	t.Cleanup(stop)
	return s.Listener
}

// firstWaitReason runs discovery and returns the first reason that it gives for waiting, or "" if the node would
// bootstrap a cluster.
func firstWaitReason(t *testing.T, s Discoverer) (first string) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	s.OnWait = func(reason string) {
		first = reason
		cancel()
	}
	s.Discover(ctx)
	return first
}

func TestNodeWithOneEntryPeerListBootstrapsOnlyIfAlone(t *testing.T) {
	const own, other, silent = "203.0.113.1", "203.0.113.2", "203.0.113.3"
	for name, c := range map[string]struct {
		ips       string
		confirmed bool
		quiet     time.Duration
		want      string
	}{
		"its own name":                 {ips: own},
		"a further local address":      {ips: own + " ::1"},
		"another node":                 {ips: own + " " + other, want: "has led to another node, at " + other},
		"another node, confirmed":      {ips: own + " " + other, confirmed: true, want: "needs an entry for each node"},
		"another machine":              {ips: own + " " + silent, want: "also leads to another machine, " + silent},
		"another machine, confirmed":   {ips: own + " " + silent, confirmed: true},
		"a name in /etc/hosts":         {ips: "127.0.1.1", quiet: 2 * time.Second, want: "is a loopback address here"},
		"no address":                   {want: "until chat:1 resolves (no such host)"},
		"NAT or a late name":           {ips: silent, quiet: 2 * time.Second, want: "listens for 1m0s"},
		"NAT, when the time has ended": {ips: silent},
		"NAT, confirmed":               {ips: silent, quiet: 100 * time.Millisecond, confirmed: true},
	} {
		t.Run(name, func(t *testing.T) {
			s := newDiscoverer(t, "chat:1")
			network := fakeNetwork{ips: c.ips, to: map[string]net.Listener{own + ":1": s.Listener, other + ":1": startOtherNode(t)}}
			if strings.HasPrefix(c.ips, own) || strings.HasPrefix(c.ips, "127.") {
				network.to["chat:1"] = s.Listener
			}
			s.Network, s.Resolver = network, network
			s.Peer, s.Confirmed, s.QuietPeriod = "chat:1", c.confirmed, c.quiet
			if got := firstWaitReason(t, s); !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

func TestNodeDoesNotBootstrapAfterFindingAnotherNodeBehindLoadBalancer(t *testing.T) {
	s := newDiscoverer(t, "chat:1")
	other := startOtherNode(t)
	network := fakeNetwork{ips: "203.0.113.1", to: map[string]net.Listener{"chat:1": other, "203.0.113.1:1": s.Listener}}
	s.Network, s.Resolver = network, network
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	s.OnWait = func(string) {
		if network.to["chat:1"] != other {
			cancel()
		}
		network.to["chat:1"] = s.Listener
	}
	if _, err := s.Discover(ctx); err == nil {
		t.Error("it bootstraps a cluster")
	}
}

// A rebuilt machine has waited for its DNS record. Its old cluster can dial it only from now on.
func TestNodeListensAgainOnceItsAddressLeadsToIt(t *testing.T) {
	s := newDiscoverer(t, "chat:1")
	network := fakeNetwork{ips: "203.0.113.1"}
	s.Network, s.Resolver = network, network
	s.Peer, s.QuietPeriod = "chat:1", 2*time.Second
	checker := singlePeerBootstrapChecker{Discoverer: s}
	self := probeResult{node: s.Key.ID()}
	for _, step := range []struct {
		elapsed time.Duration
		probe   probeResult
		waits   bool
	}{
		{0, probeResult{}, true},
		{8 * time.Second, self, true},
		{30 * time.Second, probeResult{}, true}, // a lost probe does not prolong the wait
		{67 * time.Second, self, true},
		{68 * time.Second, self, false},
	} {
		if reason := checker.bootstrapBlocker(t.Context(), step.probe, step.elapsed); (reason != "") != step.waits {
			t.Errorf("after %v the reason to wait is %q", step.elapsed, reason)
		}
	}
}

// Two members have restarted with swapped IP addresses, and DNS has not been updated yet.
func TestMemberRetainsAddressThatIsStillInPeerList(t *testing.T) {
	s := newDiscoverer(t, "a:1", "b:1")
	s.Network = fakeNetwork{to: map[string]net.Listener{"a:1": s.Listener, "b:1": startOtherNode(t)}}
	for was, want := range map[string]string{"B:1": "b:1", "old:1": "a:1"} {
		if got := s.FindMemberAddr(t.Context(), was); got != want {
			t.Errorf("a member that was at %s is at %q, want %s", was, got, want)
		}
	}
}
