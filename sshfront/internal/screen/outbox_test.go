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
	"moniker/test/long"
)

// What a line costs one session it costs a thousand: no memory is asked for anew.
func TestPutAllocatesNothing(t *testing.T) {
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
		marks = marks.With("#lobby", id.Event{Index: n})
		o.put(append(shared.buffers.take(), "10:33      bob  hello\r\n"...), nil, marks)
		marks = marks[:0]
		for o.take(&b) {
			o.write(o.out, b.bufs[0])
			shared.buffers.give(b.bufs[0])
		}
	}
	for range 10 {
		line()
	}
	if got := testing.AllocsPerRun(1000, line); got > 0.1 { // a collection empties the pools
		t.Errorf("%v allocations", got)
	}
	if got, want := o.TakeWritten(), (Marks{{"#lobby", id.Event{Index: n}}}); !slices.Equal(got, want) {
		t.Errorf("written up to %v, want %v", got, want)
	}
}

// A person who is said to have read something has been sent it.
func TestMarksCountOnceTheirBytesAreWritten(t *testing.T) {
	shared := NewShared(time.Now, time.Minute, time.Minute)
	o := newOutbox(shared, io.Discard, io.Discard, func() {}, func() {})
	first, second := Mark{"#a", id.Event{Index: 1}}, Mark{"#a", id.Event{Index: 2}}
	var b batch
	o.put([]byte("one"), nil, Marks{first})
	o.take(&b)
	o.put([]byte("two"), nil, Marks{second}) // while the first is being written
	if got := o.TakeWritten(); len(got) != 0 {
		t.Errorf("%v is written while it is being", got)
	}
	if !o.take(&b) || string(b.bufs[0]) != "two" {
		t.Errorf("%q is what comes next", b.bufs[0])
	}
	if got := o.TakeWritten(); !slices.Equal(got, Marks{first}) {
		t.Errorf("%v is written, and only the first is", got)
	}
	if o.take(&b) {
		t.Error("there is more")
	}
	if got := o.TakeWritten(); !slices.Equal(got, Marks{second}) {
		t.Errorf("%v is written, and both are", got)
	}
}

// However many writes there were before, and however long it is since, one that is stuck
// is given up when its own time is over, and none before.
func TestStuckWriteIsFoundInTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const limit = 30 * time.Second
		began := time.Now()
		var evicted atomic.Int64
		var s stall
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
		write(limit + time.Second) // it ends before it is given up once more
		if got := time.Duration(evicted.Load()); got != want {
			t.Errorf("given up after %v, want %v", got, want)
		}
		s.timer.Stop()
	})
}

func TestOutboxKeepsTheOrderAndIsBounded(t *testing.T) {
	shared := NewShared(time.Now, time.Minute, time.Minute)
	var out, aside bytes.Buffer
	poked := 0
	o := newOutbox(shared, &out, &aside, func() { poked++ }, func() { t.Error("evicted") })
	mark1, mark2 := Mark{"#a", id.Event{Index: 1}}, Mark{"#a", id.Event{Index: 2}}
	o.put([]byte("one "), []byte("err"), Marks{mark1})
	o.put([]byte("two"), nil, Marks{mark2})
	if o.Over(10) || !o.Over(9) {
		t.Error("10 bytes wait, and it is not so told")
	}
	if got := o.TakeWritten(); len(got) != 0 {
		t.Errorf("%v is written before it is", got)
	}
	o.close()
	if out.String() != "one two" || aside.String() != "err" {
		t.Errorf("wrote %q and %q", out.String(), aside.String())
	}
	if poked != 1 {
		t.Errorf("told %d times that they have been taken", poked)
	}
	if got := o.TakeWritten(); len(got) != 1 || got[0] != mark2 {
		t.Errorf("written up to %v", got)
	}
}

// The last word is written, whenever the writer looks.
func TestOutboxWritesEverythingBeforeClose(t *testing.T) {
	shared := NewShared(time.Now, time.Minute, time.Minute)
	for i := range 2_000 {
		var out bytes.Buffer
		o := newOutbox(shared, &out, io.Discard, func() {}, func() {})
		o.put([]byte("first"), nil, nil)
		o.Start()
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
