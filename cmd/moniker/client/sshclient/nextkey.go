package sshclient

import (
	"slices"
	"sync"

	"golang.org/x/crypto/ssh"
)

// Request names and limits for the extension through which a client learns the next host key during a rotation.
// OpenSSH's PROTOCOL file describes the extension.
const (
	announceHostKeys = "hostkeys-00@openssh.com"
	proveHostKeys    = "hostkeys-prove-00@openssh.com"

	maxAnnouncedKeys  = 16 // max keys read per announcement
	maxAnnouncements  = 8  // max announcements processed per connection
	maxQueuedRequests = 32 // max requests queued while an announcement is processed
)

// handleGlobalRequests serves a node's SSH global requests until the connection closes. It learns new host keys from
// key announcements, and replies to every request with a failure. v holds the node's accepted host key. Requests that
// follow an announcement are answered only after the announced keys are recorded. The node waits for such a reply
// before it decides whether to notify the user of the key rotation.
func (k *hostKeyVerifier) handleGlobalRequests(h *host, conn ssh.Conn, v *referringNode, reqs <-chan *ssh.Request) {
	waiting := make(chan *ssh.Request, maxQueuedRequests)
	var answering sync.WaitGroup // handle requests in a separate goroutine, because unread requests would stall the connection while the client waits for the node to prove its keys
	defer answering.Wait()
	defer close(waiting)
	answering.Go(func() {
		announcements := 0
		for r := range waiting {
			if r.Type == announceHostKeys && h.config.isOn("updatehostkeys") && announcements < maxAnnouncements {
				announcements++
				k.learnAnnouncedKeys(h, conn, v, r.Payload)
			}
			_ = r.Reply(false, nil) // an error means that the connection is closed
		}
	})
	for r := range reqs {
		select {
		case waiting <- r:
		default:
			_ = r.Reply(false, nil) // all replies are identical, so their order does not matter
		}
	}
}

// learnAnnouncedKeys adds the host keys that a node announced to known_hosts, if the node proves that it holds all of
// their private keys. The node takes the request for that proof to mean that the client has stored the keys. The
// proof is therefore requested only if the keys will be in known_hosts afterwards.
func (k *hostKeyVerifier) learnAnnouncedKeys(reached *host, conn ssh.Conn, v *referringNode, announced []byte) {
	var next []ssh.PublicKey
	for _, data := range parseSSHStrings(announced) {
		key, err := ssh.ParsePublicKey(data) // fails for unsupported key types
		if err == nil && keysEqual(key, underlyingKey(key)) && !keysEqual(key, v.key) {
			next = append(next, key)
		}
	}
	if len(next) == 0 {
		return
	}
	nodes, _ := v.fetchNodes(conn)
	nodes = v.routes.apply(nodes)
	hosts := slices.Concat(k.hosts, nodes)
	shouldRecord := func(h *host, key ssh.PublicKey) bool {
		return h.shouldRecordNextKey(v.key, key, h == reached || slices.ContainsFunc(nodes, h.hasSameAddress))
	}
	k.mu.Lock()
	useful := slices.ContainsFunc(hosts, func(h *host) bool {
		return slices.ContainsFunc(next, func(key ssh.PublicKey) bool { return shouldRecord(h, key) }) || h.isKnownKey(next[len(next)-1])
	})
	k.mu.Unlock()
	if !useful || !verifyKeyProofs(conn, next) {
		return
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, h := range hosts {
		for _, key := range next {
			if shouldRecord(h, key) {
				_ = h.addToKnownHosts(key) // the error is ignored, because the next login tries again to record the key
			}
		}
	}
}

// shouldRecordNextKey reports whether the host key announced for a rotation should be added to known_hosts for h. One
// of the user's own known_hosts files must already list the current key for h. This rule stops a node from setting
// another server's key or adding a host name. If the existing line has several host names, h must also be known to be
// a cluster node, because such a line may name hosts that the client has never contacted.
func (h *host) shouldRecordNextKey(current, next ssh.PublicKey, isNode bool) bool {
	old, _ := h.searchKnownHosts(h.knownHostsName(), "", current)
	now, _ := h.searchKnownHosts(h.knownHostsName(), "", next)
	return h.config.isOn("updatehostkeys") && old.status == keyKnown && old.inUserFile && (isNode || !old.hasMultipleNames) && now.status == keyChanged &&
		h.config.allows("hostkeyalgorithms", signatureAlgorithms(next)...) && h.checkRevoked(next) == nil
}

// verifyKeyProofs asks the node to sign the session ID with each key, and reports whether all signatures are valid.
func verifyKeyProofs(conn ssh.Conn, keys []ssh.PublicKey) bool {
	var request []byte
	for _, key := range keys {
		request = append(request, ssh.Marshal(struct{ Key []byte }{key.Marshal()})...)
	}
	ok, answer, err := conn.SendRequest(proveHostKeys, true, request)
	return ok && err == nil && slices.EqualFunc(keys, parseSSHStrings(answer), func(key ssh.PublicKey, proof []byte) bool {
		var signature ssh.Signature
		signed := struct{ Request, Session, Key []byte }{[]byte(proveHostKeys), conn.SessionID(), key.Marshal()}
		return ssh.Unmarshal(proof, &signature) == nil && key.Verify(ssh.Marshal(signed), &signature) == nil
	})
}

// parseSSHStrings decodes up to maxAnnouncedKeys length-prefixed strings from an SSH payload.
func parseSSHStrings(payload []byte) (all [][]byte) {
	for len(all) < maxAnnouncedKeys {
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
