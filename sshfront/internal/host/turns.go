package host

import (
	"context"
	"sync"

	"moniker/fsm/archival"
	"moniker/fsm/id"
)

// turns lets each user read one page of the archive at a time, through all their connections. The archive has
// few readers, and a user must not occupy them all.
type turns struct {
	mu      sync.Mutex
	reading map[id.Identity]*userTurn // only the users who read or wait
}

// userTurn is the right of one user to read.
type userTurn struct {
	taken   chan struct{} // has a value while a page is read
	callers int
}

// count adds to the callers of a user's turn, and returns it.
func (t *turns) count(who id.Identity, add int) *userTurn {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.reading[who] == nil {
		t.reading[who] = &userTurn{taken: make(chan struct{}, 1)}
	}
	own := t.reading[who]
	own.callers += add
	if own.callers == 0 {
		delete(t.reading, who)
	}
	return own
}

// inTurn is the archive as one user reads it.
type inTurn struct {
	host *Host
	who  id.Identity
}

// archiveOf returns the archive for a user, or nil if the node has none.
func (h *Host) archiveOf(who id.Identity) Archive {
	if h.Archive == nil {
		return nil
	}
	return inTurn{h, who}
}

// Select implements Archive.
func (a inTurn) Select(ctx context.Context, q archival.Query) (archival.Page, error) {
	own := a.host.turns.count(a.who, 1)
	defer a.host.turns.count(a.who, -1)
	select {
	case own.taken <- struct{}{}:
		defer func() { <-own.taken }()
		return a.host.Archive.Select(ctx, q)
	case <-ctx.Done():
		return archival.Page{}, ctx.Err()
	}
}
