package screen

import (
	"bytes"
	"io"
	"runtime"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm/id"
	"moniker/test/support/long"
)

// Writing a line must not allocate, because the cost is multiplied by the number of sessions.
func TestWritingToOutboxDoesNotAllocate(t *testing.T) {
	if long.Race {
		t.Skip("pools forget at random under the race detector")
	}
	shared := NewShared(time.Now, time.Minute, time.Minute)
	o := newOutbox(shared, io.Discard, io.Discard, func() {}, func() {})
	var b batch
	var marks Marks
	n := id.Index(0)
	line := func() {
		n++
		marks = marks.WithReadPosition("#lobby", id.Event{Index: n})
		o.put(append(shared.buffers.get(), "10:33      bob  hello\r\n"...), nil, marks)
		marks = marks[:0]
		for o.nextBatch(&b) {
			o.write(o.out, b.bufs[0])
			shared.buffers.put(b.bufs[0])
		}
	}
	for range 10 {
		line()
	}
	if got := testing.AllocsPerRun(1000, line); got > 0.1 { // A garbage collection empties the pools, so a few allocations are allowed.
		t.Errorf("%v allocations", got)
	}
	if got, want := o.TakeWrittenReadMarks(), (Marks{{"#lobby", id.Event{Index: n}}}); !slices.Equal(got, want) {
		t.Errorf("written up to %v, want %v", got, want)
	}
}

// A message may count as read only after it has been sent to the user.
func TestReadMarksTakeEffectAfterOutputIsWritten(t *testing.T) {
	shared := NewShared(time.Now, time.Minute, time.Minute)
	o := newOutbox(shared, io.Discard, io.Discard, func() {}, func() {})
	first, second := Mark{"#a", id.Event{Index: 1}}, Mark{"#a", id.Event{Index: 2}}
	var b batch
	o.put([]byte("one"), nil, Marks{first})
	o.nextBatch(&b)
	o.put([]byte("two"), nil, Marks{second}) // The first batch is still being written.
	if got := o.TakeWrittenReadMarks(); len(got) != 0 {
		t.Errorf("%v is written while it is being", got)
	}
	if !o.nextBatch(&b) || string(b.bufs[0]) != "two" {
		t.Errorf("%q is what comes next", b.bufs[0])
	}
	if got := o.TakeWrittenReadMarks(); !slices.Equal(got, Marks{first}) {
		t.Errorf("%v is written, and only the first is", got)
	}
	if o.nextBatch(&b) {
		t.Error("there is more")
	}
	if got := o.TakeWrittenReadMarks(); !slices.Equal(got, Marks{second}) {
		t.Errorf("%v is written, and both are", got)
	}
}

// A stuck write is detected exactly when its own timeout expires, regardless of the number and timing of earlier
// writes.
func TestStuckWriteIsDetectedAtTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const limit = 30 * time.Second
		began := time.Now()
		var evicted atomic.Int64
		var s stallDetector
		s.init(limit, func() { evicted.CompareAndSwap(0, int64(time.Since(began))) })
		write := func(takes time.Duration) {
			s.begin()
			time.Sleep(takes)
			s.end()
		}
		for range 10 {
			write(limit - time.Second)
			write(0)
			time.Sleep(7 * time.Second)
		}
		time.Sleep(time.Hour)
		if got := time.Duration(evicted.Load()); got != 0 {
			t.Fatalf("given up after %v, and nothing was stuck", got)
		}
		write(0)
		time.Sleep(limit / 2)
		want := time.Since(began) + limit
		write(limit + time.Second) // The write ends before the timeout expires a second time.
		if got := time.Duration(evicted.Load()); got != want {
			t.Errorf("given up after %v, want %v", got, want)
		}
		s.timer.Stop()
	})
}

func TestOutboxPreservesOrderAndIsBounded(t *testing.T) {
	shared := NewShared(time.Now, time.Minute, time.Minute)
	var out, aside bytes.Buffer
	poked := 0
	o := newOutbox(shared, &out, &aside, func() { poked++ }, func() { t.Error("evicted") })
	mark1, mark2 := Mark{"#a", id.Event{Index: 1}}, Mark{"#a", id.Event{Index: 2}}
	o.put([]byte("one "), []byte("err"), Marks{mark1})
	o.put([]byte("two"), nil, Marks{mark2})
	if o.IsPendingOverLimit(10) || !o.IsPendingOverLimit(9) {
		t.Error("10 bytes wait, and it is not so told")
	}
	if got := o.TakeWrittenReadMarks(); len(got) != 0 {
		t.Errorf("%v is written before it is", got)
	}
	o.close()
	if out.String() != "one two" || aside.String() != "err" {
		t.Errorf("wrote %q and %q", out.String(), aside.String())
	}
	if poked != 1 {
		t.Errorf("told %d times that they have been taken", poked)
	}
	if got := o.TakeWrittenReadMarks(); len(got) != 1 || got[0] != mark2 {
		t.Errorf("written up to %v", got)
	}
}

// The final output is written no matter how it races with the writer goroutine.
func TestOutboxWritesEverythingBeforeClose(t *testing.T) {
	shared := NewShared(time.Now, time.Minute, time.Minute)
	for i := range 2_000 {
		var out bytes.Buffer
		o := newOutbox(shared, &out, io.Discard, func() {}, func() {})
		o.put([]byte("first"), nil, nil)
		o.StartWriter()
		if i%2 == 0 {
			runtime.Gosched()
		}
		o.put([]byte(" and last"), nil, nil)
		o.close()
		if got := out.String(); got != "first and last" {
			t.Fatalf("the %dth time %q was written", i, got)
		}
	}
}
