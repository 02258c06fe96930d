package outbox

import (
	"sync"
	"time"

	"moniker/cluster/internal/base"
	"moniker/fsm"
	"moniker/fsm/id"
)

// maxHold is how long a command waits at the gate.
const maxHold = 10 * time.Second

// Gate holds messages back before they get a number, while the archives do not keep up. Logins and
// operators' commands pass, because they do not wait behind a number. A session's commands keep their order.
// While the disks are full it refuses messages at once. The zero value is open.
type Gate struct {
	mu       sync.Mutex
	reason   error // why it is closed; nil while it is open
	held     []held
	sessions map[id.Session]bool // that have a command in held
	since    time.Time           // when the first one came
}

type held struct {
	message bool
	propose func()
	done    func(fsm.Answer, error)
}

// Propose is Stream.Propose for a command of a session. A command that is held for too long, or beyond
// MaxQueued others, gets ErrBusy.
func (g *Gate) Propose(s *Stream, session id.Session, c fsm.Command, done func(fsm.Answer, error)) {
	message := fillsArchive(c)
	g.mu.Lock()
	refuses := message && g.reason == base.ErrDiskFull
	holds := g.sessions[session] || (message && g.reason == base.ErrBusy)
	full := len(g.held) >= MaxQueued
	if holds && !full {
		if g.sessions == nil {
			g.sessions, g.since = map[id.Session]bool{}, time.Now()
		}
		g.sessions[session] = true
		g.held = append(g.held, held{message, func() { s.Propose(session.Incarnation, c, false, done) }, done})
	}
	g.mu.Unlock()
	switch {
	case !holds && refuses:
		done(fsm.Answer{}, base.ErrDiskFull)
	case !holds:
		s.Propose(session.Incarnation, c, false, done)
	case full:
		done(fsm.Answer{}, base.ErrBusy)
	}
}

// fillsArchive reports whether a user can repeat a command to make the archives grow. A room with an age leaves an erasure, even
// if it has had no message.
func fillsArchive(c fsm.Command) bool {
	switch c := c.(type) {
	case fsm.Post, fsm.React:
		return true
	case fsm.Amend:
		return c.Text != ""
	case fsm.RoomRetain:
		return c.Keeps != 0
	}
	return false
}

// Hold closes the gate for a reason, which is ErrBusy or ErrDiskFull, or opens it with nil. One goroutine calls it, and
// again and again while the gate is closed.
func (g *Gate) Hold(reason error) {
	busy := reason == base.ErrBusy
	for {
		g.mu.Lock()
		g.reason = reason
		waiting := g.held
		if busy && time.Since(g.since) < maxHold {
			g.mu.Unlock()
			return
		}
		g.held = nil
		if len(waiting) == 0 || busy {
			g.sessions = nil // not before, so that no command overtakes those that are proposed below
		}
		g.mu.Unlock()
		for _, h := range waiting {
			if busy || (reason != nil && h.message) {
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

// Refuses reports whether messages are refused because of full disks.
func (g *Gate) Refuses() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.reason == base.ErrDiskFull
}
