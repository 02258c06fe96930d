package store

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// watchdog measures how long the store's operations have been running, because raft does not detect a stalled disk
// (hashicorp/raft#503, #666). It halts the node if a write fails, because raft lets a node that cannot write keep
// winning elections (#614).
type watchdog struct {
	mu       sync.Mutex
	running  []time.Time // when each operation in flight began, oldest first
	halt     func(error)
	onWrite  func(time.Duration)
	watching atomic.Bool // set once Store.Watch is running; only then does the halt callback terminate the node
}

// Guard wraps the store in a watchdog. The watchdog calls halt with the reason when the node must stop. It calls
// onWrite with the duration of each write of log entries or of the term.
func (s *Store) Guard(halt func(error), onWrite func(time.Duration)) {
	w := &watchdog{halt: halt, onWrite: onWrite}
	s.watchdog = w
	s.Log = &checkedLog{&guardedLog{s.Log, w, s.Appended}, s.path, halt}
	s.guarded = &guardedSnapshotStore{s.Snapshots, s.Log, s.Stable, w}
	s.Snapshots = s.guarded
	s.Stable = &guardedStableStore{s.Stable, w}
}

// Watch records that the node is running, so that Guard's halt callback ends it. Watch returns when ctx is done.
func (s *Store) Watch(ctx context.Context) {
	s.watchdog.watching.Store(true)
	<-ctx.Done()
}

// BusyFor returns how long the oldest operation in flight has been running, or zero if there is none. It does not
// wait for the disk. Guard must have been called.
func (s *Store) BusyFor() time.Duration {
	w := s.watchdog
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.running) == 0 {
		return 0
	}
	return time.Since(w.running[0])
}

// Write runs a store write under the watchdog, and halts the node if it fails. The what argument is a verb
// phrase for the error message, such as "append to the log".
func (s *Store) Write(what string, write func() error) error {
	return s.watchdog.runOrHalt(what, write)
}

func (w *watchdog) run(f func() error) error {
	w.mu.Lock()
	began := time.Now()
	w.running = append(w.running, began)
	w.mu.Unlock()
	err := f()
	w.mu.Lock()
	i := slices.Index(w.running, began)
	w.running = slices.Delete(w.running, i, i+1)
	w.mu.Unlock()
	return err
}

// runOrHalt calls f under the watchdog, and halts the node if f fails.
func (w *watchdog) runOrHalt(what string, f func() error) error {
	err := w.run(f)
	if err != nil {
		w.halt(fmt.Errorf("the store failed to %s: %w", what, err))
	}
	return err
}

// runTimedWrite calls f under the watchdog, halts the node if f fails, and reports the duration to onWrite. It is
// used for writes that other nodes wait for.
func (w *watchdog) runTimedWrite(what string, f func() error) error {
	began := time.Now()
	err := w.runOrHalt(what, f)
	w.onWrite(time.Since(began))
	return err
}

type guardedLog struct {
	raft.LogStore
	w        *watchdog
	appended func(time.Duration) // may be nil
}

// append runs a log write under the watchdog, and passes its duration to s.appended.
func (s *guardedLog) append(write func() error) error {
	began := time.Now()
	err := s.w.runTimedWrite("append to the log", write)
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
	return s.w.runOrHalt("shorten the log", func() error { return s.LogStore.DeleteRange(from, to) })
}

// GetLog implements raft.LogStore.
func (s *guardedLog) GetLog(index uint64, l *raft.Log) error {
	return s.w.run(func() error { return s.LogStore.GetLog(index, l) })
}

// guardedStableStore guards the term, which is all that raft writes to the disk's stable store. Other keys are written
// through Store.Write.
type guardedStableStore struct {
	raft.StableStore
	w *watchdog
}

// SetUint64 implements raft.StableStore. Raft panics if it cannot write its term, and the panic would hide the cause. On
// a running node, SetUint64 therefore blocks instead of returning the error, and halt terminates the process within
// seconds.
func (s *guardedStableStore) SetUint64(k []byte, v uint64) error {
	err := s.w.runTimedWrite("write its term", func() error { return s.StableStore.SetUint64(k, v) })
	if err != nil && s.w.watching.Load() {
		select {}
	}
	return err
}

type guardedSnapshotStore struct {
	raft.SnapshotStore
	log    raft.LogStore
	stable raft.StableStore
	w      *watchdog
}

// Create implements raft.SnapshotStore. The watchdog covers only the creation, because writing a snapshot may take
// long on a healthy disk. A failed creation halts the node, because the disk must be full or gone.
func (s *guardedSnapshotStore) Create(v raft.SnapshotVersion, index, term uint64, c raft.Configuration, ci uint64, t raft.Transport) (sink raft.SnapshotSink, err error) {
	err = s.w.runOrHalt("begin a snapshot", func() error {
		sink, err = s.SnapshotStore.Create(v, index, term, c, ci, t)
		return err
	})
	if err != nil {
		return nil, err
	}
	return &verifyingSink{SnapshotSink: sink, index: index, term: term, store: s}, nil
}
