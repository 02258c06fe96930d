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
	"moniker/sshfront/internal/fronttest"
)

func TestMisplacedAndMissingHeadersAreRefusedAndLogged(t *testing.T) {
	const stray, missing = "is not listed in --proxy-from", "it sent no PROXY header"
	for _, c := range []struct{ from, sent, logged, address string }{
		{"192.0.2.1", fronttest.HeaderOf(1, "192.0.2.9"), stray, "192.0.2.1"},
		{"192.0.2.1", fronttest.HeaderOf(2, "192.0.2.9"), stray, "192.0.2.1"},
		{fronttest.Balancer, fronttest.HeaderOf(2, "192.0.2.1") + fronttest.HeaderOf(1, "192.0.2.9"), stray, "192.0.2.1"},
		{fronttest.Balancer, "SSH-2.0-x\r\n", missing, fronttest.Balancer},
		{fronttest.Balancer, "", missing, fronttest.Balancer}, // a client that lets the server speak first
		{fronttest.Balancer, "PROXY TCP4 192.0.2.1 nowhere 1 2\r\n", "malformed", fronttest.Balancer},
		{fronttest.Balancer, "PROXY TCP4 192.0", "malformed", fronttest.Balancer},
		{fronttest.Balancer, fronttest.LocalV2[:14] + "\xff\xff", "malformed", fronttest.Balancer},
	} {
		fronttest.BehindBalancer(t, func(t *testing.T, h fronttest.Balanced) {
			for _, nc := range []net.Conn{h.Sends(c.from, c.sent), h.Sends(c.from, c.sent)} {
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

func TestHealthChecksAreNeitherLoggedNorFailures(t *testing.T) {
	fronttest.BehindBalancer(t, func(t *testing.T, h fronttest.Balanced) {
		h.Sends("192.0.2.1").Close()
		h.Sends(fronttest.Balancer).Close()
		for _, header := range []string{fronttest.LocalV2, fronttest.UnknownV1, fronttest.HeaderOf(1, fronttest.Balancer)} {
			nc := h.Sends(fronttest.Balancer, header)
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

func TestConnectionsWithoutHeaderCountAsUnproven(t *testing.T) {
	fronttest.BehindBalancer(t, func(t *testing.T, h fronttest.Balanced) {
		const room = 256
		h.World.Set(setting.LimitKnocks, 1) // for an address, but not for a balancer
		h.World.Set(setting.LimitHandshakes, 2)
		for range room + 5 {
			h.Sends(fronttest.Balancer)
		}
		synctest.Wait()
		if n := h.Srv.Counts(); n.Unproven != room || n.RefusedConnections != 5 {
			t.Errorf("%+v", n)
		}
		time.Sleep(sshfront.HeaderTime / 2) // in the bubble's time
		h.LogsInFrom("192.0.2.1", "alice")
		if n := h.Srv.Counts(); n.HandshakesGaveWay != 1 {
			t.Errorf("%+v", n)
		}
		began := time.Now()
		h.Must(h.Stop())
		if time.Since(began) > 0 {
			t.Errorf("the server waited %s for headers", time.Since(began))
		}
	})
}

// The manual's rule for fail2ban bans for "handshake given up", and would hit the balancer too.
func TestConnectionThatGivesWayIsRefusedAndHasNotGivenUp(t *testing.T) {
	for _, header := range []string{"", fronttest.HeaderOf(1, "192.0.2.1")} {
		fronttest.BehindBalancer(t, func(t *testing.T, h fronttest.Balanced) {
			h.World.Set(setting.LimitHandshakes, 1)
			first := h.Sends(fronttest.Balancer, header)
			time.Sleep(sshfront.HeaderTime / 2) // in the bubble's time
			for range 128 {
				h.Sends(fronttest.Balancer, header)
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

func TestLargePacketOfAStrangerCountsAgainstTheNodesMemory(t *testing.T) {
	fronttest.BehindBalancer(t, func(t *testing.T, h fronttest.Balanced) {
		h.Sends("192.0.2.1", "SSH-2.0-x\r\n\x00\x00\x08\x00\x04", "\x14")
		if n := h.Srv.MemoryUsed(); n != 0 {
			t.Errorf("an ordinary packet counts with %d bytes", n)
		}
		h.Sends("192.0.2.2", "SSH-2.0-x\r\n\x00\x00\xb0\x00\x04", "\x14")
		if h.Srv.MemoryUsed() == 0 {
			t.Error("a packet of 44 KiB does not count")
		}
	})
}
