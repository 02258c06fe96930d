package replica

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"moniker/cluster/internal/base"
	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/fsm/member"
	"moniker/fsm/setting"
	"moniker/fsm/turn"
)

// Hooks are called by the goroutine that applies entries, without the machine's lock. They must not
// block. Each may be nil.
type Hooks struct {
	Committed      func([]*raft.Log) // called after each batch of entries of any type, before the Applied hook
	Applied        func(fsm.Outcome) // called for each entry with commands
	ServersChanged func()            // called after a batch that changed raft's configuration
	Restored       func()            // called after a snapshot has replaced the state

	Archive Archive
}

// Archive holds the hooks that connect the machine to the node's archive. Either all hooks are set or none is.
// They are called from feature level 3 on.
type Archive struct {
	// Applied and Jumped are called under the machine's lock, so the archive is notified of each change before any
	// reader of the state can see the change.
	Applied func(id.Index, archival.Changes) // called for each entry with commands
	Jumped  func(id.Index)                   // called when a snapshot replaces the state
	// Sync makes the archive durable up to the given index before a snapshot is written. It may block. If it fails,
	// the snapshot is canceled and the log is retained.
	Sync func(id.Index) error
}

// Machine implements raft.FSM. It wraps fsm.State with a lock and the event feed, and wakes callers that are waiting
// for an entry.
type Machine struct {
	// Hooks must be set before raft starts.
	Hooks Hooks

	env      *base.Env
	feed     *Feed
	summary  atomic.Pointer[Summary]
	mismatch base.Signal

	mu        sync.RWMutex
	state     *fsm.State
	failed    error // the error that stopped the replica; once it is set, no more entries are applied
	lastSeen  lastSeen
	lastStamp time.Duration // when cluster time last advanced on this node, on the boot clock
	growth    logGrowth

	restoreError error // error of the last failed snapshot restore; read during raft startup

	entries, messages, snapshots atomic.Int64 // counters returned by Counts

	waitMu  sync.Mutex
	waiters chan struct{} // closed when the next entries are applied
}

// Summary is a copy of selected state fields as of the last applied batch. It can be read without the state lock,
// because the code that handles raft messages and connections must never wait for that lock.
type Summary struct {
	Members         []member.Member // shared, so callers must not change it
	Applied         id.Index
	Level           uint64
	Time            id.Time
	Check           fsm.Check
	NextDeadline    id.Time // the next deadline in the state, such as a lease expiry; valid only if HasDeadline is true
	HasDeadline     bool
	NeedsTimestamps bool // the leader must commit timestamps even when idle; see fsm.State.NeedsTimestamps

	LiveLeases int           // number of nodes whose incarnation is live
	LeaseTTL   time.Duration // the lease.ttl setting

	LastErasureIndex id.Index      // index of the latest entry that erased or replaced text; zero if there is none
	EraseWithin      time.Duration // the erase.within setting; zero below feature level 3
}

// Result is the response of raft's future for an applied entry. It has the term in which
// the entry was appended.
type Result struct{ Term uint64 }

// New returns a machine with an empty state.
func New(env *base.Env) *Machine {
	m := &Machine{env: env, state: fsm.New(), lastSeen: newLastSeen(), feed: newFeed(), mismatch: base.NewSignal(), waiters: make(chan struct{})}
	m.summary.Store(&Summary{Level: m.state.Level()})
	return m
}

// Run wakes the readers of the feed until ctx ends.
func (m *Machine) Run(ctx context.Context) { m.feed.run(ctx) }

// Feed returns the events that the machine has applied.
func (m *Machine) Feed() *Feed { return m.feed }

// View calls f with the state under a read lock. f must be short and copy what it needs.
// It must not block or keep a reference to the state.
func (m *Machine) View(f func(*fsm.State)) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	f(m.state)
}

// EstimateTime returns the state's cluster time plus the local time that has passed since it last advanced. The
// estimate lags by the time that the entry took to be applied here, and it can go backwards.
func (m *Machine) EstimateTime() time.Duration {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return base.Duration(m.state.Time().Sub(0)) + m.env.Clock.Boot() - m.lastStamp
}

// Image returns an image of the state. It takes microseconds.
func (m *Machine) Image() *fsm.Image {
	image, _ := m.ImageWithIndex()
	return image
}

// ImageWithIndex returns an image of the state and the index of the last entry that it includes.
func (m *Machine) ImageWithIndex() (*fsm.Image, id.Index) {
	m.mu.Lock() // taking an image marks the rows as shared
	defer m.mu.Unlock()
	return m.state.Image(), m.state.Applied()
}

// Summary returns the newest summary. It takes no lock.
func (m *Machine) Summary() Summary { return *m.summary.Load() }

// HashMismatch returns a channel that is signaled when the hash stamped into an entry does not match this node's
// state.
func (m *Machine) HashMismatch() <-chan struct{} { return m.mismatch }

// RestoreError returns the error of the last failed snapshot restore, or nil. It is used to explain why raft failed
// to start.
func (m *Machine) RestoreError() error { return m.restoreError }

// Counts returns how many entries and users' messages were applied, how many snapshots were written,
// and how many events the readers of the feed have missed.
func (m *Machine) Counts() (entries, messages, snapshots, missed int64) {
	return m.entries.Load(), m.messages.Load(), m.snapshots.Load(), m.feed.lost.Load()
}

// Apply implements raft.FSM.
func (m *Machine) Apply(l *raft.Log) any { return m.ApplyBatch([]*raft.Log{l})[0] }

// ApplyBatch implements raft.BatchingFSM. Raft passes it both command entries and configuration entries, but never
// no-ops or barriers. In an idle cluster, the machine's applied index may therefore be lower than raft's.
func (m *Machine) ApplyBatch(logs []*raft.Log) []any {
	results := make([]any, 0, len(logs))
	for part := range slices.Chunk(logs, maxEntriesLocked) {
		results = append(results, m.apply(part)...)
	}
	return results
}

// maxEntriesLocked limits how many entries are applied per lock acquisition, so that raft's larger batches do not
// block readers for long.
const maxEntriesLocked = 64

// apply applies entries under one lock, and returns their results.
func (m *Machine) apply(logs []*raft.Log) []any {
	results := make([]any, len(logs))
	outcomes := make([]fsm.Outcome, 0, len(logs))
	serversChanged := false
	m.mu.Lock()
	for i, l := range logs {
		m.growth.length += int64(len(l.Data)) + entryCost
		serversChanged = serversChanged || l.Type == raft.LogConfiguration
		if l.Type != raft.LogCommand || m.failed != nil {
			continue // a nil result stops a batcher that is waiting for the entry
		}
		out, err := m.state.Apply(id.Index(l.Index), l.Term, l.Data)
		if errors.As(err, new(fsm.Diverged)) {
			m.mismatch.Notify() // do not halt yet, because the leader that stamped the hash may be the node that diverged
			out, err = m.state.ApplyUnchecked(id.Index(l.Index), l.Term, l.Data)
		}
		if err != nil {
			m.failed = err
			break
		}
		results[i] = Result{l.Term}
		m.feed.publish(out.Events)
		if m.hasArchiveLocked() {
			m.Hooks.Archive.Applied(id.Index(l.Index), out.Archive)
		}
		m.lastSeen.recordEntry(out, m.state.Time())
		outcomes = append(outcomes, out)
	}
	m.updateSummaryLocked()
	failed := m.failed
	m.mu.Unlock()

	m.countAndRunHooks(logs, outcomes, serversChanged)
	m.feed.notifyWatchers()
	m.WakeWaiters()
	if failed != nil {
		m.env.Halt(failed)
	}
	return results
}

func (m *Machine) hasArchiveLocked() bool {
	return m.Hooks.Archive.Applied != nil && m.state.HasArchive()
}

// countAndRunHooks updates the counters and calls the hooks for a batch of applied entries.
func (m *Machine) countAndRunHooks(logs []*raft.Log, outcomes []fsm.Outcome, serversChanged bool) {
	if m.Hooks.Committed != nil {
		m.Hooks.Committed(logs)
	}
	m.entries.Add(int64(len(outcomes)))
	for _, out := range outcomes {
		for _, e := range out.Events {
			if e.Kind == turn.Said {
				m.messages.Add(1)
			}
		}
		if m.Hooks.Applied != nil {
			m.Hooks.Applied(out)
		}
	}
	if serversChanged && m.Hooks.ServersChanged != nil {
		m.Hooks.ServersChanged()
	}
}

func (m *Machine) updateSummaryLocked() {
	s := m.state
	if s.Time() != m.Summary().Time {
		m.lastStamp = m.env.Clock.Boot()
	}
	sum := Summary{Members: s.Members().Members(), Applied: s.Applied(), Level: s.Level(), Time: s.Time(), Check: s.Check(), NeedsTimestamps: s.NeedsTimestamps()}
	sum.NextDeadline, sum.HasDeadline = s.Due()
	sum.LastErasureIndex, sum.EraseWithin = s.Erased(), base.Duration(s.Settings().Span(setting.EraseWithin))
	sum.LiveLeases, sum.LeaseTTL = len(m.lastSeen.nodes), base.Duration(s.Settings().Span(setting.LeaseTTL))
	m.summary.Store(&sum)
}

// WakeWaiters wakes all goroutines that wait on the channel returned by Changed. Call it after changing a condition
// that those goroutines wait for but that is not part of the replicated state.
func (m *Machine) WakeWaiters() {
	m.waitMu.Lock()
	close(m.waiters)
	m.waiters = make(chan struct{})
	m.waitMu.Unlock()
}

// Changed returns a channel that is closed after the next entries are applied. To wait for
// a change, call it before reading the state.
func (m *Machine) Changed() <-chan struct{} {
	m.waitMu.Lock()
	defer m.waitMu.Unlock()
	return m.waiters
}

// AwaitIndex waits until the entry at index is applied here.
func (m *Machine) AwaitIndex(ctx context.Context, index id.Index) error {
	for {
		changed := m.Changed()
		if m.Summary().Applied >= index {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// Snapshot implements raft.FSM. It takes microseconds, because the rows are shared and not
// copied.
func (m *Machine) Snapshot() (raft.FSMSnapshot, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.failed != nil {
		return nil, fmt.Errorf("this replica has stopped and takes no snapshot: %w", m.failed)
	}
	length := m.growth.length
	index := m.state.Applied()
	sync := func() error { return nil }
	if m.hasArchiveLocked() {
		sync = func() error { return m.Hooks.Archive.Sync(index) }
	}
	return &snapshotWriter{m.state.Image(), m.newThrottle().pause, sync, func(size int64) {
		m.snapshots.Add(1)
		m.mu.Lock()
		defer m.mu.Unlock()
		m.growth.recordSnapshot(length, size)
	}}, nil
}

// Restore implements raft.FSM. The index comes from the snapshot, because raft does not
// pass it.
func (m *Machine) Restore(rc io.ReadCloser) error {
	in := &countingReader{Reader: rc}
	state, err := ReadSnapshot(in)
	if err = errors.Join(err, rc.Close()); err != nil {
		m.restoreError = err
		return err
	}
	m.mu.Lock()
	if failed := m.failed; failed != nil {
		m.mu.Unlock()
		return fmt.Errorf("this replica has stopped and restores no snapshot: %w", failed)
	}
	m.state = state
	if m.hasArchiveLocked() {
		m.Hooks.Archive.Jumped(state.Applied())
	}
	m.lastSeen.restore(state)
	m.feed.invalidateCursors()
	m.growth.recordSnapshot(m.growth.length, in.n)
	m.updateSummaryLocked()
	m.mu.Unlock()
	if m.Hooks.Restored != nil {
		m.Hooks.Restored()
	}
	m.feed.notifyWatchers()
	m.WakeWaiters()
	return nil
}
