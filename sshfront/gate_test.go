package sshfront_test

import (
	"io"
	"testing"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/fsm/setting"
	"moniker/sshfront"
	"moniker/sshfront/limit/gate"
	"moniker/test/support/fake"
	"moniker/test/support/fakecluster"
	"moniker/test/support/long"
	"moniker/test/support/testkey"
)

// blockingSigner blocks in Sign, as if its user had to type a passphrase or touch a security key.
type blockingSigner struct {
	ssh.Signer
	asked, unblock chan struct{}
}

func (s blockingSigner) Sign(r io.Reader, data []byte) (*ssh.Signature, error) {
	close(s.asked)
	<-s.unblock
	return s.Signer.Sign(r, data)
}

// Other addresses open more connections than the gate admits. This must not evict a user who is typing a passphrase.
func TestConnectionFloodDoesNotEvictUserWhoIsTypingPassphrase(t *testing.T) {
	long.Only(t, "its flood lasts for seconds of real time")
	w := fakecluster.New(t)
	w.Set(setting.LimitHandshakes, 8)
	h := startSourceServer(t, w.N1, func(c *sshfront.Config) { c.Limits.Handshake = 2 * fake.Patience })
	s := blockingSigner{testkey.Signer("alice"), make(chan struct{}), make(chan struct{})}
	result := make(chan error, 1)
	go func() {
		c, err := ssh.Dial("tcp", h.Addr, testkey.ClientConfig("alice", ssh.PublicKeys(s)))
		if err == nil {
			c.Close()
		}
		result <- err
	}()
	<-s.asked
	for _, ip := range []string{"192.0.2.2", "192.0.2.3", "192.0.2.4", "192.0.2.5", "192.0.2.6"} {
		startFlood(h, 240, ip, "SSH-2.0-hostile\r\n")
	}
	began := time.Now()
	fakecluster.WaitUntil(t, "twice through the room", func() bool {
		return h.Srv.Counts().HandshakesEvicted > 1000 && time.Since(began) > 3*time.Second
	})
	if n := h.Srv.Counts(); n.Unproven > maxUnauthenticated {
		t.Errorf("the counts are %+v, want at most %d unproven connections", n, maxUnauthenticated)
	}
	if took, err := measureLoginTime(h, "192.0.2.7", "bob"); err != nil || took > maxLoginTime() {
		t.Errorf("a login took %v: %v", took, err)
	}
	close(s.unblock)
	if err := <-result; err != nil {
		t.Errorf("alice did not get in: %v", err)
	}
}

var maxUnauthenticated = int64(gate.Limits{Handshakes: 8}.Unauthenticated())
