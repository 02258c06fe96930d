package sshclient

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

	maxAnnounced = 16 // keys that are read of an announcement
)

// answer refuses the requests of a node until the connection ends, and learns its next host key.
// v has the key that the node was accepted with.
func (k *hostKeys) answer(h *host, conn ssh.Conn, v *voucher, reqs <-chan *ssh.Request) {
	var learning sync.WaitGroup // apart, because requests that are not taken hold up the proof
	defer learning.Wait()
	learns := h.config.on("updatehostkeys")
	for r := range reqs {
		if r.Type == announceHostKeys && learns {
			learns = false
			learning.Go(func() { k.learn(h, conn, v, r.Payload) })
		}
		_ = r.Reply(false, nil) // an error means that the connection is over
	}
}

// learn adds the announced keys to known_hosts, if the node proves that it has them all.
func (k *hostKeys) learn(reached *host, conn ssh.Conn, v *voucher, announced []byte) {
	var next []ssh.PublicKey
	for _, data := range splitStrings(announced) {
		key, err := ssh.ParsePublicKey(data) // it fails for a type that is not known here
		if err == nil && same(key, bare(key)) && !same(key, v.key) {
			next = append(next, key)
		}
	}
	if len(next) == 0 {
		return
	}
	nodes, _ := v.nodes(conn)
	if !proves(conn, next) {
		return
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, h := range slices.Concat(k.hosts, nodes) {
		isNode := h == reached || slices.ContainsFunc(nodes, h.sameAddress)
		for _, key := range next {
			if h.updates(v.key, key, isNode) {
				_ = h.record(key) // the next login tries again
			}
		}
	}
}

// updates reports whether a next key is to be recorded for a host. One of the user's own files must have the
// shown key under the host's name. Then no node speaks for another server, and no name is added. A line
// with several names counts only for a host that is known to be a node, because 0.2.0 lists hosts that it never reached.
func (h *host) updates(shown, next ssh.PublicKey, isNode bool) bool {
	old, _ := h.lookUp(h.knownAs(), "", shown)
	now, _ := h.lookUp(h.knownAs(), "", next)
	return h.config.on("updatehostkeys") && old.status == known && old.own && (isNode || !old.shared) && now.status == changed &&
		h.config.allows("hostkeyalgorithms", algorithms(next)...) && h.checkRevoked(next) == nil
}

// proves reports whether a node signs for this connection with each of the keys.
func proves(conn ssh.Conn, keys []ssh.PublicKey) bool {
	var request []byte
	for _, key := range keys {
		request = append(request, ssh.Marshal(struct{ Key []byte }{key.Marshal()})...)
	}
	ok, answer, err := conn.SendRequest(proveHostKeys, true, request)
	return ok && err == nil && slices.EqualFunc(keys, splitStrings(answer), func(key ssh.PublicKey, proof []byte) bool {
		var signature ssh.Signature
		signed := struct{ Request, Session, Key []byte }{[]byte(proveHostKeys), conn.SessionID(), key.Marshal()}
		return ssh.Unmarshal(proof, &signature) == nil && key.Verify(ssh.Marshal(signed), &signature) == nil
	})
}

// splitStrings returns the first maxAnnounced strings of a payload.
func splitStrings(payload []byte) (all [][]byte) {
	for len(all) < maxAnnounced {
		var list struct {
			First []byte
			Rest  []byte `ssh:"rest"`
		}
		if ssh.Unmarshal(payload, &list) != nil {
			break
		}
		all, payload = append(all, list.First), list.Rest
	}
	return all
}
