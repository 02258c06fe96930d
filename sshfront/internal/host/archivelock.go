package host

import (
	"context"
	"sync"

	"moniker/fsm/archival"
	"moniker/fsm/id"
)

// archiveLocks limits each user to one archive read at a time, across all their connections. The archive has few
// readers, and one user must not occupy them all.
type archiveLocks struct {
	mu     sync.Mutex
	byUser map[id.Identity]*archiveLock // only users who are reading or waiting
}

// archiveLock is a reference-counted lock on one user's archive reads.
type archiveLock struct {
	held chan struct{} // contains a value while a page is being read
	refs int
}

// adjustRefCount adds delta to the reference count of a user's lock and returns the lock.
func (l *archiveLocks) adjustRefCount(who id.Identity, delta int) *archiveLock {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.byUser[who] == nil {
		l.byUser[who] = &archiveLock{held: make(chan struct{}, 1)}
	}
	lock := l.byUser[who]
	lock.refs += delta
	if lock.refs == 0 {
		delete(l.byUser, who)
	}
	return lock
}

// serializedArchive is an Archive that runs one user's queries one at a time.
type serializedArchive struct {
	host *Host
	who  id.Identity
}

// serializedArchiveForUser returns an Archive that runs the given user's queries one at a time, or nil if the node
// has no archive.
func (h *Host) serializedArchiveForUser(who id.Identity) Archive {
	if h.Archive == nil {
		return nil
	}
	return serializedArchive{h, who}
}

// Select implements Archive.
func (a serializedArchive) Select(ctx context.Context, q archival.Query) (archival.Page, error) {
	lock := a.host.archiveLocks.adjustRefCount(a.who, 1)
	defer a.host.archiveLocks.adjustRefCount(a.who, -1)
	select {
	case lock.held <- struct{}{}:
		defer func() { <-lock.held }()
		return a.host.Archive.Select(ctx, q)
	case <-ctx.Done():
		return archival.Page{}, ctx.Err()
	}
}
