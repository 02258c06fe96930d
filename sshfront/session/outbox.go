package session

import (
	"io"
	"sync"
	"sync/atomic"
	"time"

	"moniker/fsm/id"
)

const writeSize = 32 << 10 // bytes of one write: what the stall is measured on

// mark tells that a place has been shown up to an event, once the bytes that it came with have
// been written.
type mark struct {
	place string
	at    id.Event
}

// outbox holds what waits to be written to a channel. The session asks over before it adds more,
// which keeps the outbox bounded. It has no goroutine of its own: the writer is the goroutine for
// which claim has succeeded.
type outbox struct {
	host     *Host
	out, err io.Writer
	poke     func() // called when there is room again; does not block
	stall    stall
	batch    batch // of the writer

	mu      sync.Mutex
	waiting [2][]byte     // for out and err
	marks   []mark        // of what waits
	written []mark        // of what has been written since takeWritten
	busy    bool          // there is a writer
	wanted  bool          // poke is to be called when the writer takes what waits
	settled chan struct{} // closed when the writer ends; nil unless it is waited for
	broken  bool
}

// newOutbox returns an outbox. evict is called each time that a write has been stuck for
// Limits.Stall, and makes the write fail or excuses it.
func newOutbox(host *Host, out, err io.Writer, poke, evict func()) *outbox {
	o := &outbox{host: host, out: out, err: err, poke: poke}
	o.stall.init(host.Limits.Stall, evict)
	return o
}

// put adds bytes for out and err. The outbox owns these slices from now on, but not marks.
func (o *outbox) put(out, err []byte, marks []mark) {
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
			o.host.buffers.give(b)
		}
	}
	o.marks = merge(o.marks, marks)
}

// over reports whether more than most bytes wait for the writer. If so, poke is called when it
// has taken them. Otherwise it is not called, because a wake-up costs as much as a line.
func (o *outbox) over(most int) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	over := len(o.waiting[0])+len(o.waiting[1]) > most
	o.wanted = o.wanted || over
	return over
}

// takeWritten returns the marks that have been written since it was last called.
func (o *outbox) takeWritten() []mark {
	o.mu.Lock()
	defer o.mu.Unlock()
	m := o.written
	o.written = nil
	return m
}

// claim reports whether the caller has become the writer, which must call run. That is so if
// something waits and there is no other writer.
func (o *outbox) claim() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.busy || len(o.waiting[0])+len(o.waiting[1]) == 0 {
		return false
	}
	o.busy = true
	return true
}

// start has another goroutine write what waits.
func (o *outbox) start() {
	if o.claim() {
		go o.run()
	}
}

// drained is start, and returns a channel that is closed when all is written or a write has failed.
func (o *outbox) drained() <-chan struct{} {
	o.start()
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

// settle waits until all is written, for limit at most. It reports whether all is.
func (o *outbox) settle(limit time.Duration) (all bool) {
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
func (o *outbox) close() {
	<-o.drained()
	o.stall.timer.Stop()
}

// run writes until nothing waits.
func (o *outbox) run() {
	for b := &o.batch; o.take(b); {
		if !o.write(o.out, b.bufs[0]) || !o.write(o.err, b.bufs[1]) {
			o.breaks(b)
		}
		o.host.buffers.give(b.bufs[0])
		o.host.buffers.give(b.bufs[1])
	}
}

// batch is what the writer writes at once.
type batch struct {
	bufs  [2][]byte
	marks []mark
}

// take notes that a batch is written, and fills it with what waits. If nothing does, it reports
// false, and the caller is no longer the writer.
func (o *outbox) take(b *batch) bool {
	o.mu.Lock()
	o.written = merge(o.written, b.marks)
	b.bufs, o.waiting = o.waiting, [2][]byte{}
	b.marks, o.marks = o.marks, b.marks[:0] // the two slices take turns
	o.busy = len(b.bufs[0])+len(b.bufs[1]) > 0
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

// breaks notes that a batch could not be written, and drops what waits.
func (o *outbox) breaks(b *batch) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.broken, o.waiting, o.marks, b.marks = true, [2][]byte{}, nil, nil
}

func (o *outbox) write(w io.Writer, b []byte) bool {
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

// stall calls evict once a write has been under way for limit. Setting a timer for each write
// would cost too much. So the timer is set once, and look sees what is under way when it fires.
type stall struct {
	limit time.Duration
	evict func()
	timer *time.Timer
	born  time.Time
	since atomic.Int64 // when the write under way began, counted from born; zero: there is none
	set   atomic.Bool  // the timer will fire
}

func (s *stall) init(limit time.Duration, evict func()) {
	s.limit, s.evict, s.born = limit, evict, time.Now()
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

// merge adds marks to list, and keeps the newest of each place.
func merge(list, marks []mark) []mark {
	for _, m := range marks {
		list = m.into(list)
	}
	return list
}

// into adds a mark to list, unless that has a newer one of the same place.
func (m mark) into(list []mark) []mark {
	for i := range list {
		if list[i].place == m.place {
			if m.at.After(list[i].at) {
				list[i].at = m.at
			}
			return list
		}
	}
	return append(list, m)
}

// newest returns up to which event a place has been shown, or zero if it is not in list.
func newest(list []mark, place string) id.Event {
	for i := range list {
		if list[i].place == place {
			return list[i].at
		}
	}
	return id.Event{}
}
