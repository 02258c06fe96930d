package archiver

import (
	"context"
	"errors"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"moniker/cluster/internal/base"
	"moniker/cluster/internal/peer"
	"moniker/cluster/internal/replica"
	"moniker/fsm/archival"
	"moniker/fsm/id"
)

const (
	queueBytes = 32 << 20 // by Batch.Cost: about 75,000 short messages
	everything = id.Index(math.MaxUint64)
)

// Archiver is the archive of a running node. Its methods are safe for concurrent use.
type Archiver struct {
	env     *base.Env
	machine *replica.Machine
	store   Store         // nil on a node without an archive
	turn    chan struct{} // holds a value while a goroutine changes the store
	queued  base.Signal   // the queue has changes
	hurry   base.Signal   // a caller waits for them, or they fill a batch
	gap     base.Signal   // there is a new gap
	doubt   base.Signal   // a snapshot waits to learn what the other nodes have
	busy    base.Signal   // so much was queued that the queues of the others may be full
	copied  base.Signal   // rows or erasures have come from elsewhere

	others     atomic.Pointer[Others] // nil until Fill runs
	checkAhead func() error           // calls Check for the store

	mu        sync.Mutex
	coverage  archival.Coverage // as if the queue was written
	applied   id.Index          // by the machine; zero below feature level 3. After a start it lags behind coverage
	revised   id.Index          // the newest entry that has changed or removed a message
	queue     []entry           // oldest first; an entry stays until it is written
	cost      int               // of the queue
	traffic   int               // queued since busy was last poked
	stored    id.Index          // Through of the stored coverage
	builds    int               // see build
	damaged   bool              // the store waits for Rebuild
	damagedAt time.Time         // when it was last found damaged
	failure   error             // of the last change of the store
	search    search
	changed   chan struct{} // closed when a write ends, or search changes

	logged base.Trouble // used with turn
}

// entry is the changes of one entry of the log.
type entry struct {
	after, index id.Index // the entries between them have no changes
	archival.Changes
}

// search records where the filler has looked for the gaps.
type search struct {
	elsewhere  archival.Ranges // other nodes have these entries, also after a crash
	sought     archival.Ranges // this node's log does not have these
	unfillable archival.Ranges // see peer.Archive
	waits      string          // see peer.Archive
}

// New returns an archiver. store is nil on a node without an archive.
func New(env *base.Env, m *replica.Machine, store Store, log raft.LogStore, snapshots raft.SnapshotStore) *Archiver {
	a := &Archiver{
		env: env, machine: m, store: store, turn: make(chan struct{}, 1), changed: make(chan struct{}),
		queued: base.NewSignal(), hurry: base.NewSignal(), gap: base.NewSignal(), doubt: base.NewSignal(), busy: base.NewSignal(),
		copied: base.NewSignal(), checkAhead: func() error { return Check(store, log, snapshots) },
	}
	if store != nil {
		a.coverage = store.Coverage()
		a.stored = a.coverage.Through
	}
	return a
}

// ErrAhead means that the archive has entries that raft's files lack. New entries would get their indexes, and be taken for a replay.
var ErrAhead = errors.New("archive.db is newer than raft.db, so an older copy of that was put back. " +
	"If the other nodes run, remove this node and let it join anew. Otherwise run moniker recover --from-copy")

// Check returns ErrAhead if a store has entries that a log and its snapshots have never had. store may be nil. A node that
// has not received any entry yet may begin with an archive.
func Check(store Store, log raft.LogStore, snapshots raft.SnapshotStore) error {
	last, err := log.LastIndex()
	kept, e := snapshots.List()
	for _, s := range kept {
		last = max(last, s.Index)
	}
	if err = errors.Join(err, e); err == nil && store != nil && last > 0 && uint64(store.Coverage().Through) > last {
		return ErrAhead
	}
	return err
}

// Hooks returns the hooks by which the machine feeds the archive.
func (a *Archiver) Hooks() replica.Archive {
	if a.store == nil {
		return replica.Archive{}
	}
	return replica.Archive{Applied: a.take, Jumped: a.jump, Sync: a.sync}
}

// take queues the changes of an entry.
func (a *Archiver) take(index id.Index, c archival.Changes) {
	a.mu.Lock()
	defer a.mu.Unlock()
	after := a.coverage.Through
	a.reachedLocked(index)
	if index <= after {
		return // the log is replayed after a start
	}
	a.coverage.Through = index
	if c.Len() == 0 && !c.Begins {
		return
	}
	cost := c.Cost()
	if a.cost > 0 && a.cost+cost > queueBytes {
		a.missLocked(archival.Range{After: after, Through: index})
		return
	}
	a.queue, a.cost = append(a.queue, entry{after, index, c}), a.cost+cost
	if c.Revises() {
		a.revised = index
	}
	a.queued.Poke()
	if a.cost >= batchBytes {
		a.hurry.Poke()
	}
	a.traffic += cost
	if a.traffic >= queueBytes/16 {
		a.traffic = 0
		a.busy.Poke()
	}
}

// jump records that a snapshot has replaced the state.
func (a *Archiver) jump(index id.Index) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.reachedLocked(index)
	if index > a.coverage.Through {
		a.missLocked(archival.Range{After: a.coverage.Through, Through: index})
		a.coverage.Through = index
	}
}

// reachedLocked records what the machine has applied.
func (a *Archiver) reachedLocked(index id.Index) {
	if a.applied == 0 {
		a.gap.Poke() // the last process may have left one
	}
	a.applied = index
}

func (a *Archiver) missLocked(r archival.Range) {
	a.coverage.Gaps = a.coverage.Gaps.With(r).Coarse()
	a.gap.Poke()
}

// writtenLocked returns the coverage of what is in the store, and the entries without changes after it.
func (a *Archiver) writtenLocked() archival.Coverage {
	if len(a.queue) == 0 {
		return a.coverage
	}
	return upTo(a.coverage, a.queue[0].after)
}

// upTo returns the part of a coverage up to an entry.
func upTo(c archival.Coverage, index id.Index) archival.Coverage {
	c.Through = index
	return c.Filled(archival.Range{After: index, Through: everything})
}

// notifyLocked wakes the callers of await.
func (a *Archiver) notifyLocked() {
	close(a.changed)
	a.changed = make(chan struct{})
}

// await calls done under the lock until it returns true or an error, and has the queue written meanwhile.
func (a *Archiver) await(ctx context.Context, done func() (bool, error)) error {
	for first := true; ; first = false {
		a.mu.Lock()
		changed := a.changed
		ok, err := done()
		a.mu.Unlock()
		if ok || err != nil {
			return err
		}
		if first { // each turn of Run ends the wait below, so that more pokes would be a busy loop
			a.hurry.Poke()
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		case <-a.env.Stopped().Done():
			return errStopped
		}
	}
}

// awaitFilled returns nil when the archive has no gap that may be filled soon.
func (a *Archiver) awaitFilled(ctx context.Context) error {
	return a.await(ctx, func() (bool, error) { return !a.expectsRowsLocked(), nil })
}

// Report returns the condition of the archive. It does not block.
func (a *Archiver) Report() peer.Archive {
	a.mu.Lock()
	r := a.reportLocked()
	a.mu.Unlock()
	if r.Kept {
		r.Size = a.store.Size()
	}
	return r
}

func (a *Archiver) reportLocked() peer.Archive {
	if a.applied == 0 {
		return peer.Archive{}
	}
	r := peer.Archive{Kept: true, Coverage: a.writtenLocked(), Stored: a.stored, Queued: uint64(a.cost * 100 / queueBytes)}
	r.Gaps = a.coverage.Gaps
	if a.damaged { // only the repair shows what is left
		r.Gaps = r.Gaps.With(archival.Range{Through: a.coverage.Through})
		r.Stored = 0
	}
	if lacks := r.Lacks(); len(lacks) > 0 {
		r.Sought = a.search.sought.Within(lacks)
		r.Unfillable = a.search.unfillable.Within(lacks)
		r.Waits = a.search.waits
	}
	if a.failure != nil {
		r.Trouble = a.failure.Error()
		if !r.Complete() {
			r.Waits = errUnwritten.Error()
		}
	}
	return r
}

// Close closes the store. Run must have returned.
func (a *Archiver) Close() error {
	if a.store == nil {
		return nil
	}
	return a.store.Close()
}
