package chat

import (
	"crypto/rand"
	"net"
	"path/filepath"
	"testing"

	"golang.org/x/crypto/ssh"
)

// prover is a node that answers the request for a proof with a signature of one key.
type prover struct {
	ssh.Conn
	key ssh.Signer
}

func (prover) SessionID() []byte    { return []byte("session") }
func (prover) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 1} }

func (p prover) SendRequest(name string, _ bool, key []byte) (bool, []byte, error) {
	signature, err := p.key.Sign(rand.Reader, append(ssh.Marshal(struct{ Request, Session string }{name, "session"}), key...))
	return true, ssh.Marshal(struct{ Signature []byte }{ssh.Marshal(signature)}), err
}

func TestNextHostKeyIsLearnedOnlyWithAProof(t *testing.T) {
	old, next := signer(t, "old").PublicKey(), signer(t, "next").PublicKey()
	for _, c := range []struct {
		signs, update string
		learned       bool
	}{{"next", "true", true}, {"old", "true", false}, {"next", "false", false}} {
		known := filepath.Join(t.TempDir(), "known_hosts")
		k := dialerFor(t, &person{}, known, "127.0.0.1:1", "127.0.0.1:2", "127.0.0.1:3").known
		if remember(known, k.hosts[:2], old) != nil || remember(known, k.hosts[2:], signer(t, "stranger").PublicKey()) != nil {
			t.Fatal("known_hosts cannot be written")
		}
		k.hosts[0].set("updatehostkeys", c.update)
		node, reqs := prover{key: signer(t, c.signs)}, make(chan *ssh.Request, 1)
		reqs <- &ssh.Request{Type: announceHostKeys, Payload: ssh.Marshal(struct{ Shown, Next []byte }{old.Marshal(), next.Marshal()})}
		close(reqs)
		k.answer(&k.hosts[0], node, old, reqs)
		for i, want := range []bool{c.learned, c.learned, false} {
			if err := k.judge(&k.hosts[i], node.RemoteAddr(), next); (err == nil) != want {
				t.Errorf("%+v: host %d with the next key: %v", c, i, err)
			}
		}
	}
}
