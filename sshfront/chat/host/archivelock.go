package host

import (
	"context"
	"sync"

	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/sshfront/chat/chathistory"
)

// serializedArchive is an Archive that runs one user's queries one at a time, across all their connections. The
// archive has few readers, and one user must not occupy them all.
type serializedArchive struct {
	host *Host
	who  id.Identity
}

// serializedArchiveForUser returns an Archive that runs the given user's queries one at a time.
func (h *Host) serializedArchiveForUser(who id.Identity) chathistory.Archive {
	return serializedArchive{h, who}
}

// Select implements Archive.
func (a serializedArchive) Select(ctx context.Context, q archival.Query) (archival.Page, error) {
	unlock, err := a.host.archiveLocks.lock(ctx, a.who)
	if err != nil {
		return archival.Page{}, err
	}
	defer unlock()
	return a.host.Archive.Select(ctx, q)
}

// userLocks has one lock for each user. Its holder may wait and do I/O. The zero value is ready to use.
type userLocks struct {
	mu     sync.Mutex
	byUser map[id.Identity]*userLock // only the locks that are held or awaited
}

type userLock struct {
	held chan struct{} // contains a value while the lock is held
	refs int
}

// lock acquires a user's lock and returns a function that releases it. Callers get the lock in the order in which they
// began to wait. lock returns the error of ctx if ctx ends first.
func (l *userLocks) lock(ctx context.Context, who id.Identity) (unlock func(), err error) {
	lock := l.adjustRefCount(who, 1)
	select {
	case lock.held <- struct{}{}:
		return func() {
			<-lock.held
			l.adjustRefCount(who, -1)
		}, nil
	case <-ctx.Done():
		l.adjustRefCount(who, -1)
		return nil, ctx.Err()
	}
}

// adjustRefCount adds delta to the reference count of a user's lock and returns the lock.
func (l *userLocks) adjustRefCount(who id.Identity, delta int) *userLock {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.byUser == nil {
		l.byUser = map[id.Identity]*userLock{}
	}
	if l.byUser[who] == nil {
		l.byUser[who] = &userLock{held: make(chan struct{}, 1)}
	}
	lock := l.byUser[who]
	lock.refs += delta
	if lock.refs == 0 {
		delete(l.byUser, who)
	}
	return lock
}
