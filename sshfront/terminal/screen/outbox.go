package screen

import (
	"io"
	"sync"
	"sync/atomic"
	"time"
)

const writeSize = 32 << 10 // maximum bytes per write; the stall timeout applies to each write

// Outbox buffers the output for an SSH channel. The session calls IsPendingOverLimit before it adds output,
// which bounds the buffer. An Outbox has no goroutine of its own. The goroutine that calls WritePending does the
// writing.
type Outbox struct {
	shared   *Shared
	out, err io.Writer
	wake     func() // called when the buffer has space again; must not block
	stall    stallDetector
	batch    batch // the batch that is being written

	mu         sync.Mutex
	waiting    [2][]byte     // pending bytes for stdout and stderr
	marks      Marks         // read positions that apply once the pending bytes are written
	written    Marks         // read positions whose output has been written since the last TakeWrittenReadMarks
	busy       bool          // a goroutine is acting as the writer
	wakeWanted bool          // the session must be woken when the writer takes the pending bytes
	drainedCh  chan struct{} // closed when the writer finishes; nil if there is no waiter
	broken     bool
}

// newOutbox returns an empty outbox. The evict callback runs whenever a write has been blocked for too long. The
// callback may make the write fail or let the write continue.
func newOutbox(shared *Shared, out, err io.Writer, wake, evict func()) *Outbox {
	o := &Outbox{shared: shared, out: out, err: err, wake: wake}
	o.stall.init(shared.stallTimeout, evict)
	return o
}

// put queues bytes for stdout and stderr. The outbox takes ownership of both byte slices, but not of the marks slice.
func (o *Outbox) put(out, err []byte, marks Marks) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.broken {
		return
	}
	for i, b := range [2][]byte{out, err} {
		if len(o.waiting[i]) == 0 && len(b) > 0 {
			o.waiting[i] = b
		} else {
			o.waiting[i] = append(o.waiting[i], b...)
			o.shared.buffers.put(b)
		}
	}
	o.marks = o.marks.merge(marks)
}

// IsPendingOverLimit reports whether more than limit bytes are pending. If it returns true, the session is woken when
// the writer has taken those bytes. The session is not woken otherwise, because a wake-up costs as much as delivering
// a line.
func (o *Outbox) IsPendingOverLimit(limit int) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	over := len(o.waiting[0])+len(o.waiting[1]) > limit
	o.wakeWanted = o.wakeWanted || over
	return over
}

// HasWrittenReadMarks reports whether TakeWrittenReadMarks would return a mark.
func (o *Outbox) HasWrittenReadMarks() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return len(o.written) > 0
}

// AddReadMarks adds marks that have no output of their own. They count as written once all currently pending output has
// been written.
func (o *Outbox) AddReadMarks(marks Marks) {
	o.mu.Lock()
	defer o.mu.Unlock()
	switch {
	case o.broken:
	case o.busy || len(o.waiting[0])+len(o.waiting[1]) > 0:
		o.marks = o.marks.merge(marks)
	default:
		o.written = o.written.merge(marks)
	}
}

// dropReadMarks discards all read marks, whether or not their output has been written.
func (o *Outbox) dropReadMarks() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.marks = nil
	o.batch.marks = nil
	o.written = nil
}

// TakeWrittenReadMarks returns the marks that have been written since it was last called.
func (o *Outbox) TakeWrittenReadMarks() Marks {
	o.mu.Lock()
	defer o.mu.Unlock()
	m := o.written
	o.written = nil
	return m
}

// tryBecomeWriter makes the caller the writer if output is pending and there is no other writer. If it returns true,
// the caller must call writeBatches.
func (o *Outbox) tryBecomeWriter() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.busy || len(o.waiting[0])+len(o.waiting[1]) == 0 {
		return false
	}
	o.busy = true
	return true
}

// WritePending writes until no output is pending, unless there is already a writer. It is safe for concurrent use.
func (o *Outbox) WritePending() {
	if o.tryBecomeWriter() {
		o.writeBatches()
	}
}

// StartWriter starts a goroutine that writes the pending output, unless there is already a writer.
func (o *Outbox) StartWriter() {
	if o.tryBecomeWriter() {
		go o.writeBatches()
	}
}

// startDrain starts writing the pending output. It returns a channel that is closed when everything is written or a
// write has failed.
func (o *Outbox) startDrain() <-chan struct{} {
	o.StartWriter()
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.drainedCh != nil {
		return o.drainedCh
	}
	done := make(chan struct{})
	if o.busy {
		o.drainedCh = done
	} else {
		close(done)
	}
	return done
}

// WaitDrained waits until all pending output is written or the time limit has passed. It reports whether all output
// was written.
func (o *Outbox) WaitDrained(limit time.Duration) (all bool) {
	select {
	case <-o.startDrain():
	case <-time.After(limit):
		return false
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	return !o.broken
}

// close waits until all output is written or a write has failed. No output may be added afterwards.
func (o *Outbox) close() {
	<-o.startDrain()
	o.stall.timer.Stop()
}

// writeBatches writes batches until no output is pending.
func (o *Outbox) writeBatches() {
	for b := &o.batch; o.nextBatch(b); {
		if !o.write(o.out, b.bufs[0]) || !o.write(o.err, b.bufs[1]) {
			o.markBroken(b)
		}
		o.shared.buffers.put(b.bufs[0])
		o.shared.buffers.put(b.bufs[1])
	}
}

// batch is the output that the writer handles in one iteration.
type batch struct {
	bufs  [2][]byte
	marks Marks // guarded by Outbox.mu
}

// nextBatch records that b has been written and refills it with the pending output. If nothing is pending, it returns
// false and the caller is no longer the writer.
func (o *Outbox) nextBatch(b *batch) bool {
	o.mu.Lock()
	o.written = o.written.merge(b.marks)
	b.bufs, o.waiting = o.waiting, [2][]byte{}
	b.marks, o.marks = o.marks, b.marks[:0] // Swap the two slices to reuse their memory.
	o.busy = len(b.bufs[0])+len(b.bufs[1]) > 0
	if !o.busy { // Marks added by AddReadMarks have no bytes to wait for.
		o.written, b.marks = o.written.merge(b.marks), b.marks[:0]
	}
	if !o.busy && o.drainedCh != nil {
		close(o.drainedCh)
		o.drainedCh = nil
	}
	busy, wanted := o.busy, o.wakeWanted
	o.wakeWanted = false
	o.mu.Unlock()
	if wanted {
		o.wake()
	}
	return busy
}

// markBroken records that b could not be written, and drops all pending output.
func (o *Outbox) markBroken(b *batch) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.broken = true
	o.waiting = [2][]byte{}
	o.marks = nil
	b.marks = nil
}

func (o *Outbox) write(w io.Writer, b []byte) bool {
	for len(b) > 0 {
		n := min(len(b), writeSize)
		o.stall.begin()
		_, err := w.Write(b[:n])
		o.stall.end()
		if err != nil {
			return false
		}
		b = b[n:]
	}
	return true
}

// stallDetector calls evict when a write has been in flight for longer than limit. Resetting a timer for each write
// would be too expensive. Instead the timer is armed once, and onTimer checks the age of the current write.
type stallDetector struct {
	limit      time.Duration
	evict      func()
	timer      *time.Timer
	created    time.Time
	writeStart atomic.Int64 // start of the current write, relative to the detector's creation; zero if no write is in flight
	armed      atomic.Bool  // the timer will fire
}

func (s *stallDetector) init(limit time.Duration, evict func()) {
	s.limit = limit
	s.evict = evict
	s.created = time.Now()
	s.timer = time.AfterFunc(time.Hour, s.onTimer)
	s.timer.Stop()
}

func (s *stallDetector) begin() {
	s.writeStart.Store(max(1, int64(time.Since(s.created))))
	if !s.armed.Load() {
		s.armed.Store(true)
		s.timer.Reset(s.limit)
	}
}

func (s *stallDetector) end() { s.writeStart.Store(0) }

// onTimer calls evict if the current write has stalled. A write that starts while onTimer runs is not missed, because
// either onTimer sees the write or the write arms the timer again.
func (s *stallDetector) onTimer() {
	s.armed.Store(false)
	since := s.writeStart.Load()
	if since == 0 {
		return
	}
	if left := s.limit - (time.Since(s.created) - time.Duration(since)); left > 0 {
		s.armed.Store(true)
		s.timer.Reset(left)
		return
	}
	s.armed.Store(true)
	s.timer.Reset(s.limit) // Check again later, in case evict lets the write continue.
	s.evict()
}
