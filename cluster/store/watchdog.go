package store

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// deadline is how long an operation on the disk may take before the node ends.
const deadline = 5 * time.Second

// watchdog ends the node if an operation on its store takes over 5 s, or if a write fails,
// so that the other nodes elect a leader that can write. Raft itself notices neither a
// disk that hangs (hashicorp/raft#503, #666) nor that a node which cannot write keeps
// winning elections (#614).
type watchdog struct {
	mu      sync.Mutex
	running map[*byte]operation
	halt    func(error)
	wrote   func(time.Duration)
	watches atomic.Bool // Watch runs, so that halt ends the node
}

type operation struct {
	what    string
	started time.Time
}

// Guard puts a watchdog around the store. It calls halt with the reason why the node
// must end, and wrote with the time that each write of an entry or a vote took.
func (s *Store) Guard(halt func(error), wrote func(time.Duration)) {
	w := &watchdog{running: map[*byte]operation{}, halt: halt, wrote: wrote}
	s.watchdog = w
	s.Log = &guardedLog{s.Log, w, s.Appended}
	s.guarded = &guardedSnapshots{s.Snapshots, s.Log, s.Stable, w}
	s.Snapshots = s.guarded
	s.Stable = &wholeVotes{StableStore: &guardedStable{s.Stable, w}}
}

// Watch looks for operations that take too long until ctx ends.
func (s *Store) Watch(ctx context.Context) {
	s.watchdog.watches.Store(true)
	look := time.NewTicker(deadline / 5)
	defer look.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case now := <-look.C:
			if what, late := s.watchdog.late(now); late {
				s.watchdog.halt(fmt.Errorf("the store has taken over %s to %s: the disk hangs", deadline, what))
			}
		}
	}
}

// Write runs a write under the watchdog. what is a verb phrase for its error, such as
// "write its vote".
func (s *Store) Write(what string, write func() error) error { return s.watchdog.write(what, write) }

func (w *watchdog) run(what string, f func() error) error {
	key := new(byte)
	w.mu.Lock()
	w.running[key] = operation{what, time.Now()}
	w.mu.Unlock()
	err := f()
	w.mu.Lock()
	delete(w.running, key)
	w.mu.Unlock()
	return err
}

// write is run for an operation whose error ends the node.
func (w *watchdog) write(what string, f func() error) error {
	err := w.run(what, f)
	if err != nil {
		w.halt(fmt.Errorf("the store failed to %s: %w", what, err))
	}
	return err
}

// timed is write for what other nodes wait for.
func (w *watchdog) timed(what string, f func() error) error {
	began := time.Now()
	err := w.write(what, f)
	w.wrote(time.Since(began))
	return err
}

// writeVote is timed for the term and the vote. Raft panics if it cannot write them, and
// the panic would hide the reason. So writeVote does not return the error while the node
// runs: halt ends the process within seconds.
func (w *watchdog) writeVote(what string, f func() error) error {
	err := w.timed(what, f)
	if err != nil && w.watches.Load() {
		select {}
	}
	return err
}

func (w *watchdog) late(now time.Time) (what string, late bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, op := range w.running {
		if now.Sub(op.started) > deadline {
			return op.what, true
		}
	}
	return "", false
}

type guardedLog struct {
	raft.LogStore
	w        *watchdog
	appended func(time.Duration) // may be nil
}

// append runs a write of entries, and reports how long it took.
func (s *guardedLog) append(write func() error) error {
	began := time.Now()
	err := s.w.timed("append to the log", write)
	if s.appended != nil && err == nil {
		s.appended(time.Since(began))
	}
	return err
}

// StoreLog implements raft.LogStore.
func (s *guardedLog) StoreLog(l *raft.Log) error {
	return s.append(func() error { return s.LogStore.StoreLog(l) })
}

// StoreLogs implements raft.LogStore.
func (s *guardedLog) StoreLogs(ls []*raft.Log) error {
	return s.append(func() error { return s.LogStore.StoreLogs(ls) })
}

// DeleteRange implements raft.LogStore.
func (s *guardedLog) DeleteRange(from, to uint64) error {
	return s.w.write("shorten the log", func() error { return s.LogStore.DeleteRange(from, to) })
}

// GetLog implements raft.LogStore.
func (s *guardedLog) GetLog(index uint64, l *raft.Log) error {
	return s.w.run("read the log", func() error { return s.LogStore.GetLog(index, l) })
}

type guardedStable struct {
	raft.StableStore
	w *watchdog
}

// Set implements raft.StableStore.
func (s *guardedStable) Set(k, v []byte) error {
	return s.w.writeVote("write its vote", func() error { return s.StableStore.Set(k, v) })
}

// SetUint64 implements raft.StableStore.
func (s *guardedStable) SetUint64(k []byte, v uint64) error {
	return s.w.writeVote("write its term", func() error { return s.StableStore.SetUint64(k, v) })
}

type guardedSnapshots struct {
	raft.SnapshotStore
	log    raft.LogStore
	stable raft.StableStore
	w      *watchdog
}

// Create implements raft.SnapshotStore. Writing a snapshot may take longer than 5 s. If it
// cannot even be created, the disk is full or gone.
func (s *guardedSnapshots) Create(v raft.SnapshotVersion, index, term uint64, c raft.Configuration, ci uint64, t raft.Transport) (sink raft.SnapshotSink, err error) {
	err = s.w.write("begin a snapshot", func() error {
		sink, err = s.SnapshotStore.Create(v, index, term, c, ci, t)
		return err
	})
	if err != nil {
		return nil, err
	}
	return &recordedSink{SnapshotSink: sink, index: index, term: term, store: s}, nil
}
