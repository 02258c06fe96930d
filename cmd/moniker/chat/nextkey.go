package chat

import (
	"slices"
	"sync"

	"golang.org/x/crypto/ssh"
)

// Requests by which a client learns the next host key while an operator changes it. OpenSSH
// describes them in its file PROTOCOL.
const (
	announceHostKeys = "hostkeys-00@openssh.com"
	proveHostKeys    = "hostkeys-prove-00@openssh.com"
)

// answer refuses the requests of a node until the connection ends, and learns its next host key.
// shown is the key that the node was accepted with.
func (k *hostKeys) answer(h *host, conn ssh.Conn, shown ssh.PublicKey, reqs <-chan *ssh.Request) {
	var learning sync.WaitGroup // apart, because requests that are not taken hold up the proof
	defer learning.Wait()
	learns := !h.frozen
	for r := range reqs {
		if r.Type == announceHostKeys && learns {
			learns = false
			learning.Go(func() { k.learn(conn, shown, r.Payload) })
		}
		_ = r.Reply(false, nil) // an error means that the connection is over
	}
}

// learn adds the first announced key other than shown to known_hosts, if the node proves that it has it. It
// does so only for hosts that are known by shown, so that no node speaks for another server.
func (k *hostKeys) learn(conn ssh.Conn, shown ssh.PublicKey, announced []byte) {
	next := shown
	for same(next, shown) {
		var list struct {
			First []byte
			Rest  []byte `ssh:"rest"`
		}
		err := ssh.Unmarshal(announced, &list)
		if err == nil {
			next, err = ssh.ParsePublicKey(list.First)
		}
		if err != nil {
			return
		}
		announced = list.Rest
	}
	if !proves(conn, next) {
		return
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	hosts := slices.DeleteFunc(slices.Clone(k.hosts), func(h host) bool {
		return h.frozen || lookUp(&h, conn.RemoteAddr(), shown) != nil || lookUp(&h, conn.RemoteAddr(), next) == nil
	})
	if len(hosts) > 0 {
		_ = remember(hosts[0].known[0], hosts, next) // the next login tries again
	}
}

// proves reports whether a node signs for this connection with a key.
func proves(conn ssh.Conn, key ssh.PublicKey) bool {
	ok, answer, err := conn.SendRequest(proveHostKeys, true, ssh.Marshal(struct{ Key []byte }{key.Marshal()}))
	var proof struct{ Signature []byte }
	var signature ssh.Signature
	if !ok || err != nil || ssh.Unmarshal(answer, &proof) != nil || ssh.Unmarshal(proof.Signature, &signature) != nil {
		return false
	}
	signed := struct{ Request, Session, Key []byte }{[]byte(proveHostKeys), conn.SessionID(), key.Marshal()}
	return key.Verify(ssh.Marshal(signed), &signature) == nil
}
