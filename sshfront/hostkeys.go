package sshfront

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/base64"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/sshfront/chat/host"
	"moniker/sshfront/slash"
	"moniker/sshfront/wakeup"
)

// These OpenSSH requests let clients learn all host keys of a server, so that the server can rotate its key. They are
// described in OpenSSH's PROTOCOL file.
const (
	announceHostKeys = "hostkeys-00@openssh.com"
	proveHostKeys    = "hostkeys-prove-00@openssh.com"
)

// learnKeyTimeout is how long a finished command delays its exit so that the client can learn a new host key.
const learnKeyTimeout = 2 * time.Second

// keysCurrentAfter is how long a node must have been serving before it announces a host key list that contains no new
// key. A node that was down may have missed a key rotation. Announcing its stale list would make OpenSSH delete the
// keys that the list lacks. After keysCurrentAfter, the node has polled the other nodes for keys several times.
const keysCurrentAfter = 30 * time.Second

// hostKeyAnnouncer offers new host keys to the client of one connection, and finds out whether it learns them.
//
// A client requests proof of a key before it stores the key, and it handles requests in order. The server therefore
// sends a request after the announcement. A client that replies without having requested proof has missed the key.
// The server sends another request after the proof, and assumes that a client that replies has stored the key. This
// assumption is wrong if the user declines the "UpdateHostKeys ask" prompt, which the server cannot detect.
//
// Only the connection's loop calls offerKeys and handleProofRequest. Any goroutine may call state and
// waitUntilLearned.
type hostKeyAnnouncer struct {
	conn     *conn
	shown    slash.HostKey
	changed  wakeup.Signal // raised when the server's host keys change
	answered chan func()   // callbacks that the connection's loop runs after handling all queued requests

	announced bool // the first announcement was sent or skipped
	mayProve  bool // a client may request proof once per announcement

	mu          sync.Mutex
	newest      slash.HostKey // the last new key that was offered; zero if none
	offerClosed bool          // the client has had its chance to request proof of the newest key
	proven      bool          // the client has requested proof of the newest key
	step        chan struct{} // closed when the latest round trip of the exchange ends; nil if none has started
}

func newHostKeyAnnouncer(c *conn, shown ssh.PublicKey) *hostKeyAnnouncer {
	return &hostKeyAnnouncer{conn: c, shown: describeKey(shown), changed: wakeup.NewSignal(), answered: make(chan func()), mayProve: true}
}

// state returns the connection's host key status, for use by its sessions.
func (a *hostKeyAnnouncer) state() slash.HostKeys {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slash.HostKeys{Shown: a.shown, New: a.newest, Missed: a.offerClosed && !a.proven}
}

// offerKeys announces the server's host keys if the client supports announcements. If the client misses a new key,
// its sessions show a notice. The context must end with the connection.
func (a *hostKeyAnnouncer) offerKeys(alive context.Context, wg *sync.WaitGroup) {
	keys := a.conn.srv.hostKeys()
	newest := describeKey(keys[len(keys)-1].PublicKey())
	if newest == a.shown || newest == a.state().New {
		if h := a.conn.srv.Health(); !a.announced && h.State == host.Serving && h.For >= keysCurrentAfter {
			a.announce(keys) // makes OpenSSH forget a retired key
		}
		a.announced = true
		return
	}
	a.mu.Lock()
	a.newest = newest
	a.offerClosed = false
	a.proven = false
	a.mu.Unlock()
	if !a.announce(keys) {
		a.finishAnnouncement(newest)
		return
	}
	done := a.beginRoundTrip()
	wg.Go(func() {
		if a.roundTrip() {
			select {
			case a.answered <- func() {
				a.finishAnnouncement(newest)
				close(done)
			}:
				return
			case <-alive.Done():
			}
		}
		close(done)
	})
}

// announce sends the host keys if the client supports announcements, and reports whether the keys were sent. Only
// OpenSSH and moniker chat support announcements. OpenSSH gets only one announcement, because it exits on a second.
func (a *hostKeyAnnouncer) announce(keys []ssh.Signer) bool {
	v, first := string(a.conn.ssh.ClientVersion()), !a.announced
	a.announced = true
	if !strings.HasPrefix(v, "SSH-2.0-moniker_chat") && !(first && strings.HasPrefix(v, "SSH-2.0-OpenSSH")) {
		return false
	}
	var payload []byte
	for _, k := range keys {
		payload = appendString(payload, k.PublicKey().Marshal())
	}
	a.mayProve = true
	_, _, _ = a.conn.ssh.SendRequest(announceHostKeys, false, payload) // an error means that the connection has closed
	return true
}

// finishAnnouncement records that the client has had its chance to request proof of key, and notifies the sessions.
// It does nothing if a newer key has been offered since.
func (a *hostKeyAnnouncer) finishAnnouncement(key slash.HostKey) {
	a.mu.Lock()
	current := key == a.newest
	a.offerClosed = a.offerClosed || current
	a.mu.Unlock()
	if current {
		for _, s := range a.conn.sessions() {
			s.CheckHostKeys()
		}
	}
}

// handleProofRequest replies with one signature for each key that the client asks for, or refuses the request. ctx
// ends when the server shuts down.
func (a *hostKeyAnnouncer) handleProofRequest(ctx context.Context, wg *sync.WaitGroup, r *ssh.Request) {
	var proofs []byte
	keys := a.conn.srv.hostKeys()
	if a.mayProve {
		proofs = signHostKeyProofs(keys, a.conn.ssh.SessionID(), r.Payload)
	}
	a.mayProve = false
	if r.WantReply {
		_ = r.Reply(proofs != nil, proofs)
	}
	key := a.state().New
	if proofs == nil || !slices.ContainsFunc(keys, func(k ssh.Signer) bool {
		return describeKey(k.PublicKey()) == key && bytes.Contains(r.Payload, k.PublicKey().Marshal())
	}) {
		return
	}
	a.mu.Lock()
	a.proven = true
	a.mu.Unlock()
	done := a.beginRoundTrip()
	wg.Go(func() {
		defer close(done)
		if a.roundTrip() {
			a.recordLearnedKey(ctx, key)
		}
	})
}

// recordLearnedKey records in the cluster state that an admitted client has learned a host key. If the proposal fails,
// the user gets an unnecessary notice at the next login.
func (a *hostKeyAnnouncer) recordLearnedKey(ctx context.Context, key slash.HostKey) {
	c := a.conn
	learn := fsm.LearnHostKey{Key: c.key, HostKey: key.Print, Node: c.srv.NodeName}
	ctx, cancel := context.WithTimeout(ctx, c.srv.Limits.Commit)
	defer cancel()
	// The state of a starting node may be empty, and an empty state admits every key.
	client := c.newClient()
	if c.key.Own().Guest() || client.AwaitCatchUp(ctx, ctx) != nil || client.NotAdmitted() != "" {
		return
	}
	if !fsm.Query(c.srv.View, func(st *fsm.State) bool { return st.KnowsHostKeyAt(learn.Key, learn.HostKey, learn.Node) }) {
		_, _ = c.srv.Cluster.Propose(ctx, learn)
	}
}

// roundTrip waits until the client has handled everything sent to it so far. It returns false if the connection ends
// first.
func (a *hostKeyAnnouncer) roundTrip() bool {
	a.conn.probe <- struct{}{}
	return a.conn.sendProbe()
}

// beginRoundTrip marks the start of a round trip and returns a channel that waitUntilLearned blocks on. The caller
// closes the channel when the round trip ends.
func (a *hostKeyAnnouncer) beginRoundTrip() chan struct{} {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.step = make(chan struct{})
	return a.step
}

// waitUntilLearned blocks while the client is learning a host key, for at most learnKeyTimeout. It is needed because
// OpenSSH exits as soon as its command ends, even if the proof is still in flight.
func (a *hostKeyAnnouncer) waitUntilLearned(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, learnKeyTimeout)
	defer cancel()
	for finished := chan struct{}(nil); ; {
		a.mu.Lock()
		step := a.step
		a.mu.Unlock()
		if step == finished {
			return
		}
		select {
		case <-step:
			finished = step
		case <-ctx.Done():
			return
		}
	}
}

func describeKey(key ssh.PublicKey) slash.HostKey {
	return slash.HostKey{Type: key.Type(), Base64: base64.StdEncoding.EncodeToString(key.Marshal()), Print: id.Fingerprint(ssh.FingerprintSHA256(key))}
}

// signHostKeyProofs returns the signatures for the keys in a request. It returns nil if the request contains an
// unknown key, or more keys than the server has.
func signHostKeyProofs(keys []ssh.Signer, session, request []byte) (proofs []byte) {
	for n := 0; len(request) > 0; n++ {
		var wanted struct {
			Key  []byte
			Rest []byte `ssh:"rest"`
		}
		if n == len(keys) || ssh.Unmarshal(request, &wanted) != nil {
			return nil
		}
		i := slices.IndexFunc(keys, func(k ssh.Signer) bool { return bytes.Equal(k.PublicKey().Marshal(), wanted.Key) })
		if i < 0 {
			return nil
		}
		signed, err := keys[i].Sign(rand.Reader, appendString(appendString(appendString(nil, []byte(proveHostKeys)), session), wanted.Key))
		if err != nil {
			return nil
		}
		proofs, request = appendString(proofs, ssh.Marshal(signed)), wanted.Rest
	}
	return proofs
}

// appendString appends a string as SSH encodes it.
func appendString(b, s []byte) []byte {
	return append(b, ssh.Marshal(struct{ S []byte }{s})...)
}
