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
	"moniker/sshfront/chat"
	"moniker/sshfront/internal/host"
)

// Requests of OpenSSH by which clients learn all keys of a server, so that it can change the one
// that it shows. OpenSSH describes them in its file PROTOCOL.
const (
	announceHostKeys = "hostkeys-00@openssh.com"
	proveHostKeys    = "hostkeys-prove-00@openssh.com"
)

// learnTime is how long the end of a command waits for its client to learn a new host key.
const learnTime = 2 * time.Second

// keysCurrentAfter is how long a node serves before it announces that there is no next key. OpenSSH deletes each
// key that an announcement lacks, and a node that was away may have missed a rotation. By then it has asked the
// other nodes several times.
const keysCurrentAfter = 30 * time.Second

// keyOffers offers new host keys to the client of one connection, and finds out whether it learns them.
//
// A client asks for the proof of a key before it records it, and it handles requests in their order. So it
// has missed a key if it answers a request that follows the announcement without having asked. It counts as
// having recorded the key if it answers a request that follows the proof. That is wrong if its user refuses
// the key at the question of "UpdateHostKeys ask", which a server cannot see.
//
// The connection's loop calls offer and prove. Any goroutine may call state and await.
type keyOffers struct {
	conn     *conn
	shown    chat.HostKey
	changed  host.Signal // the server has other keys
	answered chan func() // the loop calls these after the requests that have arrived

	announced bool // the first announcement was sent or left out
	mayProve  bool // a client may ask once for each announcement

	mu      sync.Mutex
	newest  chat.HostKey  // that was offered; zero if there was none but shown
	settled bool          // the client has had its chance to ask for newest
	proven  bool          // it has asked
	step    chan struct{} // closed when the last step of learning is over; nil if there was none
}

func newKeyOffers(c *conn, shown ssh.PublicKey) *keyOffers {
	return &keyOffers{conn: c, shown: describeKey(shown), changed: host.NewSignal(), answered: make(chan func()), mayProve: true}
}

// state returns what a session may know of the host keys.
func (o *keyOffers) state() chat.HostKeys {
	o.mu.Lock()
	defer o.mu.Unlock()
	return chat.HostKeys{Shown: o.shown, New: o.newest, Missed: o.settled && !o.proven}
}

// offer announces the server's keys if the client takes that. If the client then misses a new key, its
// sessions show a notice. alive ends with the connection.
func (o *keyOffers) offer(alive context.Context, wg *sync.WaitGroup) {
	keys := o.conn.srv.hostKeys()
	newest := describeKey(keys[len(keys)-1].PublicKey())
	if newest == o.shown || newest == o.state().New {
		if h := o.conn.srv.Health(); !o.announced && h.Standing == host.Serving && h.For >= keysCurrentAfter {
			o.announce(keys) // by which OpenSSH forgets a retired key
		}
		o.announced = true
		return
	}
	o.mu.Lock()
	o.newest = newest
	o.settled = false
	o.proven = false
	o.mu.Unlock()
	if !o.announce(keys) {
		o.settle(newest)
		return
	}
	done := o.beginStep()
	wg.Go(func() {
		if o.roundTrip() {
			select {
			case o.answered <- func() {
				o.settle(newest)
				close(done)
			}:
				return
			case <-alive.Done():
			}
		}
		close(done)
	})
}

// announce sends the keys, and reports whether the client takes them. Only OpenSSH and moniker chat do, and
// OpenSSH only once: a second announcement ends it.
func (o *keyOffers) announce(keys []ssh.Signer) bool {
	v, first := string(o.conn.ssh.ClientVersion()), !o.announced
	o.announced = true
	if !strings.HasPrefix(v, "SSH-2.0-moniker_chat") && !(first && strings.HasPrefix(v, "SSH-2.0-OpenSSH")) {
		return false
	}
	var payload []byte
	for _, k := range keys {
		payload = appendString(payload, k.PublicKey().Marshal())
	}
	o.mayProve = true
	_, _, _ = o.conn.ssh.SendRequest(announceHostKeys, false, payload) // an error means that the connection is over
	return true
}

// settle ends the client's chance to ask for a key.
func (o *keyOffers) settle(key chat.HostKey) {
	o.mu.Lock()
	current := key == o.newest
	o.settled = o.settled || current
	o.mu.Unlock()
	if current {
		for _, s := range o.conn.sessions() {
			s.CheckHostKeys()
		}
	}
}

// prove answers with one signature for each key that the client asks for, or refuses. ctx ends when the
// server is to stop.
func (o *keyOffers) prove(ctx context.Context, wg *sync.WaitGroup, r *ssh.Request) {
	var proofs []byte
	keys := o.conn.srv.hostKeys()
	if o.mayProve {
		proofs = prove(keys, o.conn.ssh.SessionID(), r.Payload)
	}
	o.mayProve = false
	if r.WantReply {
		_ = r.Reply(proofs != nil, proofs)
	}
	key := o.state().New
	if proofs == nil || !slices.ContainsFunc(keys, func(k ssh.Signer) bool {
		return describeKey(k.PublicKey()) == key && bytes.Contains(r.Payload, k.PublicKey().Marshal())
	}) {
		return
	}
	o.mu.Lock()
	o.proven = true
	o.mu.Unlock()
	done := o.beginStep()
	wg.Go(func() {
		defer close(done)
		if o.roundTrip() {
			o.record(ctx, key)
		}
	})
}

// record has the cluster remember that the client has learned a key. If that fails, its user gets a
// needless notice at the next login.
func (o *keyOffers) record(ctx context.Context, key chat.HostKey) {
	c := o.conn
	learn := fsm.LearnHostKey{Key: c.key, HostKey: key.Print, Node: c.srv.NodeName}
	needless := c.key.Own().Guest() || c.srv.NewClient(c.key, c.ssh.User(), c.net.RemoteAddr()).NotAdmitted() != ""
	c.srv.View(func(st *fsm.State) {
		needless = needless || st.Level() < learn.Kind().Level() || st.KnowsHostKeyAt(learn.Key, learn.HostKey, learn.Node)
	})
	if !needless {
		ctx, cancel := context.WithTimeout(ctx, c.srv.Limits.Commit)
		defer cancel()
		_, _ = c.srv.Cluster.Propose(ctx, learn)
	}
}

// roundTrip waits until the client has handled all that was sent to it. It reports false if the
// connection ends before.
func (o *keyOffers) roundTrip() bool {
	o.conn.probe <- struct{}{}
	return o.conn.sendProbe()
}

// beginStep returns a channel that await waits for. The caller closes it.
func (o *keyOffers) beginStep() chan struct{} {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.step = make(chan struct{})
	return o.step
}

// await waits while the client is learning a key, for learnTime at most. OpenSSH exits with its command,
// also if the proof is still in flight.
func (o *keyOffers) await(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, learnTime)
	defer cancel()
	for over := chan struct{}(nil); ; {
		o.mu.Lock()
		step := o.step
		o.mu.Unlock()
		if step == over {
			return
		}
		select {
		case <-step:
			over = step
		case <-ctx.Done():
			return
		}
	}
}

func describeKey(key ssh.PublicKey) chat.HostKey {
	return chat.HostKey{Type: key.Type(), Base64: base64.StdEncoding.EncodeToString(key.Marshal()), Print: id.Fingerprint(ssh.FingerprintSHA256(key))}
}

// prove returns the signatures for the keys in a request. It returns nil if one of them is none of
// the server's, or if there are more than the server has.
func prove(keys []ssh.Signer, session, request []byte) (proofs []byte) {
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
