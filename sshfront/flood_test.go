package sshfront_test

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
	"moniker/sshfront"
	"moniker/test/support/fake"
	"moniker/test/support/fakecluster"
	"moniker/test/support/fronttest"
	"moniker/test/support/long"
	"moniker/test/support/testkey"
)

// measureLoginTime logs in from the given IP address and returns how long the login took.
func measureLoginTime(h *sourceServer, ip, name string) (time.Duration, error) {
	began := time.Now()
	nc, err := dialFrom(h, ip)
	if err != nil {
		return 0, err
	}
	c, err := testkey.Handshake(nc, testkey.Login(name, name))
	if err != nil {
		return 0, err
	}
	took := time.Since(began)
	c.Close()
	return took, nil
}

// maxLoginTime returns the longest acceptable login time during a connection flood, allowing for a busy test machine.
// A login normally takes milliseconds, but takes 7 to 10 s if it is queued behind idle connections. Under the race
// detector, the test checks only that the login succeeds, because the flood's handshakes run in the same process and
// are much slower.
func maxLoginTime() time.Duration {
	if long.Race {
		return fake.Patience
	}
	return 5 * time.Second
}

// startFlood keeps n hostile connections from an address open until the test ends. Each connection sends the given
// data, waits until the server closes it, and reconnects.
func startFlood(h *sourceServer, n int, ip, sent string) {
	var wg sync.WaitGroup
	stop := make(chan struct{})
	for range n {
		wg.Go(func() {
			for {
				nc, err := dialFrom(h, ip)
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
	h.T.Cleanup(func() { close(stop); wg.Wait() })
}

// captureClientHandshakeStart returns the first bytes that a real client sends: its version, its algorithm lists and
// its half of the key exchange.
func captureClientHandshakeStart(t *testing.T, h *fronttest.Server) string {
	t.Helper()
	nc, err := net.Dial("tcp", h.Addr)
	h.Must(err)
	var sent strings.Builder
	c := &recordingConn{Conn: nc, sent: &sent}
	_, _, _, err = ssh.NewClientConn(c, h.Addr, testkey.ClientConfig("x"))
	if err == nil {
		t.Fatal("somebody without a key got in")
	}
	nc.Close()
	return sent.String()
}

// recordingConn records what the client sends, up to its part of the key exchange.
type recordingConn struct {
	net.Conn
	n    int
	sent *strings.Builder
}

func (c *recordingConn) Write(b []byte) (int, error) {
	c.n++
	if c.n <= 3 { // the version, the algorithm lists and the key exchange
		c.sent.Write(b)
	}
	return c.Conn.Write(b)
}

// A user logs in while 200 hostile connections flood the server.
func TestLoginIsFastDuringConnectionFlood(t *testing.T) {
	long.SkipIfShort(t, "it floods a server")
	for what, sent := range map[string]func(*testing.T, *fronttest.Server) string{
		"version": func(*testing.T, *fronttest.Server) string { return "SSH-2.0-hostile\r\n" },
		"nothing": func(*testing.T, *fronttest.Server) string { return "" },
		"half a packet": func(*testing.T, *fronttest.Server) string {
			return "SSH-2.0-hostile\r\n\x00\x00\x04\x00\x08\x14"
		},
		"key exchange": captureClientHandshakeStart,
		"garbage":      func(*testing.T, *fronttest.Server) string { return strings.Repeat("\xff\x00garbage\n", 100) },
	} {
		t.Run(what, func(t *testing.T) {
			h := startSourceServer(t, fakecluster.New(t).N1, nil)
			alice := h.LogInToLobby("alice")
			startFlood(h, 200, "127.0.0.1", sent(t, h.Server))
			fakecluster.WaitUntil(t, "under way", func() bool { return h.Srv.Counts().Accepted > 200 })
			for i, ip := range []string{"192.0.2.2", "127.0.0.1", "192.0.2.2", "127.0.0.1"} {
				took, err := measureLoginTime(h, ip, "bob")
				t.Logf("a login from %s took %v", ip, took)
				if err != nil || took > maxLoginTime() {
					t.Errorf("a login from %s took %v: %v", ip, took, err)
				}
				alice.Type("still here " + string(rune('a'+i)) + "\r")
				alice.WaitForText("alice  still here " + string(rune('a'+i)))
			}
		})
	}
}

func TestRefusalIsSentBeforeKeyExchange(t *testing.T) {
	w := fakecluster.New(t)
	w.Set(setting.LimitAddress, 1)
	h := startSourceServer(t, w.N1, nil)
	alice := h.LogInToLobby("alice")
	const words = "Too many connections from your address (1). End one of them, or try another node."
	if _, err := measureLoginTime(h, "127.0.0.1", "bob"); err == nil || !strings.Contains(err.Error(), words) {
		t.Errorf("refused with %v", err)
	}
	if _, err := measureLoginTime(h, "192.0.2.2", "bob"); err != nil {
		t.Error(err)
	}
	w.Set(setting.LimitConnections, 1)
	fakecluster.WaitUntil(t, "refused", func() bool {
		_, err := measureLoginTime(h, "192.0.2.2", "bob")
		return err != nil && strings.Contains(err.Error(), "n1 has reached its limit of connections (1). Another node may have room.")
	})
	fakecluster.WaitUntil(t, "alice alone is there", func() bool { return h.Srv.Counts().Connections == 1 })
	if n := h.Srv.Counts(); n.RefusedConnections < 2 {
		t.Errorf("the counts are %+v, want at least 2 refused connections", n)
	}
	alice.Client.Close()
	fakecluster.WaitUntil(t, "let in again", func() bool {
		_, err := measureLoginTime(h, "127.0.0.1", "bob")
		return err == nil
	})
}

func TestOpenSSHPrintsRefusalReason(t *testing.T) {
	client := fronttest.RequireTool(t, "ssh")
	w := fakecluster.New(t)
	w.Set(setting.LimitConnections, 1)
	h := fronttest.StartServer(t, w.N1, nil)
	h.LogInToLobby("alice")
	_, port, _ := net.SplitHostPort(h.Addr)
	out, err := exec.Command(client, "-F", "none", "-p", port, "-o", "BatchMode=yes", "-o", "StrictHostKeyChecking=no",
		"-o", "UserKnownHostsFile="+filepath.Join(t.TempDir(), "hosts"), "bob@127.0.0.1").CombinedOutput()
	const words = ":12: n1 has reached its limit of connections (1). Another node may have room."
	if !strings.Contains(string(out), words) {
		t.Errorf("ssh printed %q (%v), want %q in it", out, err, words)
	}
	t.Logf("%s", out)
}

// Refused clients that never close their connections must not exhaust file descriptors, or prevent other refused
// clients from getting the reason.
func TestEveryRefusedClientGetsTheReason(t *testing.T) {
	const files, admitted, lingering = 157, 10, 19
	h := startSourceServer(t, fakecluster.New(t).N1, func(c *sshfront.Config) { c.OpenFiles = files })
	for i := range admitted {
		h.LogInToLobby(fmt.Sprint("user", i))
	}
	const words = "n1 has reached its limit of connections (10)."
	for range 50 {
		nc, err := dialFrom(h, "127.0.0.1")
		h.Must(err)
		defer nc.Close()
		h.Must(nc.SetReadDeadline(time.Now().Add(fake.Patience)))
		if got, err := io.ReadAll(nc); !strings.Contains(string(got), words) {
			t.Fatalf("refused with %q, %v", got, err)
		}
	}
	if _, err := measureLoginTime(h, "127.0.0.1", "bob"); err == nil || !strings.Contains(err.Error(), words) {
		t.Errorf("refused with %v", err)
	}
	if n := h.Srv.OpenRefusedConnCount(); n > lingering {
		t.Errorf("%d refused connections stay open", n)
	}
}

func TestEvictedClientGetsReason(t *testing.T) {
	w := fakecluster.New(t)
	w.Set(setting.LimitConnections, 2)
	h := startSourceServer(t, w.N1, nil)
	reasons := make(chan string, 2)
	for range 2 {
		nc, err := dialFrom(h, "127.0.0.1")
		h.Must(err)
		defer nc.Close()
		h.Must(nc.SetReadDeadline(time.Now().Add(fake.Patience)))
		go func() {
			got, _ := io.ReadAll(nc)
			reasons <- string(got)
		}()
	}
	fakecluster.WaitUntil(t, "full", func() bool { return h.Srv.Counts().Unproven == 2 })
	if _, err := measureLoginTime(h, "192.0.2.2", "bob"); err != nil {
		t.Fatal(err)
	}
	if got := <-reasons; strings.Count(got, sshfront.Version) != 1 || !strings.Contains(got, "Try again in a moment") {
		t.Errorf("closed with %q", got)
	}
}
