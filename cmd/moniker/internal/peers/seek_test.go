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

// misnamed is a network in which only one name resolves, to addr.
type misnamed struct {
	transport.TCP
	name *atomic.Value
	addr string
}

func (m misnamed) Dial(ctx context.Context, addr string) (net.Conn, error) {
	if addr != m.name.Load() {
		return nil, errors.New("unknown")
	}
	return m.TCP.Dial(ctx, m.addr)
}

func TestEmptyNodeFollowsACorrectedName(t *testing.T) {
	l, err := transport.TCP{}.Listen("127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	key, err := transport.NewNodeKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	network := misnamed{name: new(atomic.Value), addr: l.Addr().String()}
	network.name.Store("a:1")
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var reasons []string
	Seeker{Network: network, Listener: l, Key: key, Peers: []string{"a:1", "b:1"}, Reason: func(error) string { return "unknown" }, Waits: func(why string) {
		network.name.Store("b:1")
		reasons = append(reasons, why)
		if len(reasons) == 2 {
			cancel()
		}
	}}.Seek(ctx)
	if !strings.HasPrefix(reasons[0], "waiting for b:1 ") || !strings.HasPrefix(reasons[1], "waiting for a:1 ") {
		t.Errorf("it says %q", reasons)
	}
}
