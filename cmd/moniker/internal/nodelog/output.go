package nodelog

import (
	"errors"
	"io"
	"sync"
	"time"
)

const (
	outputQueue = 4096 // lines that can wait for an output; more are dropped
	closeWithin = time.Second
)

// Output writes lines to a file, a pipe or a terminal in its own goroutine, so that Write
// never waits for a reader or a disk. If the destination is too slow or returns an error,
// lines are lost. Their number is written in their place as soon as writing works again.
type Output struct {
	to   lossy         // used only by run
	done chan struct{} // closed when run returns

	mu     sync.Mutex
	lines  chan line // closed by Close; the last place is reserved for the argument of Close
	closed bool
	lost   int // lines dropped since the last one that was queued
}

// line is a queued line.
type line struct {
	text []byte
	lost int // lines dropped before it
}

var errStuck = errors.New("the output is blocked")

// NewOutput returns an output that writes to to. Its goroutine ends after Close.
func NewOutput(to io.Writer, style Style) *Output {
	o := &Output{to: lossy{to: to, style: style}, lines: make(chan line, outputQueue+1), done: make(chan struct{})}
	go o.run()
	return o
}

// Write queues a copy of p, or drops it if the queue is full. It always succeeds.
func (o *Output) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	switch {
	case o.closed:
	case len(o.lines) >= cap(o.lines)-1:
		o.lost++
	default:
		o.queueLocked(p)
	}
	return len(p), nil
}

func (o *Output) queueLocked(p []byte) {
	o.lines <- line{append([]byte(nil), p...), o.lost}
	o.lost = 0
}

// Close queues last, even if the queue is full, and drops everything after it. last may be
// empty. Close returns when all lines are written, or errStuck after closeWithin.
func (o *Output) Close(last []byte) error {
	o.mu.Lock()
	if !o.closed {
		o.closed = true
		if len(last) > 0 {
			o.queueLocked(last)
		}
		close(o.lines)
	}
	o.mu.Unlock()
	late := time.NewTimer(closeWithin)
	defer late.Stop()
	select {
	case <-o.done:
		return nil
	case <-late.C:
		return errStuck
	}
}

func (o *Output) run() {
	defer close(o.done)
	for l := range o.lines {
		o.to.write(l.text, l.lost)
		if lost := o.takeLost(); lost > 0 {
			o.to.write(nil, lost) // the next line may be hours away
		}
	}
}

// takeLost returns and resets the number of lines dropped since the last queued line. While
// lines are queued it returns 0, because the next one has the number.
func (o *Output) takeLost() int {
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.lines) > 0 {
		return 0
	}
	lost := o.lost
	o.lost = 0
	return lost
}

// lossy writes lines and counts those that it could not write.
type lossy struct {
	to    io.Writer
	style Style
	lost  int  // since the last line that was written
	torn  bool // the last line was written only in part
}

// write writes a line, and before it how many lines are missing. lost is the number of
// lines that were dropped since the previous call. text may be empty.
func (w *lossy) write(text []byte, lost int) {
	w.lost += lost
	var out []byte
	if w.torn {
		out = append(out, '\n')
	}
	if w.lost > 0 {
		out = append(out, w.style.lostLines(w.lost)...)
	}
	head := len(out)
	out = append(out, text...)
	n, err := w.to.Write(out)
	if n >= head {
		w.lost = 0
	}
	if n > 0 {
		w.torn = out[n-1] != '\n'
	}
	if err != nil && len(text) > 0 {
		w.lost++
	}
}
