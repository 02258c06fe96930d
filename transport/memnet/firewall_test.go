package memnet

import (
	"context"
	"errors"
	"net"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

func TestFirewallStopsOnlyIncomingConnections(t *testing.T) {
	for policy, want := range map[Firewall]error{Reject: syscall.ECONNREFUSED, Drop: context.DeadlineExceeded} {
		synctest.Test(t, func(t *testing.T) {
			n := New()
			dial := func(from, to string, want error) net.Conn {
				t.Helper()
				ctx, cancel := context.WithTimeout(t.Context(), time.Second)
				defer cancel()
				conn, err := n.Host(from).Dial(ctx, to+":1")
				if !errors.Is(err, want) {
					t.Fatalf("%s dials %s: got %v, want %v", from, to, err, want)
				}
				return conn
			}
			for _, host := range []string{"a", "b"} {
				if _, err := n.Host(host).Listen(":1"); err != nil {
					t.Fatal(err)
				}
			}
			incoming := dial("b", "a", nil)
			outgoing := dial("a", "b", nil)

			n.SetFirewall("a", policy)
			if _, err := incoming.Write([]byte("x")); !errors.Is(err, syscall.ECONNRESET) {
				t.Errorf("the incoming connection: %v", err)
			}
			if _, err := outgoing.Write([]byte("x")); err != nil {
				t.Errorf("the outgoing connection: %v", err)
			}
			dial("b", "a", want)
			dial("a", "b", nil)

			n.HealAll()
			dial("b", "a", nil)
		})
	}
}
