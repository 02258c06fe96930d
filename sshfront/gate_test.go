package sshfront_test

import (
	"io"
	"testing"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/fsm/setting"
	"moniker/sshfront"
	"moniker/sshfront/fake"
	"moniker/sshfront/gate"
	"moniker/sshfront/internal/fakecluster"
	"moniker/sshfront/internal/fronttest"
	"moniker/sshfront/internal/testkey"
	"moniker/test/long"
)

// thinking is a signer whose user has to type a passphrase or to touch a key first.
type thinking struct {
	ssh.Signer
	asked, found chan struct{}
}

func (s thinking) Sign(r io.Reader, data []byte) (*ssh.Signature, error) {
	close(s.asked)
	<-s.found
	return s.Signer.Sign(r, data)
}

// A flood from other addresses, of more connections than are admitted, does not end the
// login of a user who types a passphrase.
func TestPassphraseMayTakeItsTime(t *testing.T) {
	long.Only(t, "its flood lasts for seconds of real time")
	w := fakecluster.New(t)
	w.Set(setting.LimitHandshakes, 8)
	h := fronttest.StartServer(t, w.N1, func(c *sshfront.Config) { c.Limits.Handshake = 2 * fake.Patience })
	s := thinking{testkey.Of("alice"), make(chan struct{}), make(chan struct{})}
	result := make(chan error, 1)
	go func() {
		c, err := ssh.Dial("tcp", h.Addr, testkey.ClientConfig("alice", ssh.PublicKeys(s)))
		if err == nil {
			c.Close()
		}
		result <- err
	}()
	<-s.asked
	for _, ip := range []string{"127.0.0.2", "127.0.0.3", "127.0.0.4", "127.0.0.5", "127.0.0.6"} {
		flood(h, 240, ip, "SSH-2.0-hostile\r\n")
	}
	began := time.Now()
	fakecluster.Until(t, "twice through the room", func() bool {
		return h.Srv.Counts().HandshakesGaveWay > 1000 && time.Since(began) > 3*time.Second
	})
	if n := h.Srv.Counts(); n.Unproven > usualRoom {
		t.Errorf("%+v", n)
	}
	if took, err := login(h, "127.0.0.7", "bob"); err != nil || took > quick() {
		t.Errorf("a login took %v: %v", took, err)
	}
	close(s.found)
	if err := <-result; err != nil {
		t.Errorf("alice did not get in: %v", err)
	}
}

var usualRoom = int64(gate.Limits{Handshakes: 8}.Unauthenticated())
