package sshfront_test

import (
	"io"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm/setting"
	"moniker/sshfront"
	"moniker/test/support/fronttest"
)

func TestUnexpectedOrMissingProxyHeaderIsRefusedAndLogged(t *testing.T) {
	const stray, missing = "is not listed in --proxy-from", "it sent no PROXY header"
	for _, c := range []struct{ from, sent, logged, address string }{
		{"192.0.2.1", fronttest.ProxyHeader(1, "192.0.2.9"), stray, "192.0.2.1"},
		{"192.0.2.1", fronttest.ProxyHeader(2, "192.0.2.9"), stray, "192.0.2.1"},
		{fronttest.Balancer, fronttest.ProxyHeader(2, "192.0.2.1") + fronttest.ProxyHeader(1, "192.0.2.9"), stray, "192.0.2.1"},
		{fronttest.Balancer, "SSH-2.0-x\r\n", missing, fronttest.Balancer},
		{fronttest.Balancer, "", missing, fronttest.Balancer}, // a client that waits for the server to send its version first
		{fronttest.Balancer, "PROXY TCP4 192.0.2.1 nowhere 1 2\r\n", "malformed", fronttest.Balancer},
		{fronttest.Balancer, "PROXY TCP4 192.0", "malformed", fronttest.Balancer},
		{fronttest.Balancer, fronttest.LocalV2[:14] + "\xff\xff", "malformed", fronttest.Balancer},
	} {
		fronttest.WithProxiedServer(t, func(t *testing.T, h fronttest.ProxiedServer) {
			for _, nc := range []net.Conn{h.DialAndSend(c.from, c.sent), h.DialAndSend(c.from, c.sent)} {
				answer, _ := io.ReadAll(nc)
				if got := string(answer); strings.Count(got, sshfront.Version) != 1 || !strings.Contains(got, "(serve --proxy-from)") {
					t.Errorf("%q got %q", c.sent, got)
				}
			}
			log := h.Log.String()
			if strings.Count(log, "\n") != 2 || !strings.Contains(log, c.logged) || !strings.Contains(log, "from="+c.address) || !strings.Contains(log, "hint=") {
				t.Errorf("%q was logged as\n%s", c.sent, log)
			}
			if strings.Contains(log, "turn on the PROXY protocol") != (c.logged == missing) {
				t.Errorf("%q got the wrong hint:\n%s", c.sent, log)
			}
			if n := h.Srv.Counts(); n.RefusedConnections != 2 || n.Connections != 0 {
				t.Errorf("%q: %+v", c.sent, n)
			}
		})
	}
}

func TestHealthChecksAreNotLoggedOrCountedAsFailures(t *testing.T) {
	fronttest.WithProxiedServer(t, func(t *testing.T, h fronttest.ProxiedServer) {
		h.DialAndSend("192.0.2.1").Close()
		h.DialAndSend(fronttest.Balancer).Close()
		for _, header := range []string{fronttest.LocalV2, fronttest.UnknownV1, fronttest.ProxyHeader(1, fronttest.Balancer)} {
			nc := h.DialAndSend(fronttest.Balancer, header)
			banner := make([]byte, len(sshfront.Version))
			if _, err := io.ReadFull(nc, banner); err != nil || string(banner) != sshfront.Version {
				t.Errorf("%q got %q, %v", header, banner, err)
			}
			nc.Close()
		}
		synctest.Wait()
		if n := h.Srv.Counts(); n.HandshakesFailed+n.RefusedConnections+n.Connections != 0 || h.Log.String() != "" {
			t.Errorf("%+v\n%s", n, h.Log)
		}
	})
}

func TestConnectionsAwaitingProxyHeaderCountAsUnauthenticated(t *testing.T) {
	fronttest.WithProxiedServer(t, func(t *testing.T, h fronttest.ProxiedServer) {
		const room = 256
		h.Cluster.Set(setting.LimitKnocks, 1) // the per-address limit does not apply to a load balancer
		h.Cluster.Set(setting.LimitHandshakes, 2)
		for range room + 5 {
			h.DialAndSend(fronttest.Balancer)
		}
		synctest.Wait()
		if n := h.Srv.Counts(); n.Unproven != room || n.RefusedConnections != 5 {
			t.Errorf("the counts are %+v, want %d unproven and 5 refused connections", n, room)
		}
		time.Sleep(sshfront.ProxyHeaderTimeout / 2) // virtual time
		h.DialViaBalancer("192.0.2.1", "alice")
		if n := h.Srv.Counts(); n.HandshakesEvicted != 1 {
			t.Errorf("the counts are %+v, want one evicted handshake", n)
		}
		began := time.Now()
		h.Must(h.Stop())
		if time.Since(began) > 0 {
			t.Errorf("the server waited %s for headers", time.Since(began))
		}
	})
}

// An eviction must not be logged as "handshake given up". An operator's fail2ban rule may match that message, and
// would ban the load balancer too.
func TestEvictedHandshakeIsLoggedAsRefused(t *testing.T) {
	for _, header := range []string{"", fronttest.ProxyHeader(1, "192.0.2.1")} {
		fronttest.WithProxiedServer(t, func(t *testing.T, h fronttest.ProxiedServer) {
			h.Cluster.Set(setting.LimitHandshakes, 1)
			first := h.DialAndSend(fronttest.Balancer, header)
			time.Sleep(sshfront.ProxyHeaderTimeout / 2) // virtual time
			for range 128 {
				h.DialAndSend(fronttest.Balancer, header)
			}
			if answer, _ := io.ReadAll(first); strings.Count(string(answer), sshfront.Version) != 1 || !strings.Contains(string(answer), "Try again") {
				t.Errorf("%q got %q", header, answer)
			}
			synctest.Wait()
			if log := h.Log.String(); !strings.Contains(log, "connection refused: from=") || strings.Contains(log, "given up") {
				t.Errorf("%q was logged as\n%s", header, log)
			}
		})
	}
}

func TestLargeUnauthenticatedPacketCountsAgainstMemoryBudget(t *testing.T) {
	fronttest.WithProxiedServer(t, func(t *testing.T, h fronttest.ProxiedServer) {
		h.DialAndSend("192.0.2.1", "SSH-2.0-x\r\n\x00\x00\x08\x00\x04", "\x14")
		if n := h.Srv.MemoryUsed(); n != 0 {
			t.Errorf("an ordinary packet counts with %d bytes", n)
		}
		h.DialAndSend("192.0.2.2", "SSH-2.0-x\r\n\x00\x00\xb0\x00\x04", "\x14")
		if h.Srv.MemoryUsed() == 0 {
			t.Error("a packet of 44 KiB does not count")
		}
	})
}
