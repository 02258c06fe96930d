package sim

import (
	"bytes"
	"fmt"
	"io"
	"sync"

	"github.com/hashicorp/raft"
)

// memorySnapshotStore is an in-memory snapshot store that retains the newest complete snapshot. It is used instead of
// raft.InmemSnapshotStore, which, unlike a file store, also lists a snapshot that is still being written.
type memorySnapshotStore struct {
	mu     sync.Mutex
	meta   raft.SnapshotMeta // metadata of the newest snapshot; ID is empty if there is none
	stream []byte
}

// Create implements raft.SnapshotStore.
func (m *memorySnapshotStore) Create(v raft.SnapshotVersion, index, term uint64, c raft.Configuration, ci uint64, _ raft.Transport) (raft.SnapshotSink, error) {
	return &memorySink{store: m, meta: raft.SnapshotMeta{
		Version: v, ID: fmt.Sprintf("%d-%d", term, index), Index: index, Term: term, Configuration: c, ConfigurationIndex: ci,
	}}, nil
}

// List implements raft.SnapshotStore.
func (m *memorySnapshotStore) List() ([]*raft.SnapshotMeta, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.meta.ID == "" {
		return nil, nil
	}
	meta := m.meta
	return []*raft.SnapshotMeta{&meta}, nil
}

// Open implements raft.SnapshotStore.
func (m *memorySnapshotStore) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.meta.ID != id {
		return nil, nil, fmt.Errorf("there is no snapshot %s", id)
	}
	meta := m.meta
	return &meta, io.NopCloser(bytes.NewReader(m.stream)), nil
}

// memorySink is a snapshot that is being written. Close adds it to the store.
type memorySink struct {
	bytes.Buffer
	store *memorySnapshotStore
	meta  raft.SnapshotMeta
}

// ID implements raft.SnapshotSink.
func (s *memorySink) ID() string { return s.meta.ID }

// Cancel implements raft.SnapshotSink.
func (s *memorySink) Cancel() error { return nil }

// Close implements io.Closer.
func (s *memorySink) Close() error {
	s.store.mu.Lock()
	defer s.store.mu.Unlock()
	if s.meta.Index >= s.store.meta.Index {
		s.meta.Size = int64(s.Len())
		s.store.meta, s.store.stream = s.meta, s.Bytes()
	}
	return nil
}

// diskSnapshotStore is a snapshot store that is subject to a disk's injected faults. A process that crashes while
// writing a snapshot leaves it incomplete.
type diskSnapshotStore struct{ *disk }

// Create implements raft.SnapshotStore.
func (s diskSnapshotStore) Create(v raft.SnapshotVersion, index, term uint64, c raft.Configuration, ci uint64, t raft.Transport) (raft.SnapshotSink, error) {
	if err := s.beginWrite("create a snapshot"); err != nil {
		return nil, err
	}
	sink, err := s.snaps.Create(v, index, term, c, ci, t)
	if err != nil {
		return nil, err
	}
	return &snapshotSink{sink, s.disk}, nil
}

// List implements raft.SnapshotStore.
func (s diskSnapshotStore) List() ([]*raft.SnapshotMeta, error) { return s.snaps.List() }

// Open implements raft.SnapshotStore.
func (s diskSnapshotStore) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	return s.snaps.Open(id)
}

type snapshotSink struct {
	raft.SnapshotSink
	disk *disk
}

// Write implements io.Writer.
func (s *snapshotSink) Write(p []byte) (int, error) {
	if err := s.disk.beginWrite("write a snapshot"); err != nil {
		return 0, err
	}
	return s.SnapshotSink.Write(p)
}

// Close implements io.Closer.
func (s *snapshotSink) Close() error {
	if err := s.disk.beginWrite("finish a snapshot"); err != nil {
		return err
	}
	return s.SnapshotSink.Close()
}

// Cancel implements raft.SnapshotSink.
func (s *snapshotSink) Cancel() error {
	if err := s.disk.beginWrite("cancel a snapshot"); err != nil {
		return err
	}
	return s.SnapshotSink.Cancel()
}
