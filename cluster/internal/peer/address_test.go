package peer

import (
	"context"
	"errors"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"moniker/cluster/internal/base"
	"moniker/cluster/store"
	"moniker/fsm/id"
	"moniker/fsm/member"
	"moniker/fsm/wire"
	"moniker/transport"
)

// Packets to the wrong addresses are dropped, so dials to those addresses hang until they are canceled.
func TestDialFindsANodeAtEachOfItsAddresses(t *testing.T) {
	for _, at := range []string{"found", "state", "raft", "elsewhere"} {
		synctest.Test(t, func(t *testing.T) {
			b := &addressBook{
				verified: map[id.Node]string{},
				ips:      map[id.Node]string{},
				member:   func(id.Node) (member.Member, bool) { return member.Member{Peer: "state", Role: member.Voter}, true },
				servers: func() []raft.Server {
					return []raft.Server{{ID: "n", Address: "raft"}, {ID: "other", Address: "elsewhere"}}
				},
				connect: func(ctx context.Context, _, addr string, want id.Node) (*transport.Conn, error) {
					if addr != at || want != "n" {
						<-ctx.Done()
						return nil, errors.New(addr)
					}
					near, _ := net.Pipe()
					return &transport.Conn{Conn: near}, nil
				},
			}
			if !b.recordAddress("n", "found") || b.recordAddress("n", "found") {
				t.Error("a move is not reported once")
			}
			ctx, cancel := context.WithTimeout(t.Context(), base.RPCTimeout)
			defer cancel()
			began := time.Now()
			_, err := b.dial(ctx, Proto, "n")
			switch {
			case at == "elsewhere":
				if err == nil || err.Error() != "found" {
					t.Errorf("a node that is at none of its addresses: %v", err)
				}
			case err != nil || b.bestAddress("n") != at || time.Since(began) == base.RPCTimeout:
				t.Errorf("a node at %q is expected at %q after %v: %v", at, b.bestAddress("n"), time.Since(began), err)
			}
		})
	}
}

// A node that restarts with a new IP address can be found only by host name, so its old IP address must not block
// retries for long.
func TestDialToDeadCachedIPTimesOutQuickly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		unknown := errors.New("no such host")
		b := &addressBook{
			ips:     map[id.Node]string{"n": "ip"},
			member:  func(id.Node) (member.Member, bool) { return member.Member{Peer: "name", Role: member.Voter}, true },
			servers: func() []raft.Server { return nil },
			connect: func(ctx context.Context, _, addr string, _ id.Node) (*transport.Conn, error) {
				if addr == "name" {
					return nil, unknown
				}
				<-ctx.Done()
				return nil, ctx.Err()
			},
		}
		began := time.Now()
		if _, err := b.dial(t.Context(), Proto, "n"); err != unknown || time.Since(began) != ipTimeout {
			t.Errorf("after %v: %v", time.Since(began), err)
		}
	})
}

func TestDamagedValuesAreRefusedWithAdvice(t *testing.T) {
	stable := raft.NewInmemStore()
	if err := stable.Set([]byte(addressesKey), []byte("\x7fcut")); err != nil {
		t.Fatal(err)
	}
	err := ReadPerNodeValues(stable, addressesKey, func(id.Node, *wire.Decoder) {})
	if e, ok := errors.AsType[*store.Error](err); !ok || !strings.HasPrefix(e.What, "raft.db is damaged") || e.Do != store.JoinAnew {
		t.Errorf("the refusal is %#v", err)
	}
}
