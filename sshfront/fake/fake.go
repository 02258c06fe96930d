// Package fake has the test doubles that the tests of sshfront and of its sessions share.
package fake

import (
	"crypto/ed25519"
	"crypto/sha256"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/turn"
	"moniker/sshfront/internal/ops"
)

// Patience is how long a test waits for what must come. It is long, because the machine may
// be busy with other tests.
const Patience = time.Minute

// Born returns when the clusters of tests begin.
func Born() time.Time { return time.Date(2026, 1, 6, 10, 30, 0, 0, time.UTC) }

// Feed is the events of a cluster, in order. It keeps all of them, unless a test makes it lose
// some. Its zero value is ready for use.
type Feed struct {
	mu     sync.Mutex
	events []turn.Event
	lost   uint64
	wakes  map[int]func()
	n      int
	muted  bool
	head   uint64 // up to which there are events for readers while it is muted
}

// Publish adds events.
func (r *Feed) Publish(events []turn.Event) {
	r.mu.Lock()
	r.events = append(r.events, events...)
	r.mu.Unlock()
}

// Wake wakes all readers, unless the feed is muted.
func (r *Feed) Wake() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, f := range r.wakes {
		if !r.muted {
			f()
		}
	}
}

// Mute keeps what is published from now on from all readers, until it is called with false.
func (r *Feed) Mute(on bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.muted, r.head = on, r.lost+uint64(len(r.events))
}

// Lose drops all events. A reader who has not read them never will.
func (r *Feed) Lose() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.lost += uint64(len(r.events))
	r.events = nil
}

// Head returns the cursor after the newest event.
func (r *Feed) Head() uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.headLocked()
}

func (r *Feed) headLocked() uint64 {
	if r.muted {
		return r.head
	}
	return r.lost + uint64(len(r.events))
}

// Next returns events after a cursor, the cursor after them, and how many were lost.
func (r *Feed) Next(after uint64, limit int) (events []turn.Event, next uint64, skipped int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	head := r.headLocked()
	if after >= head || r.lost > head {
		return nil, after, 0
	}
	if after < r.lost {
		skipped, after = int(r.lost-after), r.lost
	}
	rest := r.events[after-r.lost:]
	rest = rest[:min(limit, len(rest), int(head-after))]
	return slices.Clip(rest), after + uint64(len(rest)), skipped
}

// Since returns the cursor after an event, and whether no later event was lost.
func (r *Feed) Since(e id.Event) (cursor uint64, whole bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	before := 0
	for before < len(r.events) && !r.events[before].ID.After(e) {
		before++
	}
	return r.lost + uint64(before), before > 0
}

// Watch calls wake when there is more.
func (r *Feed) Watch(wake func()) (stop func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.n++
	n := r.n
	if r.wakes == nil {
		r.wakes = map[int]func(){}
	}
	r.wakes[n] = wake
	return func() {
		r.mu.Lock()
		delete(r.wakes, n)
		r.mu.Unlock()
	}
}

// Skip drops all events and n more, as a node does that takes a snapshot.
func (r *Feed) Skip(n uint64) {
	if n == 0 {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.lost += uint64(len(r.events)) + n
	r.events = nil
}

// Tape is what was written to it so far.
type Tape struct {
	mu   sync.Mutex
	b    strings.Builder // String does not copy its text
	more chan struct{}
}

// Write adds to the tape.
func (p *Tape) Write(b []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.more != nil {
		close(p.more)
		p.more = nil
	}
	return p.b.Write(b)
}

// String returns what was written.
func (p *Tape) String() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.b.String()
}

// Await waits until ok accepts what was written, or for Patience.
func (p *Tape) Await(ok func(string) bool) (string, bool) {
	late := time.After(Patience)
	for {
		p.mu.Lock()
		s := p.b.String()
		if p.more == nil {
			p.more = make(chan struct{})
		}
		more := p.more
		p.mu.Unlock()
		if ok(s) {
			return s, true
		}
		select {
		case <-more:
		case <-late:
			return s, false
		}
	}
}

// Clear forgets what was written.
func (p *Tape) Clear() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.b.Reset()
}

// Len returns how many bytes were written.
func (p *Tape) Len() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.b.Len()
}

// Name returns a name as users type it, and panics if it is not one.
func Name(typed string) lease.Nick {
	n, err := ops.Name(typed)
	if err != nil {
		panic(err)
	}
	return n
}

// Key returns a key that is the same for the same name.
func Key(name string) ssh.Signer {
	seed := sha256.Sum256([]byte(name))
	s, err := ssh.NewSignerFromKey(ed25519.NewKeyFromSeed(seed[:]))
	if err != nil {
		panic(err)
	}
	return s
}

// ID returns the identity of Key(name).
func ID(name string) id.Identity { return id.Identity(ssh.FingerprintSHA256(Key(name).PublicKey())) }
