package peers

import (
	"context"
	"crypto/rand"
	"errors"
	"net"
	"strings"
	"sync/atomic"
	"testing"

	"moniker/transport"
)

// singleHostnameNetwork is a fake network in which only one name resolves. Dialing that name connects to addr.
type singleHostnameNetwork struct {
	transport.TCP
	name *atomic.Value
	addr string
}

func (n singleHostnameNetwork) Dial(ctx context.Context, addr string) (net.Conn, error) {
	if addr != n.name.Load() {
		return nil, errors.New("unknown")
	}
	return n.TCP.Dial(ctx, n.addr)
}

func TestDiscoveryRedetectsOwnAddressAfterDNSChange(t *testing.T) {
	l, err := transport.TCP{}.Listen("127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	key, err := transport.NewNodeKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	network := singleHostnameNetwork{name: new(atomic.Value), addr: l.Addr().String()}
	network.name.Store("a:1")
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var reasons []string
	Discoverer{Network: network, Listener: l, Key: key, Peers: []string{"a:1", "b:1"},
		FormatError: func(error) string { return "unknown" }, OnWait: func(reason string) {
			network.name.Store("b:1")
			reasons = append(reasons, reason)
			if len(reasons) == 2 {
				cancel()
			}
		}}.Discover(ctx)
	if !strings.HasPrefix(reasons[0], "waiting for b:1 ") || !strings.HasPrefix(reasons[1], "waiting for a:1 ") {
		t.Errorf("it says %q", reasons)
	}
}
