package outbox

import (
	"sync"
	"time"

	"moniker/cluster/internal/base"
	"moniker/fsm"
	"moniker/fsm/id"
)

// maxHold is the longest time that Backpressure holds a command back.
const maxHold = 10 * time.Second

// Backpressure holds messages back while the archives cannot keep up, and refuses them immediately while the disks
// are full. A held message has no sequence number yet, so it does not delay logins or admin commands. The commands of
// each session stay in order. The zero value lets everything through.
type Backpressure struct {
	mu       sync.Mutex
	reason   error // ErrBusy or ErrDiskFull while backpressure applies, otherwise nil
	held     []heldCommand
	sessions map[id.Session]bool // sessions that have a held command
	since    time.Time           // when the oldest held command arrived
}

type heldCommand struct {
	isMessage bool
	propose   func()
	done      func(fsm.Answer, error)
}

// Propose adds a session's command to the stream s, unless it must be held back or refused. A command fails with
// ErrBusy if it is held for too long or if MaxQueued commands are already held.
func (b *Backpressure) Propose(s *Stream, session id.Session, c fsm.Command, done func(fsm.Answer, error)) {
	message := growsArchive(c)
	b.mu.Lock()
	refuses := message && b.reason == base.ErrDiskFull
	holds := b.sessions[session] || (message && b.reason == base.ErrBusy)
	full := len(b.held) >= MaxQueued
	if holds && !full {
		if b.sessions == nil {
			b.sessions, b.since = map[id.Session]bool{}, time.Now()
		}
		b.sessions[session] = true
		b.held = append(b.held, heldCommand{message, func() { s.Propose(session.Incarnation, c, false, done) }, done})
	}
	b.mu.Unlock()
	switch {
	case !holds && refuses:
		done(fsm.Answer{}, base.ErrDiskFull)
	case !holds:
		s.Propose(session.Incarnation, c, false, done)
	case full:
		done(fsm.Answer{}, base.ErrBusy)
	}
}

// growsArchive reports whether a user could make the archives grow by repeating the command. It returns true for a
// command that sets a room's retention period, because that command adds an erasure record even if the room has no
// messages.
func growsArchive(c fsm.Command) bool {
	switch c := c.(type) {
	case fsm.Post, fsm.React:
		return true
	case fsm.Amend:
		return c.Text != ""
	case fsm.RoomRetain:
		return c.Retention != 0
	}
	return false
}

// SetReason turns backpressure on or off. ErrBusy holds messages back, ErrDiskFull refuses them, and nil lets them
// through. Only one goroutine may call SetReason. It must keep calling while backpressure is on, so that held
// commands time out.
func (b *Backpressure) SetReason(reason error) {
	busy := reason == base.ErrBusy
	for {
		b.mu.Lock()
		b.reason = reason
		waiting := b.held
		if busy && time.Since(b.since) < maxHold {
			b.mu.Unlock()
			return
		}
		b.held = nil
		if len(waiting) == 0 || busy {
			b.sessions = nil // cleared last, so that no new command overtakes the held commands proposed below
		}
		b.mu.Unlock()
		for _, h := range waiting {
			if busy || (reason != nil && h.isMessage) {
				h.done(fsm.Answer{}, reason)
			} else {
				h.propose()
			}
		}
		if len(waiting) == 0 || busy {
			return
		}
	}
}

// RefusesMessages reports whether messages are refused because of full disks.
func (b *Backpressure) RefusesMessages() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.reason == base.ErrDiskFull
}
