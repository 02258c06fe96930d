package sshfront_test

import (
	"bytes"
	"errors"
	"io"
	"net"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/fsm/lease"
	"moniker/sshfront"
	"moniker/test/support/fake"
	"moniker/test/support/fakecluster"
	"moniker/test/support/fronttest"
	"moniker/test/support/testkey"
)

// failingSigner is a signer that offers one key and cannot sign with it.
type failingSigner struct{ ssh.Signer }

func (s failingSigner) Sign(io.Reader, []byte) (*ssh.Signature, error) {
	return nil, errors.New("the private key is not here")
}

// offerOnlySigner offers a key to the server but never signs with it, like a client whose agent has lost the private
// key.
type offerOnlySigner struct{ ssh.Signer }

func (o offerOnlySigner) PublicKey() ssh.PublicKey {
	return &oneShotPublicKey{PublicKey: o.Signer.PublicKey()}
}

type oneShotPublicKey struct {
	ssh.PublicKey
	asked int
}

func (k *oneShotPublicKey) Marshal() []byte {
	k.asked++
	if k.asked > 1 {
		return []byte("another") // the server's reply then does not match, so the client tries its next key
	}
	return k.PublicKey.Marshal()
}

func TestIdentityIsTheKeyThatAuthenticated(t *testing.T) {
	h := fronttest.StartServer(t, fakecluster.New(t).N1, nil)
	c := h.DialWithConfig(testkey.ClientConfig("alice", ssh.PublicKeys(offerOnlySigner{testkey.Signer("alice")}, testkey.Signer("mallory"))))
	p := h.OpenShell(c, true, 80, 24)
	p.WaitForText("#lobby alice> ")
	if got, want := h.Cluster.NickStatus("alice").Owner, testkey.ID("mallory"); got != want {
		t.Errorf("alice is owned by %s, want %s", got, want)
	}
}

// wrongKeySigner offers one key and signs with another. The server accepts the offer and refuses the
// signature.
type wrongKeySigner struct{ ssh.Signer }

func (k wrongKeySigner) Sign(r io.Reader, data []byte) (*ssh.Signature, error) {
	return testkey.Signer("somebody else").Sign(r, data)
}

func TestOfferedKeyWithoutValidSignatureIsRefused(t *testing.T) {
	h := fronttest.StartServer(t, fakecluster.New(t).N1, nil)
	for _, s := range []ssh.Signer{offerOnlySigner{testkey.Signer("alice")}, failingSigner{testkey.Signer("alice")}, wrongKeySigner{testkey.Signer("alice")}} {
		c, err := ssh.Dial("tcp", h.Addr, testkey.ClientConfig("alice", ssh.PublicKeys(s)))
		if err == nil {
			c.Close()
			t.Fatalf("%T got in without the key", s)
		}
	}
	if n := h.Cluster.NickStatus("alice"); n.State != lease.Free {
		t.Errorf("alice is %+v", n)
	}
}

func TestUserWithoutKeyGetsKeygenInstructions(t *testing.T) {
	h := fronttest.StartServer(t, fakecluster.New(t).N1, nil)
	var banner strings.Builder
	conf := testkey.ClientConfig("alice", ssh.KeyboardInteractive(
		func(string, string, []string, []bool) ([]string, error) { return nil, nil }))
	conf.BannerCallback = func(m string) error { banner.WriteString(m); return nil }
	if c, err := ssh.Dial("tcp", h.Addr, conf); err == nil {
		c.Close()
		t.Fatal("somebody without a key got in")
	}
	if got, want := banner.String(), "moniker knows users by their SSH key. To create one: ssh-keygen -t ed25519\r\n"; got != want {
		t.Errorf("banner %q, want %q", got, want)
	}
	banner.Reset()
	conf = testkey.Login("alice", "alice")
	conf.BannerCallback = func(m string) error { banner.WriteString(m); return nil }
	h.DialWithConfig(conf).Close()
	if banner.Len() > 0 {
		t.Errorf("somebody with a key was told %q", banner.String())
	}
}

func TestLoginSucceedsWithManyKeysInAgent(t *testing.T) {
	h := fronttest.StartServer(t, fakecluster.New(t).N1, nil)
	var keys []ssh.Signer
	for i := range 15 {
		keys = append(keys, offerOnlySigner{testkey.Signer(strings.Repeat("k", i+1))})
	}
	h.DialWithConfig(testkey.ClientConfig("alice", ssh.PublicKeys(append(keys, testkey.Signer("alice"))...))).Close()
}

func TestOnlyListedAlgorithmsAreOffered(t *testing.T) {
	h := fronttest.StartServer(t, fakecluster.New(t).N1, nil)
	nc, err := h.Connect()
	h.Must(err)
	defer nc.Close()
	banner, lists := readKexInit(t, nc)
	if banner != "SSH-2.0-moniker\r\n" {
		t.Errorf("version %q", banner)
	}
	want := [][]string{
		{"mlkem768x25519-sha256", "curve25519-sha256", "curve25519-sha256@libssh.org", "ecdh-sha2-nistp256", "kex-strict-s-v00@openssh.com"},
		{"ssh-ed25519"},
		{"aes128-gcm@openssh.com", "aes256-gcm@openssh.com", "chacha20-poly1305@openssh.com", "aes128-ctr", "aes192-ctr", "aes256-ctr"},
		nil,
		{"hmac-sha2-256-etm@openssh.com", "hmac-sha2-512-etm@openssh.com", "hmac-sha2-256", "hmac-sha2-512"},
	}
	for i, w := range want {
		if w != nil && !slices.Equal(lists[i], w) {
			t.Errorf("list %d is %v, want %v", i, lists[i], w)
		}
	}
	for _, a := range sshfront.ServerConfig().PublicKeyAuthAlgorithms {
		if a == "ssh-rsa" || a == "ssh-dss" || strings.Contains(a, "cert") {
			t.Errorf("keys may be %s", a)
		}
	}
}

// readKexInit reads a server's version and the lists of its first packet (RFC 4253, 7.1).
func readKexInit(t *testing.T, nc net.Conn) (string, [][]string) {
	t.Helper()
	if _, err := io.WriteString(nc, "SSH-2.0-test\r\n"); err != nil {
		t.Fatal(err)
	}
	var got []byte
	buf := make([]byte, 4096)
	nc.SetReadDeadline(time.Now().Add(fake.Patience))
	for {
		n, err := nc.Read(buf)
		got = append(got, buf[:n]...)
		if err != nil {
			t.Fatal(err)
		}
		head, packet, ok := bytes.Cut(got, []byte("\r\n"))
		if !ok || len(packet) < 22 || len(packet) < 4+int(packet[3])+int(packet[2])<<8 {
			continue
		}
		rest := packet[4+1+1+16:]
		var lists [][]string
		for range 8 {
			n := int(rest[2])<<8 + int(rest[3])
			lists = append(lists, strings.Split(string(rest[4:4+n]), ","))
			rest = rest[4+n:]
		}
		return string(head) + "\r\n", lists
	}
}

func TestHandshakeThatStallsIsDropped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		// this handshake timeout also applies to alice's login below
		h := fronttest.StartServer(t, fakecluster.New(t).N1, func(c *sshfront.Config) { c.Limits.Handshake = 3 * time.Second })
		var all []net.Conn
		stalls := []string{"", "SSH-2.0-test\r\n", "SSH-2.0-test\r\n\x00\x00\x01"}
		for _, sent := range stalls {
			nc, err := h.Connect()
			h.Must(err)
			defer nc.Close()
			_, err = io.WriteString(nc, sent)
			h.Must(err)
			all = append(all, nc)
		}
		for i, nc := range all {
			nc.SetReadDeadline(time.Now().Add(fake.Patience))
			if _, err := io.Copy(io.Discard, nc); errors.Is(err, os.ErrDeadlineExceeded) {
				t.Errorf("%q: the handshake was not dropped", stalls[i])
			}
		}
		fakecluster.WaitUntil(t, "counted", func() bool { n := h.Srv.Counts(); return n.HandshakesLate == 3 && n.HandshakesFailed == 3 })
		h.LogInToLobby("alice")
	})
}

func TestConnectionWithoutSessionIsClosed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := fronttest.StartServer(t, fakecluster.New(t).N1, func(c *sshfront.Config) { c.Limits.Idle = 3 * time.Second })
		c := h.Dial("alice", "alice")
		if err := c.Wait(); err == nil {
			t.Error("it ended without a word, and without an error")
		}
	})
}

// writeCountingConn is a client connection that counts the bytes written to it.
type writeCountingConn struct {
	net.Conn
	wrote atomic.Int64
}

func (c *writeCountingConn) Write(b []byte) (int, error) {
	n, err := c.Conn.Write(b)
	c.wrote.Add(int64(n))
	return n, err
}

// lateFailureListener accepts connections that fail after the client has authenticated and has sent more requests
// than the SSH library buffers.
type lateFailureListener struct {
	net.Listener
	read  atomic.Int64
	asked chan struct{}
}

func (l *lateFailureListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	return &lateFailureConn{Conn: c, l: l}, err
}

type lateFailureConn struct {
	net.Conn
	l *lateFailureListener
}

func (c *lateFailureConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.l.read.Add(int64(n))
	return n, err
}

func (c *lateFailureConn) SetDeadline(at time.Time) error {
	if at.IsZero() {
		<-c.l.asked
		return errors.New("lost")
	}
	return c.Conn.SetDeadline(at)
}

// The connection fails at the very end of the handshake, with channel requests queued that will never be answered.
// The SSH library's goroutine must still exit.
func TestConnectionLostAfterHandshakeLeaksNoGoroutines(t *testing.T) {
	ln := &lateFailureListener{Listener: fronttest.Listen(t), asked: make(chan struct{})}
	h := fronttest.StartServerOnListener(t, ln, fakecluster.New(t).N1, nil)
	nc, err := h.Connect()
	h.Must(err)
	client := &writeCountingConn{Conn: nc}
	c := h.MustHandshake(client, testkey.Login("alice", "alice"))
	before := client.wrote.Load()
	var asking sync.WaitGroup
	const asks = 24 // the SSH library buffers 16
	for range asks {
		asking.Go(func() {
			if _, _, err := c.OpenChannel("session", nil); err == nil {
				t.Error("a session was opened")
			}
		})
	}
	const least = 40 // minimum size of a channel open request, in bytes
	fakecluster.WaitUntil(t, "all is asked for", func() bool {
		wrote := client.wrote.Load()
		return wrote-before >= asks*least && ln.read.Load() >= wrote
	})
	close(ln.asked)
	asking.Wait()
	c.Close()
	fakecluster.WaitUntil(t, "all that served it has ended", func() bool {
		stacks := make([]byte, 1<<20)
		return !strings.Contains(string(stacks[:runtime.Stack(stacks, true)]), "crypto/ssh.(*mux).loop")
	})
}
