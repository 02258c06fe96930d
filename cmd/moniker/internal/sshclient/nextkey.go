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

	maxAnnounced     = 16 // keys that are read of an announcement
	maxAnnouncements = 8  // that are read of a connection
	maxWaiting       = 32 // requests that wait while a key is learned
)

// answer refuses the requests of a node until the connection ends, and learns its next host keys.
// v has the key that the node was accepted with. The requests after an announcement are answered when the
// key is recorded, because the node concludes from that whether the user needs a notice.
func (k *hostKeys) answer(h *host, conn ssh.Conn, v *voucher, reqs <-chan *ssh.Request) {
	waiting := make(chan *ssh.Request, maxWaiting)
	var answering sync.WaitGroup // apart, because requests that are not taken hold up the proof
	defer answering.Wait()
	defer close(waiting)
	answering.Go(func() {
		announcements := 0
		for r := range waiting {
			if r.Type == announceHostKeys && h.config.on("updatehostkeys") && announcements < maxAnnouncements {
				announcements++
				k.learn(h, conn, v, r.Payload)
			}
			_ = r.Reply(false, nil) // an error means that the connection is over
		}
	})
	for r := range reqs {
		select {
		case waiting <- r:
		default:
			_ = r.Reply(false, nil) // all answers are equal, so their order does not matter
		}
	}
}

// learn adds the announced keys to known_hosts, if the node proves that it has them all. The node takes
// the request for a proof to mean that the user has the keys, so there is none if that will not be so.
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
	hosts := slices.Concat(k.hosts, nodes)
	updates := func(h *host, key ssh.PublicKey) bool {
		return h.updates(v.key, key, h == reached || slices.ContainsFunc(nodes, h.sameAddress))
	}
	k.mu.Lock()
	useful := slices.ContainsFunc(hosts, func(h *host) bool {
		return slices.ContainsFunc(next, func(key ssh.PublicKey) bool { return updates(h, key) }) || h.knows(next[len(next)-1])
	})
	k.mu.Unlock()
	if !useful || !proves(conn, next) {
		return
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, h := range hosts {
		for _, key := range next {
			if updates(h, key) {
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
