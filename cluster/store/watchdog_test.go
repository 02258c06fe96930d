package store

import (
	"context"
	"errors"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// faultyStore is a store without entries. Its writes return err, and all operations block until hang is closed.
type faultyStore struct {
	*raft.InmemStore
	err  error
	hang chan struct{}
}

func (f *faultyStore) injectFault() error {
	if f.hang != nil {
		<-f.hang
	}
	return f.err
}

func (f *faultyStore) StoreLogs([]*raft.Log) error      { return f.injectFault() }
func (f *faultyStore) StoreLog(*raft.Log) error         { return f.injectFault() }
func (f *faultyStore) DeleteRange(uint64, uint64) error { return f.injectFault() }
func (f *faultyStore) Set([]byte, []byte) error         { return f.injectFault() }
func (f *faultyStore) SetUint64([]byte, uint64) error   { return f.injectFault() }

func (f *faultyStore) GetLog(uint64, *raft.Log) error {
	_ = f.injectFault()
	return raft.ErrLogNotFound
}

// newStoreWithWatchdog returns a store with a running watchdog, and a channel that receives the error of each call to
// halt.
func newStoreWithWatchdog(t *testing.T, f *faultyStore) (s Store, halted chan error) {
	t.Helper()
	halted = make(chan error, 100)
	s = Store{Log: f, Stable: f, Snapshots: raft.NewInmemSnapshotStore()}
	s.Guard(func(err error) { halted <- err }, func(time.Duration) {})
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() {
		s.Watch(ctx)
		close(done)
	}()
	for !s.watchdog.watching.Load() {
		runtime.Gosched()
	}
	t.Cleanup(func() {
		cancel()
		<-done
	})
	return s, halted
}

func writeOperations(s Store) map[string]func() error {
	return map[string]func() error{
		"append to the log": func() error { return s.Log.StoreLogs([]*raft.Log{{Index: 1}}) },
		"append one":        func() error { return s.Log.StoreLog(&raft.Log{Index: 1}) },
		"shorten the log":   func() error { return s.Log.DeleteRange(1, 2) },
		"write a record":    func() error { return s.Write("write a record", func() error { return s.Stable.Set([]byte("k"), nil) }) },
		"write its term":    func() error { return s.Stable.SetUint64([]byte("k"), 1) },
	}
}

func TestFailedWriteHaltsNode(t *testing.T) {
	broken := errors.New("input/output error")
	s, halted := newStoreWithWatchdog(t, &faultyStore{InmemStore: raft.NewInmemStore(), err: broken})
	for what, op := range writeOperations(s) {
		returned := make(chan error, 1)
		go func() { returned <- op() }() // a failed write of the term never returns, because raft would panic
		if err := <-halted; !errors.Is(err, broken) {
			t.Errorf("%s halted with %v", what, err)
		}
		if strings.Contains(what, "its") {
			continue
		}
		if err := <-returned; !errors.Is(err, broken) {
			t.Errorf("%s: %v", what, err)
		}
	}
	_ = s.Log.GetLog(1, &raft.Log{})
	if len(halted) != 0 {
		t.Error("an entry that is not there ended the node")
	}
}

// During startup, a failed write of the term must return its error instead of blocking, because halt cannot stop a
// node that is not running yet.
func TestFailedWriteReturnsErrorIfWatchdogIsNotRunningYet(t *testing.T) {
	broken := errors.New("input/output error")
	s := Store{Log: raft.NewInmemStore(), Stable: &faultyStore{err: broken}, Snapshots: raft.NewInmemSnapshotStore()}
	s.Guard(func(error) {}, func(time.Duration) {})
	if err := s.Stable.SetUint64(nil, 1); !errors.Is(err, broken) {
		t.Error(err)
	}
}

func TestStalledDiskIsMeasuredAndDoesNotHaltNode(t *testing.T) {
	for what := range writeOperations(Store{}) {
		t.Run(what, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := &faultyStore{InmemStore: raft.NewInmemStore(), hang: make(chan struct{})}
				s, halted := newStoreWithWatchdog(t, f)
				go func() { _ = writeOperations(s)[what]() }()
				time.Sleep(time.Hour) // virtual time
				go func() { _ = s.Log.GetLog(1, new(raft.Log)) }()
				synctest.Wait()
				during := s.BusyFor()
				close(f.hang)
				synctest.Wait()
				if during != time.Hour || s.BusyFor() != 0 || len(halted) != 0 {
					t.Errorf("busy for %v, and for %v afterwards; halted %d times", during, s.BusyFor(), len(halted))
				}
			})
		})
	}
}
