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
	"moniker/sshfront/chat"
)

// Patience is the timeout with which tests wait for an expected event. It is long because the machine may be busy
// with other tests.
const Patience = time.Minute

// Born returns the fixed wall time at which test clusters start.
func Born() time.Time { return time.Date(2026, 1, 6, 10, 30, 0, 0, time.UTC) }

// Feed is an in-memory feed of cluster events. It retains all events unless a test drops them. The zero value is
// ready to use.
type Feed struct {
	mu     sync.Mutex
	events []turn.Event
	lost   uint64
	wakes  map[int]func()
	n      int
	muted  bool
	head   uint64 // the head that readers see while the feed is muted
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

// Mute hides newly published events from all readers, until it is called with false.
func (r *Feed) Mute(on bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.muted, r.head = on, r.lost+uint64(len(r.events))
}

// Lose drops all events, so that a reader that has not read them yet misses them.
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

// Since returns the cursor just after an event, and reports whether all later events are still available.
func (r *Feed) Since(e id.Event) (cursor uint64, complete bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	before := 0
	for before < len(r.events) && !r.events[before].ID.After(e) {
		before++
	}
	return r.lost + uint64(before), before > 0
}

// Watch registers a callback that the Wake method calls to signal new events. The returned function unregisters the
// callback.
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

// Skip drops all events and skips n more, as a node does when it installs a snapshot. It does nothing if n is zero.
func (r *Feed) Skip(n uint64) {
	if n == 0 {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.lost += uint64(len(r.events)) + n
	r.events = nil
}

// Tape is an io.Writer that records everything written to it. It is safe for concurrent use.
type Tape struct {
	mu   sync.Mutex
	b    strings.Builder // a Builder, so that String does not copy the text
	more chan struct{}
}

// Write appends b to the recorded text.
func (p *Tape) Write(b []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.more != nil {
		close(p.more)
		p.more = nil
	}
	return p.b.Write(b)
}

// String returns the recorded text.
func (p *Tape) String() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.b.String()
}

// Await waits until ok returns true for the recorded text, or until the Patience timeout. It returns the text and
// reports whether ok accepted it.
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

// Clear discards the recorded text.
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

// Name parses a nickname, and panics if it is invalid.
func Name(typed string) lease.Nick {
	n, err := chat.ParseNewNick(typed)
	if err != nil {
		panic(err)
	}
	return n
}

// Key returns an SSH key derived deterministically from name.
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
