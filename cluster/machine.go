package cluster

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

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/member"
)

// machine is the state machine as raft uses it. It adds a lock and the feed to fsm.State,
// and wakes callers that wait for an entry.
type machine struct {
	mu       sync.RWMutex
	state    *fsm.State
	sum      atomic.Pointer[summary]
	lastSeen lastSeen

	feed             *Feed
	onEntry          func(fsm.Outcome) // called for each entry, without the lock; must not block
	onRestore        func()            // called after a snapshot replaced the state; must not block
	halt             func(error)       // called if this replica must stop
	onCommit         func([]*raft.Log) // called after each batch of entries; must not block
	onServersChanged func()            // called after a change of raft's configuration; must not block
	mismatch         chan struct{}     // receives after an entry whose check differs from this state
	failed           error             // why the replica has stopped; it applies nothing more
	level            atomic.Uint64     // the state's feature level
	entries          atomic.Int64      // entries applied
	snapshots        atomic.Int64      // snapshots written
	growth           logGrowth
	isEnding         func() bool // no snapshot is written while the node stops

	restoreError error // why the last snapshot could not be restored; read while raft starts
	// confirmed is the newest hash that a majority of voters has, or nil. See
	// compareStates.
	confirmed atomic.Pointer[fsm.Check]

	boot      func() time.Duration
	lastStamp time.Duration // boot clock when cluster time last moved here

	waitMu  sync.Mutex
	waiters chan struct{} // closed at the next entry
}

// summary is what can be known of the state without its lock, as of the last batch of entries.
// Raft's messages and connections must not wait for that lock.
type summary struct {
	members  []member.Member
	applied  id.Index
	time     id.Time
	check    fsm.Check
	due      id.Time
	hasDue   bool
	restless bool
}

// result is the response of raft's future for an applied entry. It has the term in which
// the entry was appended.
type result struct{ term uint64 }

func newMachine(feed *Feed, clock Clock) *machine {
	m := &machine{boot: clock.Boot, state: fsm.New(), lastSeen: newLastSeen(), feed: feed, waiters: make(chan struct{}), onServersChanged: func() {}, onCommit: func([]*raft.Log) {}, mismatch: make(chan struct{}, 1),
		isEnding: func() bool { return false }}
	m.sum.Store(&summary{})
	m.level.Store(m.state.Level())
	return m
}

// View calls f with the state under a read lock. f must be short and copy what it needs.
// It must not block or keep a reference to the state.
func (m *machine) View(f func(*fsm.State)) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	f(m.state)
}

func (m *machine) summary() summary { return *m.sum.Load() }

// member returns a node from the state, even if it was removed.
func (s summary) member(node id.Node) (member.Member, bool) {
	if i := slices.IndexFunc(s.members, func(m member.Member) bool { return m.ID == node }); i >= 0 {
		return s.members[i], true
	}
	return member.Member{}, false
}

// Apply implements raft.FSM.
func (m *machine) Apply(l *raft.Log) any { return m.ApplyBatch([]*raft.Log{l})[0] }

// ApplyBatch implements raft.BatchingFSM. It also gets raft's configuration entries, which
// have no commands. It never gets no-ops and barriers, so the newest index here may be
// lower than raft's while nothing is proposed.
func (m *machine) ApplyBatch(logs []*raft.Log) []any {
	results := make([]any, len(logs))
	outcomes := make([]fsm.Outcome, 0, len(logs))
	serversChanged := false
	m.mu.Lock()
	for i, l := range logs {
		m.growth.length += int64(len(l.Data)) + entryCost
		serversChanged = serversChanged || l.Type == raft.LogConfiguration
		if l.Type != raft.LogCommand || m.failed != nil {
			continue // without a result, a leadership that waits for the entry ends
		}
		out, err := m.state.Apply(id.Index(l.Index), l.Term, l.Data)
		if errors.As(err, new(fsm.Diverged)) {
			poke(m.mismatch) // the leader that wrote the check may have been wrong
			out, err = m.state.ApplyUnchecked(id.Index(l.Index), l.Term, l.Data)
		}
		if err != nil {
			m.failed = err
			break
		}
		results[i] = result{l.Term}
		m.feed.publish(out.Events)
		m.lastSeen.noteEntry(out, m.state.Time())
		outcomes = append(outcomes, out)
	}
	m.summarise()
	failed := m.failed
	m.mu.Unlock()

	m.onCommit(logs)
	m.entries.Add(int64(len(outcomes)))
	for _, out := range outcomes {
		m.onEntry(out)
	}
	if serversChanged {
		m.onServersChanged()
	}
	m.feed.poke()
	m.wakeWaiters()
	if failed != nil {
		m.halt(failed)
	}
	return results
}

func (m *machine) summarise() {
	if m.state.Time() != m.summary().time {
		m.lastStamp = m.boot()
	}
	sum := summary{members: m.state.Members().Members(), applied: m.state.Applied(), time: m.state.Time(), check: m.state.Check(), restless: m.state.Restless()}
	sum.due, sum.hasDue = m.state.Due()
	m.sum.Store(&sum)
	m.level.Store(m.state.Level())
}

// stampedAt returns the boot clock when cluster time last moved here.
func (m *machine) stampedAt() time.Duration {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.lastStamp
}

func (m *machine) wakeWaiters() {
	m.waitMu.Lock()
	close(m.waiters)
	m.waiters = make(chan struct{})
	m.waitMu.Unlock()
}

// changed returns a channel that is closed after the next entries are applied. To wait for
// a change, call it before reading the state.
func (m *machine) changed() <-chan struct{} {
	m.waitMu.Lock()
	defer m.waitMu.Unlock()
	return m.waiters
}

// awaitIndex waits until the entry at index is applied here.
func (m *machine) awaitIndex(ctx context.Context, index id.Index) error {
	for {
		changed := m.changed()
		if m.summary().applied >= index {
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
func (m *machine) Snapshot() (raft.FSMSnapshot, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.failed != nil {
		return nil, fmt.Errorf("this replica has stopped and takes no snapshot: %w", m.failed)
	}
	length := m.growth.length
	return &snapshotWriter{m.state.Image(), m.isEnding, func(size int64) {
		m.snapshots.Add(1)
		m.mu.Lock()
		defer m.mu.Unlock()
		m.growth.snapshotAt(length, size)
	}}, nil
}

// Restore implements raft.FSM. The index comes from the snapshot, because raft does not
// pass it.
func (m *machine) Restore(rc io.ReadCloser) error {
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
	m.lastSeen.restore(state)
	m.feed.skip()
	m.growth.snapshotAt(m.growth.length, in.n)
	m.summarise()
	m.mu.Unlock()
	m.onRestore()
	m.feed.poke()
	m.wakeWaiters()
	return nil
}
