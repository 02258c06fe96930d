package sshfront

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/pires/go-proxyproto"
	"golang.org/x/crypto/ssh"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/setting"
	"moniker/sshfront/fake"
)

const (
	balancer  = "10.0.0.9"
	localV2   = "\r\n\r\n\x00\r\nQUIT\n\x20\x00\x00\x00"
	unknownV1 = "PROXY UNKNOWN\r\n"
)

// balanced is a server in virtual time that lists the network of balancer. Its admin prints the client's address.
type balanced struct {
	*testServer
	log *tape
}

func behindBalancer(t *testing.T, test func(t *testing.T, h balanced)) {
	synctest.Test(t, func(t *testing.T) {
		log := &tape{}
		test(t, balanced{startServer(t, newWorld(t).n1, func(c *Config) {
			c.ProxyFrom = []netip.Prefix{netip.MustParsePrefix("10.0.0.0/24")}
			c.Logger = hclog.New(&hclog.LoggerOptions{Output: log})
			c.Admin = func(_ context.Context, r AdminRequest) int {
				fmt.Fprint(r.Stdout, r.Address)
				return 0
			}
		}), log})
	})
}

// headerOf returns a header that names a client. One of version 2 has a further field.
func headerOf(version byte, client string) string {
	from := net.TCPAddrFromAddrPort(netip.AddrPortFrom(netip.MustParseAddr(client), 40000))
	h := proxyproto.HeaderProxyFromAddrs(version, from, from)
	if strings.Contains(client, ":") {
		h.TransportProtocol = proxyproto.TCPv6
	}
	_ = h.SetTLVs([]proxyproto.TLV{{Type: proxyproto.PP2_TYPE_NOOP, Value: make([]byte, 600)}})
	b, _ := h.Format()
	return string(b)
}

// sends connects from an address, and lets the server read each piece by itself.
func (h balanced) sends(from string, pieces ...string) net.Conn {
	nc, err := h.ln.(*fake.Listener).Dial(netip.MustParseAddr(from))
	h.must(err)
	h.t.Cleanup(func() { nc.Close() })
	for _, piece := range pieces {
		_, _ = io.WriteString(nc, piece)
		synctest.Wait()
	}
	return nc
}

func (h balanced) over(nc net.Conn, name string) (*ssh.Client, error) {
	sc, chans, reqs, err := ssh.NewClientConn(nc, h.addr, clientConfig(name, ssh.PublicKeys(key(name))))
	if err != nil {
		return nil, err
	}
	return ssh.NewClient(sc, chans, reqs), nil
}

func (h balanced) logsInFrom(client, name string) *ssh.Client {
	h.t.Helper()
	c, err := h.over(h.sends(balancer, headerOf(2, client)), name)
	h.must(err)
	return c
}

func TestHeaderNamesTheClient(t *testing.T) {
	behindBalancer(t, func(t *testing.T, h balanced) {
		h.w.ok(h.w.n1.inc, fsm.AddOperator{Identity: idOf("alice")})
		for _, c := range []struct {
			from, want string
			pieces     []string
		}{
			{balancer, "192.0.2.1", []string{headerOf(1, "192.0.2.1")}},
			{balancer, "192.0.2.2", []string{headerOf(2, "192.0.2.2")}},
			{balancer, "2001:db8::1", []string{headerOf(1, "2001:db8::1")}},
			{balancer, "2001:db8::2", []string{headerOf(2, "2001:db8::2")}},
			{balancer, "192.0.2.3", []string{headerOf(1, "::ffff:192.0.2.3")}},
			{"::ffff:" + balancer, "192.0.2.4", []string{headerOf(2, "::ffff:192.0.2.4")}},
			{balancer, "192.0.2.5", strings.Split(headerOf(1, "192.0.2.5"), "")},
			{balancer, "192.0.2.6", strings.Split(headerOf(2, "192.0.2.6"), "")},
			{balancer, "192.0.2.9", []string{"PROXY TCP6 192.0.2.9 2001:db8::2 1 2\r\n"}}, // as nginx writes it
			{balancer, balancer, []string{localV2}},
			{balancer, balancer, []string{unknownV1}},
			{balancer, "192.0.2.7", []string{headerOf(1, "192.0.2.7") + "a line before the version\r\n"}},
			{"192.0.2.8", "192.0.2.8", nil},
		} {
			client, err := h.over(h.sends(c.from, c.pieces...), "alice")
			if err != nil {
				t.Fatalf("%s: %v", c.want, err)
			}
			p := h.session(client)
			if h.must(p.session.Run("admin")); p.out.String() != c.want {
				t.Errorf("the client is %q, want %s", p.out.String(), c.want)
			}
		}
	})
}

func TestBansAndLimitsMeanTheClientAndNotItsBalancer(t *testing.T) {
	behindBalancer(t, func(t *testing.T, h balanced) {
		h.w.set(setting.LimitAddress, 1)
		alice := h.open(h.logsInFrom("192.0.2.1", "alice"), true, 80, 24)
		mallory := h.open(h.logsInFrom("192.0.2.2", "mallory"), true, 80, 24)
		mallory.sees("#lobby mallory> ")
		if _, err := h.over(h.sends(balancer, headerOf(1, "192.0.2.2")), "bob"); err == nil || !strings.Contains(err.Error(), "Too many connections from your address") {
			t.Errorf("a second connection of an address: %v", err)
		}
		if !strings.Contains(h.log.String(), "from=192.0.2.2:40000") {
			t.Errorf("the log lacks the client:\n%s", h.log)
		}
		h.w.ok(h.w.n1.inc, fsm.Ban{What: ban.Out, Subject: "192.0.2.2/32"})
		mallory.sees("banned")
		mallory.ends()
		alice.types("still here\r")
		alice.sees("alice  still here")
	})
}

func TestMisplacedAndMissingHeadersAreRefusedAndLogged(t *testing.T) {
	const stray, missing = "is not listed in --proxy-from", "it sent no PROXY header"
	for _, c := range []struct{ from, sent, logged, address string }{
		{"192.0.2.1", headerOf(1, "192.0.2.9"), stray, "192.0.2.1"},
		{"192.0.2.1", headerOf(2, "192.0.2.9"), stray, "192.0.2.1"},
		{balancer, headerOf(2, "192.0.2.1") + headerOf(1, "192.0.2.9"), stray, "192.0.2.1"},
		{balancer, "SSH-2.0-x\r\n", missing, balancer},
		{balancer, "", missing, balancer}, // a client that lets the server speak first
		{balancer, "PROXY TCP4 192.0.2.1 nowhere 1 2\r\n", "malformed", balancer},
		{balancer, "PROXY TCP4 192.0", "malformed", balancer},
		{balancer, localV2[:14] + "\xff\xff", "malformed", balancer},
	} {
		behindBalancer(t, func(t *testing.T, h balanced) {
			for _, nc := range []net.Conn{h.sends(c.from, c.sent), h.sends(c.from, c.sent)} {
				answer, _ := io.ReadAll(nc)
				if got := string(answer); strings.Count(got, version) != 1 || !strings.Contains(got, "(serve --proxy-from)") {
					t.Errorf("%q got %q", c.sent, got)
				}
			}
			log := h.log.String()
			if strings.Count(log, "\n") != 2 || !strings.Contains(log, c.logged) || !strings.Contains(log, "from="+c.address) || !strings.Contains(log, "hint=") {
				t.Errorf("%q was logged as\n%s", c.sent, log)
			}
			if strings.Contains(log, "turn on the PROXY protocol") != (c.logged == missing) {
				t.Errorf("%q got the wrong hint:\n%s", c.sent, log)
			}
			if n := h.srv.Counts(); n.RefusedConnections != 2 || n.Connections != 0 {
				t.Errorf("%q: %+v", c.sent, n)
			}
		})
	}
}

func TestHealthChecksAreNeitherLoggedNorFailures(t *testing.T) {
	behindBalancer(t, func(t *testing.T, h balanced) {
		h.sends("192.0.2.1").Close()
		h.sends(balancer).Close()
		for _, header := range []string{localV2, unknownV1, headerOf(1, balancer)} {
			nc := h.sends(balancer, header)
			banner := make([]byte, len(version))
			if _, err := io.ReadFull(nc, banner); err != nil || string(banner) != version {
				t.Errorf("%q got %q, %v", header, banner, err)
			}
			nc.Close()
		}
		synctest.Wait()
		if n := h.srv.Counts(); n.HandshakesFailed+n.RefusedConnections+n.Connections != 0 || h.log.String() != "" {
			t.Errorf("%+v\n%s", n, h.log)
		}
	})
}

func TestConnectionsWithoutHeaderCountAsUnproven(t *testing.T) {
	behindBalancer(t, func(t *testing.T, h balanced) {
		const room = 256
		h.w.set(setting.LimitKnocks, 1) // for an address, but not for a balancer
		h.w.set(setting.LimitHandshakes, 2)
		for range room + 5 {
			h.sends(balancer)
		}
		synctest.Wait()
		if n := h.srv.Counts(); n.Unproven != room || n.RefusedConnections != 5 {
			t.Errorf("%+v", n)
		}
		time.Sleep(headerTime / 2) // in the bubble's time
		h.logsInFrom("192.0.2.1", "alice")
		if n := h.srv.Counts(); n.HandshakesGaveWay != 1 {
			t.Errorf("%+v", n)
		}
		began := time.Now()
		if h.must(h.stop()); time.Since(began) > 0 {
			t.Errorf("the server waited %s for headers", time.Since(began))
		}
	})
}

func TestFailedHandshakesAreLoggedWithTheClientsAddress(t *testing.T) {
	behindBalancer(t, func(t *testing.T, h balanced) {
		lists := ssh.Marshal(struct {
			Cookie [16]byte `sshtype:"20"`
			Lists  [10 * 4]byte
			Rest   [5]byte
		}{})
		offer := binary.BigEndian.AppendUint32([]byte("SSH-2.0-scanner\r\n"), uint32(1+len(lists)+5))
		offer = append(append(append(offer, 5), lists...), make([]byte, 5)...)
		for _, client := range append(slices.Repeat([]string{"192.0.2.1"}, 20), "192.0.2.2") {
			nc := h.sends(balancer, headerOf(1, client), string(offer))
			io.Copy(io.Discard, nc)
			nc.Close()
			synctest.Wait()
		}
		log := h.log.String()
		for want, lines := range map[string]int{"192.0.2.1": 5, "192.0.2.2": 1} {
			if strings.Count(log, "[INFO]  handshake failed: from="+want+":") != lines {
				t.Errorf("want %d lines of %s in\n%s", lines, want, log)
			}
		}
		for line := range strings.Lines(log) {
			if len(line) > 280 || !strings.Contains(line, "no common algorithm") {
				t.Errorf("logged %s", line)
			}
		}
	})
}

// The manual's rule for fail2ban bans for "handshake failed".
func TestClientThatHangsUpBeforeItAuthenticatesHasNotFailed(t *testing.T) {
	behindBalancer(t, func(t *testing.T, h balanced) {
		impatient := h.sends(balancer, headerOf(1, "192.0.2.1"), chatVersion+"\r\n")
		synctest.Wait()
		impatient.Close()
		wary := clientConfig("alice", ssh.PublicKeys(key("alice")))
		wary.HostKeyCallback = ssh.FixedHostKey(key("retired host").PublicKey())
		for client, config := range map[string]*ssh.ClientConfig{"192.0.2.2": wary, "192.0.2.3": clientConfig("keyless", ssh.Password("x"))} {
			if _, _, _, err := ssh.NewClientConn(h.sends(balancer, headerOf(1, client)), "", config); err == nil {
				t.Fatalf("%s has logged in", client)
			}
		}
		synctest.Wait()
		for _, want := range []string{"hung up in the handshake: from=192.0.2.1:", "hung up in the handshake: from=192.0.2.2:", "handshake failed: from=192.0.2.3:"} {
			if log := h.log.String(); !strings.Contains(log, want) {
				t.Errorf("no %q in\n%s", want, log)
			}
		}
	})
}

// The manual's rule for fail2ban bans for "handshake given up", and would hit the balancer too.
func TestConnectionThatGivesWayIsRefusedAndHasNotGivenUp(t *testing.T) {
	for _, header := range []string{"", headerOf(1, "192.0.2.1")} {
		behindBalancer(t, func(t *testing.T, h balanced) {
			h.w.set(setting.LimitHandshakes, 1)
			first := h.sends(balancer, header)
			time.Sleep(headerTime / 2) // in the bubble's time
			for range 128 {
				h.sends(balancer, header)
			}
			if answer, _ := io.ReadAll(first); strings.Count(string(answer), version) != 1 || !strings.Contains(string(answer), "Try again") {
				t.Errorf("%q got %q", header, answer)
			}
			synctest.Wait()
			if log := h.log.String(); !strings.Contains(log, "connection refused: from=") || strings.Contains(log, "given up") {
				t.Errorf("%q was logged as\n%s", header, log)
			}
		})
	}
}

func TestRefusalForLackOfFilesIsLoggedWithAHint(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := &tape{}
		h := balanced{startServer(t, newWorld(t).n1, func(c *Config) {
			c.OpenFiles, c.Logger = 64, hclog.New(&hclog.LoggerOptions{Output: log})
		}), log}
		h.sends("192.0.2.1", "")
		h.sends("192.0.2.2", "")
		if !strings.Contains(log.String(), "limit of open files") {
			t.Errorf("logged\n%s", log)
		}
	})
}

func TestLargePacketOfAStrangerCountsAgainstTheNodesMemory(t *testing.T) {
	behindBalancer(t, func(t *testing.T, h balanced) {
		h.sends("192.0.2.1", "SSH-2.0-x\r\n\x00\x00\x08\x00\x04", "\x14")
		if n := h.srv.memory.Used(); n != 0 {
			t.Errorf("an ordinary packet counts with %d bytes", n)
		}
		h.sends("192.0.2.2", "SSH-2.0-x\r\n\x00\x00\xb0\x00\x04", "\x14")
		if h.srv.memory.Used() == 0 {
			t.Error("a packet of 44 KiB does not count")
		}
	})
}
