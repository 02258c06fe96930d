package outbox

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"moniker/cluster/internal/base"
	"moniker/cluster/internal/fake"
	"moniker/cluster/internal/timing"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/stream"
	"moniker/fsm/wire"
)

const inc = id.Incarnation(7)

// callbackRecorder records the errors passed to each command's callback.
type callbackRecorder map[int][]error

func (c callbackRecorder) callback(i int) func(fsm.Answer, error) {
	return func(_ fsm.Answer, err error) { c[i] = append(c[i], err) }
}

// newTestStream returns a stream with n commands, numbered from 1.
func newTestStream(t *testing.T, n int) (*Stream, *fake.Clock, callbackRecorder) {
	t.Helper()
	clock := fake.NewClock()
	s, d := New(clock, timing.New(), func() uint64 { return fsm.Newest }), callbackRecorder{}
	s.Open(inc)
	for i := 1; i <= n; i++ {
		s.Propose(inc, fsm.Detach{}, false, d.callback(i))
	}
	return s, clock, d
}

// drainSequenceNumbers takes all commands that are ready to be sent and returns their sequence numbers.
func drainSequenceNumbers(t *testing.T, o *Stream) (ns []uint64) {
	t.Helper()
	for bundle := o.NextBundle(); len(bundle) > 0; bundle = o.NextBundle() {
		size := 0
		for _, b := range bundle {
			d := wire.NewDecoder(b)
			p := fsm.DecodeProposal(d)
			if d.Err() != nil {
				t.Fatal(d.Err())
			}
			ns = append(ns, p.Number)
			size += len(b)
		}
		if size > base.MaxBundleBytes && len(bundle) > 1 {
			t.Errorf("a bundle of %d bytes", size)
		}
	}
	return ns
}

func formatRange(ns []uint64) string {
	if len(ns) == 0 {
		return "none"
	}
	return fmt.Sprintf("%d-%d (%d)", ns[0], ns[len(ns)-1], len(ns))
}

func executedAnswer(n uint64) fsm.Answer {
	return fsm.Answer{From: inc, Number: n, Verdict: stream.Next, Code: fsm.OK}
}

func TestStreamLimitsInFlightCommandsToWindow(t *testing.T) {
	o, _, d := newTestStream(t, 3000)
	if got := formatRange(drainSequenceNumbers(t, o)); got != "1-1024 (1024)" {
		t.Errorf("sent first: %s", got)
	}
	o.OnApplied(executedAnswer(1))
	o.OnApplied(executedAnswer(2))
	if got := formatRange(drainSequenceNumbers(t, o)); got != "1025-1026 (2)" {
		t.Errorf("sent after two were applied: %s", got)
	}
	if len(d) != 2 || len(d[1]) != 1 || d[1][0] != nil {
		t.Errorf("completed: %v", d)
	}
}

func TestStreamResendsFromFirstUnappliedCommand(t *testing.T) {
	o, clock, _ := newTestStream(t, 20)
	drainSequenceNumbers(t, o)
	o.OnApplied(executedAnswer(1))
	want := "2-20 (19)"
	o.Rewind() // simulates a leader change or a reconnect
	if got := formatRange(drainSequenceNumbers(t, o)); got != want {
		t.Errorf("after a rewind: %s", got)
	}
	o.OnApplied(fsm.Answer{From: inc, Number: 5, Verdict: stream.Gap})
	if got := formatRange(drainSequenceNumbers(t, o)); got != want {
		t.Errorf("after a gap: %s", got)
	}
	clock.Advance(base.ProgressTimeout)
	o.rewindIfStuck()
	if got := formatRange(drainSequenceNumbers(t, o)); got != "none" {
		t.Errorf("before a second was over: %s", got)
	}
	clock.Advance(time.Millisecond)
	o.rewindIfStuck()
	if got := formatRange(drainSequenceNumbers(t, o)); got != want {
		t.Errorf("after a second without progress: %s", got)
	}
	clock.Advance(base.ProgressTimeout)
	o.OnApplied(executedAnswer(2))
	clock.Advance(time.Millisecond)
	o.rewindIfStuck()
	if got := formatRange(drainSequenceNumbers(t, o)); got != "none" {
		t.Errorf("just after progress: %s", got)
	}
}

func TestStreamResendsOnlyOncePerLostCommand(t *testing.T) {
	o, clock, _ := newTestStream(t, 1000)
	drainSequenceNumbers(t, o)
	again := 0
	for n := uint64(101); n <= 1000; n++ {
		o.OnApplied(fsm.Answer{From: inc, Number: n, Verdict: stream.Gap})
		again += len(drainSequenceNumbers(t, o))
	}
	if again != 1000 {
		t.Errorf("%d commands were sent again for one loss", again)
	}
	o.OnApplied(executedAnswer(1))
	o.OnApplied(fsm.Answer{From: inc, Number: 3, Verdict: stream.Gap})
	if got := formatRange(drainSequenceNumbers(t, o)); got != "2-1000 (999)" {
		t.Errorf("after another loss: %s", got)
	}
	clock.Advance(base.ProgressTimeout + time.Millisecond)
	o.rewindIfStuck()
	if got := formatRange(drainSequenceNumbers(t, o)); got != "2-1000 (999)" {
		t.Errorf("after a second without progress: %s", got)
	}
}

func TestCallbackRunsOnlyWhenCommandIsExecuted(t *testing.T) {
	o, _, d := newTestStream(t, 3)
	drainSequenceNumbers(t, o)
	for _, a := range []fsm.Answer{
		{From: inc, Number: 1, Verdict: stream.Repeat, Code: fsm.OK},
		{From: inc, Number: 2, Verdict: stream.Gap},
		{From: inc, Number: 1, Verdict: stream.Ended, Code: fsm.Stale},
		{From: inc, Number: 2, Verdict: stream.Next, Code: fsm.OK},     // not the first unapplied command
		{From: inc + 1, Number: 1, Verdict: stream.Next, Code: fsm.OK}, // another incarnation
	} {
		if _, ok := o.OnApplied(a); ok || len(d) != 0 {
			t.Errorf("%+v completed %v", a, d)
		}
	}
	o.OnApplied(executedAnswer(1))
	o.OnApplied(executedAnswer(1))
	if len(d) != 1 || len(d[1]) != 1 {
		t.Errorf("completed: %v", d)
	}
}

func TestResentCommandKeepsItsOriginalSendTime(t *testing.T) {
	o, clock, _ := newTestStream(t, 1)
	if _, ok := o.OldestSendTime(); ok {
		t.Error("something is outstanding and was never sent")
	}
	sent := clock.Boot()
	drainSequenceNumbers(t, o)
	clock.Advance(3 * time.Second)
	o.Rewind()
	drainSequenceNumbers(t, o)
	if at, ok := o.OldestSendTime(); !ok || at != sent {
		t.Errorf("oldest: %v, %v, want the first sending %v", at, ok, sent)
	}
	if first, ok := o.OnApplied(executedAnswer(1)); !ok || first != sent {
		t.Errorf("first sent: %v, %v, want %v", first, ok, sent)
	}
}

func TestRestoredSnapshotCompletesPendingCommands(t *testing.T) {
	o, _, d := newTestStream(t, 5)
	drainSequenceNumbers(t, o)
	o.OnRestored(3, func(n uint64) (stream.Answer, bool) {
		return stream.Answer{Code: uint16(fsm.OK)}, n != 2
	})
	if len(d) != 3 || d[1][0] != nil || !errors.Is(d[2][0], base.ErrUnknown) || d[3][0] != nil {
		t.Errorf("completed: %v", d)
	}
	o.Rewind()
	if got := formatRange(drainSequenceNumbers(t, o)); got != "4-5 (2)" {
		t.Errorf("sent after: %s", got)
	}
}

func TestCloseFailsAllPendingCommands(t *testing.T) {
	for _, sent := range []error{base.ErrUnsent, base.ErrUnknown} {
		o, _, d := newTestStream(t, 1100)
		drainSequenceNumbers(t, o)
		o.Close(inc+1, sent)
		if len(d) != 0 {
			t.Fatal("the end of another incarnation completed something")
		}
		o.Close(inc, sent)
		if len(d) != 1100 || len(d[1]) != 1 || d[1][0] != sent || d[1024][0] != sent {
			t.Errorf("of %d completed, the first with %v", len(d), d[1])
		}
		if !errors.Is(d[1025][0], base.ErrUnsent) {
			t.Errorf("what was never sent: %v", d[1025])
		}
		o.Propose(inc, fsm.Detach{}, true, d.callback(2000))
		if !errors.Is(d[2000][0], base.ErrUnsent) {
			t.Errorf("after the end: %v", d[2000])
		}
		o.Open(inc + 2)
		if got := formatRange(drainSequenceNumbers(t, o)); got != "none" {
			t.Errorf("the next stream begins with %s", got)
		}
	}
}

func TestFullStreamAcceptsOnlyForcedCommands(t *testing.T) {
	o, _, d := newTestStream(t, MaxQueued)
	o.Propose(inc, fsm.Detach{}, false, d.callback(-1))
	o.Propose(inc, fsm.Detach{}, true, d.callback(-2))
	if len(d[-1]) != 1 || !errors.Is(d[-1][0], base.ErrBusy) || len(d[-2]) != 0 {
		t.Errorf("one more: %v, one that must: %v", d[-1], d[-2])
	}
}

// A leader of the previous release drops commands that it does not support. If such a command had a sequence number, the
// resulting gap would block all later commands forever.
func TestCommandAboveFeatureLevelGetsNoSequenceNumber(t *testing.T) {
	level := uint64(0)
	s := New(fake.NewClock(), timing.New(), func() uint64 { return level })
	s.Open(inc)
	var got fsm.Answer
	s.Propose(inc, fsm.Detach{}, false, func(a fsm.Answer, err error) { got = a })
	if got.Code != fsm.NeedsLevel || got.Refusal.Limit != 1 || s.next != 1 {
		t.Errorf("the answer is %+v, and the next number %d", got, s.next)
	}
	level = 1
	s.Propose(inc, fsm.Detach{}, false, func(fsm.Answer, error) {})
	if got := drainSequenceNumbers(t, s); !slices.Equal(got, []uint64{1}) {
		t.Errorf("numbers %v are sent", got)
	}
}
