package sshfront_test

import (
	"encoding/binary"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/crypto/ssh"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/setting"
	"moniker/sshfront"
	"moniker/test/support/fake"
	"moniker/test/support/fakecluster"
	"moniker/test/support/fronttest"
	"moniker/test/support/testkey"
)

func TestHeaderSetsClientAddress(t *testing.T) {
	fronttest.WithProxiedServer(t, func(t *testing.T, h fronttest.ProxiedServer) {
		h.Cluster.MustApply(h.Cluster.N1.Inc, fsm.AddOperator{Identity: testkey.ID("alice")})
		for _, c := range []struct {
			from, want string
			pieces     []string
		}{
			{fronttest.Balancer, "192.0.2.1", []string{fronttest.ProxyHeader(1, "192.0.2.1")}},
			{fronttest.Balancer, "192.0.2.2", []string{fronttest.ProxyHeader(2, "192.0.2.2")}},
			{fronttest.Balancer, "2001:db8::1", []string{fronttest.ProxyHeader(1, "2001:db8::1")}},
			{fronttest.Balancer, "2001:db8::2", []string{fronttest.ProxyHeader(2, "2001:db8::2")}},
			{fronttest.Balancer, "192.0.2.3", []string{fronttest.ProxyHeader(1, "::ffff:192.0.2.3")}},
			{"::ffff:" + fronttest.Balancer, "192.0.2.4", []string{fronttest.ProxyHeader(2, "::ffff:192.0.2.4")}},
			{fronttest.Balancer, "192.0.2.5", strings.Split(fronttest.ProxyHeader(1, "192.0.2.5"), "")},
			{fronttest.Balancer, "192.0.2.6", strings.Split(fronttest.ProxyHeader(2, "192.0.2.6"), "")},
			{fronttest.Balancer, "192.0.2.9", []string{"PROXY TCP6 192.0.2.9 2001:db8::2 1 2\r\n"}}, // nginx sends headers with mixed address families
			{fronttest.Balancer, fronttest.Balancer, []string{fronttest.LocalV2}},
			{fronttest.Balancer, fronttest.Balancer, []string{fronttest.UnknownV1}},
			{fronttest.Balancer, "192.0.2.7", []string{fronttest.ProxyHeader(1, "192.0.2.7") + "a line before the version\r\n"}},
			{"192.0.2.8", "192.0.2.8", nil},
		} {
			client, err := h.Handshake(h.DialAndSend(c.from, c.pieces...), "alice")
			if err != nil {
				t.Fatalf("%s: %v", c.want, err)
			}
			p := h.NewSession(client)
			h.Must(p.Session.Run("admin"))
			if p.Out.String() != c.want {
				t.Errorf("the client is %q, want %s", p.Out.String(), c.want)
			}
		}
	})
}

func TestBansAndLimitsApplyToClientAddressNotBalancer(t *testing.T) {
	fronttest.WithProxiedServer(t, func(t *testing.T, h fronttest.ProxiedServer) {
		h.Cluster.Set(setting.LimitAddress, 1)
		alice := h.OpenShell(h.DialViaBalancer("192.0.2.1", "alice"), true, 80, 24)
		mallory := h.OpenShell(h.DialViaBalancer("192.0.2.2", "mallory"), true, 80, 24)
		mallory.WaitForText("#lobby mallory> ")
		if _, err := h.Handshake(h.DialAndSend(fronttest.Balancer, fronttest.ProxyHeader(1, "192.0.2.2")), "bob"); err == nil ||
			!strings.Contains(err.Error(), "Too many connections from your address") {
			t.Errorf("a second connection of an address: %v", err)
		}
		if !strings.Contains(h.Log.String(), "from=192.0.2.2:40000") {
			t.Errorf("the log lacks the client:\n%s", h.Log)
		}
		h.Cluster.MustApply(h.Cluster.N1.Inc, fsm.Ban{What: ban.Out, Subject: "192.0.2.2/32"})
		mallory.WaitForText("banned")
		mallory.WaitExit()
		alice.Type("still here\r")
		alice.WaitForText("alice  still here")
	})
}

func TestFailedHandshakesAreLoggedWithClientAddress(t *testing.T) {
	fronttest.WithProxiedServer(t, func(t *testing.T, h fronttest.ProxiedServer) {
		lists := ssh.Marshal(struct {
			Cookie [16]byte `sshtype:"20"`
			Lists  [10 * 4]byte
			Rest   [5]byte
		}{})
		offer := binary.BigEndian.AppendUint32([]byte("SSH-2.0-scanner\r\n"), uint32(1+len(lists)+5))
		offer = append(append(append(offer, 5), lists...), make([]byte, 5)...)
		for _, client := range append(slices.Repeat([]string{"192.0.2.1"}, 20), "192.0.2.2") {
			nc := h.DialAndSend(fronttest.Balancer, fronttest.ProxyHeader(1, client), string(offer))
			io.Copy(io.Discard, nc)
			nc.Close()
			synctest.Wait()
		}
		log := h.Log.String()
		for want, lines := range map[string]int{"192.0.2.1": 5, "192.0.2.2": 1} {
			if strings.Count(log, "[INFO]  handshake mismatch: from="+want+":") != lines {
				t.Errorf("want %d lines of %s in\n%s", lines, want, log)
			}
		}
		for line := range strings.Lines(log) {
			if len(line) > 280 || !strings.Contains(line, "no common algorithm for") {
				t.Errorf("logged %s", line)
			}
		}
	})
}

// A hang-up must not be logged as "handshake failed", because an operator's fail2ban rule may ban on that message.
func TestHangUpBeforeAuthenticationIsNotLoggedAsFailure(t *testing.T) {
	fronttest.WithProxiedServer(t, func(t *testing.T, h fronttest.ProxiedServer) {
		impatient := h.DialAndSend(fronttest.Balancer, fronttest.ProxyHeader(1, "192.0.2.1"), fronttest.ChatVersion+"\r\n")
		synctest.Wait()
		impatient.Close()
		wary := testkey.Login("alice", "alice")
		wary.HostKeyCallback = ssh.FixedHostKey(testkey.Signer("retired host").PublicKey())
		for client, config := range map[string]*ssh.ClientConfig{"192.0.2.2": wary, "192.0.2.3": testkey.ClientConfig("keyless", ssh.Password("x"))} {
			if _, _, _, err := ssh.NewClientConn(h.DialAndSend(fronttest.Balancer, fronttest.ProxyHeader(1, client)), "", config); err == nil {
				t.Fatalf("%s has logged in", client)
			}
		}
		synctest.Wait()
		for _, want := range []string{"hung up in the handshake: from=192.0.2.1:", "hung up in the handshake: from=192.0.2.2:", "handshake failed: from=192.0.2.3:"} {
			if log := h.Log.String(); !strings.Contains(log, want) {
				t.Errorf("no %q in\n%s", want, log)
			}
		}
	})
}

func TestServerLogsHintWhenOpenFileLimitCausesRefusal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := &fake.Tape{}
		h := fronttest.ProxiedServer{Server: fronttest.StartServer(t, fakecluster.New(t).N1, func(c *sshfront.Config) {
			c.OpenFiles, c.Logger = 64, hclog.New(&hclog.LoggerOptions{Output: log})
		}), Log: log}
		h.DialAndSend("192.0.2.1", "")
		h.DialAndSend("192.0.2.2", "")
		if !strings.Contains(log.String(), "limit of open files") {
			t.Errorf("logged\n%s", log)
		}
	})
}
