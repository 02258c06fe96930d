package sshfront

import (
	"fmt"
	"io"
	"net"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/fsm/setting"
)

// dialFrom connects from an address of this machine. On Linux that can be any of 127/8.
func (h *testServer) dialFrom(ip string) (net.Conn, error) {
	d := net.Dialer{Timeout: patience}
	if ip != "127.0.0.1" {
		d.LocalAddr = &net.TCPAddr{IP: net.ParseIP(ip)}
	}
	return d.Dial("tcp", h.addr)
}

// login returns how long a login from an address takes.
func (h *testServer) login(ip, name string) (time.Duration, error) {
	began := time.Now()
	nc, err := h.dialFrom(ip)
	if err != nil {
		return 0, err
	}
	sc, chans, reqs, err := ssh.NewClientConn(nc, h.addr, clientConfig(name, ssh.PublicKeys(key(name))))
	if err != nil {
		nc.Close()
		return 0, err
	}
	took := time.Since(began)
	ssh.NewClient(sc, chans, reqs).Close()
	return took, nil
}

// quick is how long a login may take during a flood, on a machine that is busy with other
// tests. It takes milliseconds, but 7 to 10 s if it has to wait behind idle connections. The
// race detector slows down the handshakes of the flood, which are in this process too. With it
// the test only checks that the login succeeds.
func quick() time.Duration {
	if raceDetector {
		return patience
	}
	return 5 * time.Second
}

// flood keeps n hostile connections from an address open until the test ends. Each sends
// something, waits until the server closes it, and connects again.
func (h *testServer) flood(n int, ip, sent string) {
	var wg sync.WaitGroup
	stop := make(chan struct{})
	for range n {
		wg.Go(func() {
			for {
				nc, err := h.dialFrom(ip)
				if err == nil {
					over := make(chan struct{})
					wg.Go(func() {
						select {
						case <-stop:
						case <-over:
						}
						nc.Close()
					})
					_, _ = io.WriteString(nc, sent)
					_, _ = io.Copy(io.Discard, nc)
					close(over)
				}
				select {
				case <-stop:
					return
				default:
				}
			}
		})
	}
	h.t.Cleanup(func() { close(stop); wg.Wait() })
}

// opened returns what a client sends without being asked: its version and its lists of
// algorithms.
func opened(t *testing.T, h *testServer) string {
	t.Helper()
	nc, err := net.Dial("tcp", h.addr)
	h.must(err)
	var sent strings.Builder
	c := &taped{Conn: nc, sent: &sent}
	_, _, _, err = ssh.NewClientConn(c, h.addr, clientConfig("x"))
	if err == nil {
		t.Fatal("somebody without a key got in")
	}
	nc.Close()
	return sent.String()
}

// taped records what the client sends, up to its part of the key exchange.
type taped struct {
	net.Conn
	n    int
	sent *strings.Builder
}

func (c *taped) Write(b []byte) (int, error) {
	if c.n++; c.n <= 3 { // the version, the lists, the exchange
		c.sent.Write(b)
	}
	return c.Conn.Write(b)
}

// The flood is 200 hostile connections.
func TestLoginIsQuickDuringAFlood(t *testing.T) {
	for what, sent := range map[string]func(*testing.T, *testServer) string{
		"version": func(*testing.T, *testServer) string { return "SSH-2.0-hostile\r\n" },
		"nothing": func(*testing.T, *testServer) string { return "" },
		"half a packet": func(*testing.T, *testServer) string {
			return "SSH-2.0-hostile\r\n\x00\x00\x04\x00\x08\x14"
		},
		"key exchange": opened,
		"garbage":      func(*testing.T, *testServer) string { return strings.Repeat("\xff\x00garbage\n", 100) },
	} {
		t.Run(what, func(t *testing.T) {
			h := startServer(t, newWorld(t).n1, nil)
			alice := h.inLobby("alice")
			h.flood(200, "127.0.0.1", sent(t, h))
			until(t, "under way", func() bool { return h.srv.Counts().Accepted > 200 })
			for i, ip := range []string{"127.0.0.2", "127.0.0.1", "127.0.0.2", "127.0.0.1"} {
				took, err := h.login(ip, "bob")
				t.Logf("a login from %s took %v", ip, took)
				if err != nil || took > quick() {
					t.Errorf("a login from %s took %v: %v", ip, took, err)
				}
				alice.types("still here " + string(rune('a'+i)) + "\r")
				alice.sees("alice  still here " + string(rune('a'+i)))
			}
		})
	}
}

func TestRefusalIsSentBeforeTheKeyExchange(t *testing.T) {
	w := newWorld(t)
	w.set(setting.LimitAddress, 1)
	h := startServer(t, w.n1, nil)
	alice := h.inLobby("alice")
	const words = "Too many connections from your address (1). End one of them, or try another node."
	if _, err := h.login("127.0.0.1", "bob"); err == nil || !strings.Contains(err.Error(), words) {
		t.Errorf("refused with %v", err)
	}
	if _, err := h.login("127.0.0.2", "bob"); err != nil {
		t.Error(err)
	}
	w.set(setting.LimitConnections, 1)
	until(t, "refused", func() bool {
		_, err := h.login("127.0.0.2", "bob")
		return err != nil && strings.Contains(err.Error(), "n1 has as many connections as it takes (1). Another node may have room.")
	})
	until(t, "alice alone is there", func() bool { return h.srv.Counts().Connections == 1 })
	if n := h.srv.Counts(); n.RefusedConnections < 2 {
		t.Errorf("%+v", n)
	}
	alice.client.Close()
	until(t, "let in again", func() bool {
		_, err := h.login("127.0.0.1", "bob")
		return err == nil
	})
}

func TestOpenSSHPrintsARefusal(t *testing.T) {
	client := tool(t, "ssh")
	w := newWorld(t)
	w.set(setting.LimitConnections, 1)
	h := startServer(t, w.n1, nil)
	h.inLobby("alice")
	_, port, _ := net.SplitHostPort(h.addr)
	out, err := exec.Command(client, "-F", "none", "-p", port, "-o", "BatchMode=yes", "-o", "StrictHostKeyChecking=no",
		"-o", "UserKnownHostsFile="+filepath.Join(t.TempDir(), "hosts"), "bob@127.0.0.1").CombinedOutput()
	const words = ":12: n1 has as many connections as it takes (1). Another node may have room."
	if !strings.Contains(string(out), words) {
		t.Errorf("ssh printed %q (%v), want %q in it", out, err, words)
	}
	t.Logf("%s", out)
}

// Refused clients that neither read nor close take no reason from others, and use up no files.
func TestEveryRefusedClientGetsTheReason(t *testing.T) {
	const files, admitted, lingering = 157, 10, 19
	h := startServer(t, newWorld(t).n1, func(c *Config) { c.OpenFiles = files })
	for i := range admitted {
		h.inLobby(fmt.Sprint("user", i))
	}
	const words = "n1 has as many connections as it takes (10)."
	for range 50 {
		nc, err := h.dialFrom("127.0.0.1")
		h.must(err)
		defer nc.Close()
		h.must(nc.SetReadDeadline(time.Now().Add(patience)))
		if got, err := io.ReadAll(nc); !strings.Contains(string(got), words) {
			t.Fatalf("refused with %q, %v", got, err)
		}
	}
	if _, err := h.login("127.0.0.1", "bob"); err == nil || !strings.Contains(err.Error(), words) {
		t.Errorf("refused with %v", err)
	}
	h.srv.refused.mu.Lock()
	defer h.srv.refused.mu.Unlock()
	if n := len(h.srv.refused.conns); n > lingering {
		t.Errorf("%d refused connections stay open", n)
	}
}

func TestClientThatGivesWayGetsTheReason(t *testing.T) {
	w := newWorld(t)
	w.set(setting.LimitConnections, 2)
	h := startServer(t, w.n1, nil)
	reasons := make(chan string, 2)
	for range 2 {
		nc, err := h.dialFrom("127.0.0.1")
		h.must(err)
		defer nc.Close()
		h.must(nc.SetReadDeadline(time.Now().Add(patience)))
		go func() {
			got, _ := io.ReadAll(nc)
			reasons <- string(got)
		}()
	}
	until(t, "full", func() bool { return h.srv.Counts().Unproven == 2 })
	if _, err := h.login("127.0.0.2", "bob"); err != nil {
		t.Fatal(err)
	}
	if got := <-reasons; strings.Count(got, version) != 1 || !strings.Contains(got, "Try again in a moment") {
		t.Errorf("closed with %q", got)
	}
}
