package cluster

import (
	"context"
	"errors"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/member"
	"moniker/transport"
)

// Packets to the addresses at which the node is not get lost, so a dial there never ends by itself.
func TestDialFindsANodeAtEachOfItsAddresses(t *testing.T) {
	for _, at := range []string{"found", "state", "raft", "elsewhere"} {
		synctest.Test(t, func(t *testing.T) {
			b := &addressBook{
				found:  map[id.Node]string{},
				member: func(id.Node) (member.Member, bool) { return member.Member{Peer: "state", Role: member.Voter}, true },
				servers: func() []raft.Server {
					return []raft.Server{{ID: "n", Address: "raft"}, {ID: "other", Address: "elsewhere"}}
				},
				connect: func(ctx context.Context, _, addr, want string) (*transport.Conn, error) {
					if addr != at || want != "n" {
						<-ctx.Done()
						return nil, errors.New(addr)
					}
					near, _ := net.Pipe()
					return &transport.Conn{Conn: near}, nil
				},
			}
			if !b.answeredAt("n", "found") || b.answeredAt("n", "found") {
				t.Error("a move is not reported once")
			}
			ctx, cancel := context.WithTimeout(t.Context(), askTimeout)
			defer cancel()
			began := time.Now()
			_, err := b.dial(ctx, peerProto, "n")
			switch {
			case at == "elsewhere":
				if err == nil || err.Error() != "found" {
					t.Errorf("a node that is at none of its addresses: %v", err)
				}
			case err != nil || b.likeliest("n") != at || time.Since(began) == askTimeout:
				t.Errorf("a node at %q is expected at %q after %v: %v", at, b.likeliest("n"), time.Since(began), err)
			}
		})
	}
}

// The test would hang if one of these waited for the lock.
func TestRaftsMessagesAndConnectionsNeedNoLockOfTheState(t *testing.T) {
	n := newTestNode(t)
	n.addresses = &addressBook{member: n.member, servers: n.servers}
	n.serve(t, 1)
	n.apply(t, 1, fsm.MakeToken{ID: "token", Role: member.Voter, TTL: id.Day}, fsm.AddMember{Token: "token", Node: "other", Name: "other", Peer: "other:1"})
	n.machine.mu.Lock()
	defer n.machine.mu.Unlock()
	if addr, _ := (provider{n.address}).ServerAddr("other"); addr != "other@other:1" {
		t.Errorf("raft dials %q", addr)
	}
	if r := (roster{n.Node}); !r.Knows("other") || r.AbsentAt("other") != 0 || n.isStranger("other") || n.isRemoved("other") {
		t.Error("the port refuses a member")
	}
}
