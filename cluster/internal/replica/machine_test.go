package replica

import (
	"bytes"
	"context"
	"errors"
	"io"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"
	"github.com/klauspost/compress/zstd"

	"moniker/cluster/internal/fake"
	"moniker/fsm"
	"moniker/fsm/id"
)

const inc = id.Incarnation(7)

// testMachine is a machine and the log that feeds it.
type testMachine struct {
	*fake.Log
	clock   *fake.Clock
	machine *Machine
	feed    *Feed
}

func newTestMachine(t *testing.T) *testMachine {
	clock := fake.NewClock()
	m := New(fake.Env("me", clock))
	return &testMachine{fake.NewLog(t, m, "me"), clock, m, m.Feed()}
}

// stopReason returns why the machine has halted its node, or nil.
func (s *testMachine) stopReason() error { return context.Cause(s.machine.env.Stopped()) }

// fakeSnapshotSink is an in-memory raft.SnapshotSink.
type fakeSnapshotSink struct {
	bytes.Buffer
	fail      error
	closed    bool
	cancelled bool
}

func (s *fakeSnapshotSink) ID() string { return "sink" }
func (s *fakeSnapshotSink) Close() error {
	s.closed = true
	return nil
}
func (s *fakeSnapshotSink) Cancel() error {
	s.cancelled = true
	return nil
}
func (s *fakeSnapshotSink) Write(p []byte) (int, error) {
	if s.fail != nil {
		return 0, s.fail
	}
	return s.Buffer.Write(p)
}

func TestConfigurationEntriesAreSkipped(t *testing.T) {
	n := newTestMachine(t)
	exit := fsm.Proposal{Command: fsm.Exit{Incarnation: 1}}.Encode(nil)
	logs := []*raft.Log{
		n.NextEntry(raft.LogConfiguration, []byte("raft's own")),
		n.NextEntry(raft.LogCommand, n.EncodeEntry(exit)),
		n.NextEntry(raft.LogConfiguration, []byte("raft's own")),
	}
	got := n.machine.ApplyBatch(logs)
	if len(got) != 3 || got[1] != (Result{1}) {
		t.Errorf("results: %v", got)
	}
	if at := n.machine.Summary().Applied; at != id.Index(logs[1].Index) {
		t.Errorf("applied %d, want %d", at, logs[1].Index)
	}
	if n.stopReason() != nil {
		t.Error(n.stopReason())
	}
}

func TestReplicaStopsAtAnUnreadableEntry(t *testing.T) {
	exit := fsm.Proposal{Command: fsm.Exit{Incarnation: 1}}.Encode(nil)
	var log fake.Log
	good := log.EncodeEntry(exit)
	damaged := slices.Clone(good)
	damaged[7] ^= 1
	unknown := log.EncodeEntry(append([]byte{200}, exit[1:]...))
	for _, c := range []struct {
		name string
		data func(*testMachine) []byte
		is   func(error) bool
	}{
		{"damaged", func(*testMachine) []byte { return damaged }, func(err error) bool { return errors.Is(err, fsm.ErrDamaged) }},
		{"of an unknown kind", func(*testMachine) []byte { return unknown }, func(err error) bool { return errors.As(err, new(fsm.UnknownKind)) }},
		{"empty", func(*testMachine) []byte { return nil }, func(err error) bool { return err != nil }},
	} {
		t.Run(c.name, func(t *testing.T) {
			n := newTestMachine(t)
			before := n.machine.Summary().Applied
			head := n.feed.Head()
			got := n.machine.ApplyBatch([]*raft.Log{
				n.NextEntry(raft.LogCommand, good),
				n.NextEntry(raft.LogCommand, c.data(n)),
				n.NextEntry(raft.LogCommand, good),
			})
			if len(got) != 3 || got[0] != (Result{1}) || got[1] != nil || got[2] != nil {
				t.Errorf("results: %v; what was not applied must not look as if it was", got)
			}
			if at := n.machine.Summary().Applied; at != before+1 {
				t.Errorf("applied %d, want %d", at, before+1)
			}
			if err := n.stopReason(); !c.is(err) {
				t.Errorf("it stops because: %v", err)
			}
			if got := n.machine.Apply(n.NextEntry(raft.LogCommand, good)); got != nil {
				t.Errorf("it goes on: %v", got)
			}
			if _, err := n.machine.Snapshot(); err == nil {
				t.Error("it takes a snapshot")
			}
			if n.feed.Head() != head {
				t.Error("it tells events")
			}
		})
	}
}

// A diverged leader's wrong hash stays in the log forever. A correct replica applies such an entry normally and
// triggers a hash comparison with the voters.
func TestHashMismatchTriggersDivergenceCheckButEntryIsApplied(t *testing.T) {
	n, reference := newTestMachine(t), newTestMachine(t)
	exit := fsm.Proposal{Command: fsm.Exit{Incarnation: 1}}.Encode(nil)
	check := n.machine.Summary().Check
	check.Hash++
	data := fsm.EncodeEntry(nil, fsm.Stamp{Term: 1, Check: check}, 1, exit)
	if got := n.machine.Apply(n.NextEntry(raft.LogCommand, data)); got != (Result{1}) {
		t.Errorf("it was not applied: %v", got)
	}
	if n.stopReason() != nil {
		t.Error(n.stopReason())
	}
	select {
	case <-n.machine.mismatch:
	default:
		t.Error("no comparison was started")
	}
	if _, err := reference.machine.state.ApplyUnchecked(id.Index(reference.Index+1), 1, data); err != nil {
		t.Fatal(err)
	}
	if have, want := n.machine.Summary().Check, reference.machine.state.Check(); have != want {
		t.Errorf("the hash is %+v, want %+v", have, want)
	}
}

func TestSnapshotRecordsLogIndexAtWhichItWasTaken(t *testing.T) {
	n := newTestMachine(t)
	n.Register("me", inc)
	im, err := n.machine.Snapshot()
	if err != nil {
		t.Fatal(err)
	}
	n.Apply(0, fsm.Exit{Incarnation: inc}) // changes the state between taking the snapshot and writing it
	var s fakeSnapshotSink
	if err := im.Persist(&s); err != nil || !s.closed {
		t.Fatalf("%v, closed %v", err, s.closed)
	}
	other := newTestMachine(t)
	at := other.feed.Head()
	changed := other.machine.Changed()
	if err := other.machine.Restore(io.NopCloser(&s.Buffer)); err != nil {
		t.Fatal(err)
	}
	if got, want := other.machine.Summary().Applied, n.machine.Summary().Applied-1; got != want {
		t.Errorf("restored at %d, want %d", got, want)
	}
	other.machine.View(func(st *fsm.State) {
		if !st.Lease().Live(inc) {
			t.Error("the image has what was applied after it")
		}
	})
	if _, _, skipped := other.feed.Next(at, 1); skipped == 0 {
		t.Error("readers are not notified that they missed something")
	}
	select {
	case <-changed:
	default:
		t.Error("who waits was not woken")
	}
}

func TestUnwritableOrCorruptSnapshotCausesError(t *testing.T) {
	n := newTestMachine(t)
	im, err := n.machine.Snapshot()
	if err != nil {
		t.Fatal(err)
	}
	full := errors.New("no space left")
	s := fakeSnapshotSink{fail: full}
	if err := im.Persist(&s); !errors.Is(err, full) || !s.cancelled {
		t.Errorf("%v, cancelled %v", err, s.cancelled)
	}
	var valid, corrupt fakeSnapshotSink
	if err := im.Persist(&valid); err != nil {
		t.Fatal(err)
	}
	var damaged []byte
	if err := im.(*snapshotWriter).image.Write(func(b []byte) error { damaged = append(damaged, b...); return nil }); err != nil {
		t.Fatal(err)
	}
	damaged[len(damaged)/2] ^= 1
	z, err := zstd.NewWriter(&corrupt)
	if err != nil {
		t.Fatal(err)
	}
	z.Write(dedupEncode(t, damaged, len(damaged)))
	z.Close()
	for _, data := range []string{
		"", "not a snapshot at all, but long enough to be looked at by those who look at such things",
		valid.String()[:valid.Len()/2], valid.String() + "x", corrupt.String(),
	} {
		if err := n.machine.Restore(io.NopCloser(bytes.NewReader([]byte(data)))); err == nil {
			t.Errorf("%d bytes were restored", len(data))
		}
	}
}

func TestAwaitIndexReturnsWhenAppliedOrCanceled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newTestMachine(t)
		ctx, cancel := context.WithCancel(t.Context())
		reached := make(chan error, 1)
		want := n.machine.Summary().Applied + 2
		go func() { reached <- n.machine.AwaitIndex(ctx, want) }()
		n.Apply(0, fsm.Exit{Incarnation: 1})
		synctest.Wait()
		if len(reached) != 0 {
			t.Error("one entry early")
		}
		n.Apply(0, fsm.Exit{Incarnation: 1})
		if err := <-reached; err != nil {
			t.Error(err)
		}
		go func() { reached <- n.machine.AwaitIndex(ctx, want+1) }()
		synctest.Wait()
		cancel()
		if err := <-reached; !errors.Is(err, context.Canceled) {
			t.Error(err)
		}
	})
}

func TestMachineReleasesLockBeforeCallingHooks(t *testing.T) {
	n := newTestMachine(t)
	live := false
	n.machine.Hooks.Applied = func(fsm.Outcome) {
		n.machine.View(func(s *fsm.State) { live = s.Lease().Live(inc) })
		n.machine.Image() // would block if the machine still held its lock
	}
	n.Register("me", inc)
	if !live {
		t.Error("the hook is called before the state has the entry")
	}
}
