package screen

import (
	"io"
	"sync"
	"sync/atomic"
	"time"
)

const writeSize = 32 << 10 // bytes of one write: what the stall is measured on

// Outbox holds what waits to be written to a channel. The session asks Over before it adds more,
// which keeps the outbox bounded. It has no goroutine of its own: the writer is the goroutine for
// which Claim has succeeded.
type Outbox struct {
	shared   *Shared
	out, err io.Writer
	poke     func() // called when there is room again; does not block
	stall    stall
	batch    batch // of the writer

	mu      sync.Mutex
	waiting [2][]byte     // for out and err
	marks   Marks         // of what waits
	written Marks         // of what has been written since TakeWritten
	busy    bool          // there is a writer
	wanted  bool          // poke is to be called when the writer takes what waits
	settled chan struct{} // closed when the writer ends; nil unless it is waited for
	broken  bool
}

// newOutbox returns an outbox. evict is called each time that a write has been stuck for
// too long, and makes the write fail or excuses it.
func newOutbox(shared *Shared, out, err io.Writer, poke, evict func()) *Outbox {
	o := &Outbox{shared: shared, out: out, err: err, poke: poke}
	o.stall.init(shared.stall, evict)
	return o
}

// put adds bytes for out and err. The outbox owns these slices from now on, but not marks.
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
			o.shared.buffers.give(b)
		}
	}
	o.marks = o.marks.merge(marks)
}

// Over reports whether more than limit bytes wait for the writer. If so, poke is called when it
// has taken them. Otherwise it is not called, because a wake-up costs as much as a line.
func (o *Outbox) Over(limit int) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	over := len(o.waiting[0])+len(o.waiting[1]) > limit
	o.wanted = o.wanted || over
	return over
}

// HasWritten reports whether TakeWritten would return a mark.
func (o *Outbox) HasWritten() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return len(o.written) > 0
}

// AddMarks adds marks that have no lines of their own. They count as written after all that waits now.
func (o *Outbox) AddMarks(marks Marks) {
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

// dropMarks forgets all marks, written or not.
func (o *Outbox) dropMarks() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.marks = nil
	o.batch.marks = nil
	o.written = nil
}

// TakeWritten returns the marks that have been written since it was last called.
func (o *Outbox) TakeWritten() Marks {
	o.mu.Lock()
	defer o.mu.Unlock()
	m := o.written
	o.written = nil
	return m
}

// Claim reports whether the caller has become the writer, which must call Run. That is so if
// something waits and there is no other writer.
func (o *Outbox) Claim() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.busy || len(o.waiting[0])+len(o.waiting[1]) == 0 {
		return false
	}
	o.busy = true
	return true
}

// Start has another goroutine write what waits.
func (o *Outbox) Start() {
	if o.Claim() {
		go o.Run()
	}
}

// drained is Start, and returns a channel that is closed when all is written or a write has failed.
func (o *Outbox) drained() <-chan struct{} {
	o.Start()
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.settled != nil {
		return o.settled
	}
	settled := make(chan struct{})
	if o.busy {
		o.settled = settled
	} else {
		close(settled)
	}
	return settled
}

// Settle waits until all is written, for limit at most. It reports whether all is.
func (o *Outbox) Settle(limit time.Duration) (all bool) {
	select {
	case <-o.drained():
	case <-time.After(limit):
		return false
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	return !o.broken
}

// close waits until all is written or a write has failed. Nothing is added afterwards.
func (o *Outbox) close() {
	<-o.drained()
	o.stall.timer.Stop()
}

// Run writes until nothing waits.
func (o *Outbox) Run() {
	for b := &o.batch; o.take(b); {
		if !o.write(o.out, b.bufs[0]) || !o.write(o.err, b.bufs[1]) {
			o.breaks(b)
		}
		o.shared.buffers.give(b.bufs[0])
		o.shared.buffers.give(b.bufs[1])
	}
}

// batch is what the writer writes at once.
type batch struct {
	bufs  [2][]byte
	marks Marks // guarded by Outbox.mu
}

// take records that a batch is written, and fills it with what waits. If nothing does, it reports
// false, and the caller is no longer the writer.
func (o *Outbox) take(b *batch) bool {
	o.mu.Lock()
	o.written = o.written.merge(b.marks)
	b.bufs, o.waiting = o.waiting, [2][]byte{}
	b.marks, o.marks = o.marks, b.marks[:0] // the two slices take turns
	o.busy = len(b.bufs[0])+len(b.bufs[1]) > 0
	if !o.busy { // marks of AddMarks, which have no bytes
		o.written, b.marks = o.written.merge(b.marks), b.marks[:0]
	}
	if !o.busy && o.settled != nil {
		close(o.settled)
		o.settled = nil
	}
	busy, wanted := o.busy, o.wanted
	o.wanted = false
	o.mu.Unlock()
	if wanted {
		o.poke()
	}
	return busy
}

// breaks records that a batch could not be written, and drops what waits.
func (o *Outbox) breaks(b *batch) {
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

// stall calls evict once a write has been in flight for limit. Setting a timer for each write
// would cost too much. So the timer is set once, and look sees what is in flight when it fires.
type stall struct {
	limit time.Duration
	evict func()
	timer *time.Timer
	born  time.Time
	since atomic.Int64 // when the write in flight began, counted from born; zero: there is none
	set   atomic.Bool  // the timer will fire
}

func (s *stall) init(limit time.Duration, evict func()) {
	s.limit = limit
	s.evict = evict
	s.born = time.Now()
	s.timer = time.AfterFunc(time.Hour, s.look)
	s.timer.Stop()
}

func (s *stall) begin() {
	s.since.Store(max(1, int64(time.Since(s.born))))
	if !s.set.Load() {
		s.set.Store(true)
		s.timer.Reset(s.limit)
	}
}

func (s *stall) end() { s.since.Store(0) }

// look is called when the timer fires. A write that begins meanwhile is seen here, or sets the
// timer again.
func (s *stall) look() {
	s.set.Store(false)
	since := s.since.Load()
	if since == 0 {
		return
	}
	if left := s.limit - (time.Since(s.born) - time.Duration(since)); left > 0 {
		s.set.Store(true)
		s.timer.Reset(left)
		return
	}
	s.set.Store(true)
	s.timer.Reset(s.limit) // in case that the write is excused
	s.evict()
}
