package sshfront

import (
	"errors"
	"io"
	"net"
	"testing"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/fsm/setting"
	"moniker/sshfront/gate"
	"moniker/test/rig"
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
	rig.SkipIfShort(t, "its flood lasts for seconds of real time")
	w := newWorld(t)
	w.set(setting.LimitHandshakes, 8)
	h := startServer(t, w.n1, func(c *Config) { c.Limits.Handshake = 2 * patience })
	s := thinking{key("alice"), make(chan struct{}), make(chan struct{})}
	result := make(chan error, 1)
	go func() {
		c, err := ssh.Dial("tcp", h.addr, clientConfig("alice", ssh.PublicKeys(s)))
		if err == nil {
			c.Close()
		}
		result <- err
	}()
	<-s.asked
	for _, ip := range []string{"127.0.0.2", "127.0.0.3", "127.0.0.4", "127.0.0.5", "127.0.0.6"} {
		h.flood(240, ip, "SSH-2.0-hostile\r\n")
	}
	began := time.Now()
	until(t, "twice through the room", func() bool {
		return h.srv.Counts().HandshakesGaveWay > 1000 && time.Since(began) > 3*time.Second
	})
	if n := h.srv.Counts(); n.Unproven > usualRoom {
		t.Errorf("%+v", n)
	}
	if took, err := h.login("127.0.0.7", "bob"); err != nil || took > quick() {
		t.Errorf("a login took %v: %v", took, err)
	}
	close(s.found)
	if err := <-result; err != nil {
		t.Errorf("alice did not get in: %v", err)
	}
}

var usualRoom = int64(gate.Limits{Handshakes: 8}.Unauthenticated())

// A connection authenticates right after the gate has chosen to close it for another, and
// before it is closed. The gate does not count it any more, so it would exceed the limits
// for as long as it stays.
func TestConnectionClosedForAnotherStaysClosed(t *testing.T) {
	h := startServer(t, newWorld(t).n1, nil)
	for _, gaveWay := range []bool{false, true} {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		h.must(err)
		admitted, _, _ := h.srv.gate.Admit(gate.Source{}, func() {})
		h.srv.ssh.AuthLogCallback = func(_ ssh.ConnMetadata, method string, err error) {
			if gaveWay && method == "publickey" && err == nil {
				h.srv.gate.Leave(admitted)
			}
		}
		client, judged := make(chan error, 1), make(chan struct{})
		go func() {
			c, err := ssh.Dial("tcp", l.Addr().String(), clientConfig("alice", ssh.PublicKeys(key("alice"))))
			if err == nil {
				<-judged
				err = c.Close()
			}
			client <- err
		}()
		nc, err := l.Accept()
		h.must(err)
		_, err = h.srv.handshake(t.Context(), nc, admitted, h.srv.memory.Open(nil))
		close(judged)
		if in := err == nil; in == gaveWay || gaveWay && !errors.Is(err, errGaveWay) {
			t.Errorf("gave way %v: %v", gaveWay, err)
		}
		nc.Close()
		<-client
		l.Close()
	}
}
