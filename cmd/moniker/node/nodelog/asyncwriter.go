package nodelog

import (
	"errors"
	"io"
	"sync"
	"time"
)

const (
	maxQueuedLines = 4096 // further lines are dropped while the queue is full
	closeTimeout   = time.Second
)

// AsyncWriter writes lines to a file, pipe or terminal from its own goroutine, so that Write never blocks on a reader
// or a disk. Lines are dropped if the destination is too slow or returns an error. Once writing works again, a notice
// reports how many lines were lost.
type AsyncWriter struct {
	dst  lossyWriter   // accessed only by the writer goroutine
	done chan struct{} // closed when the writer goroutine exits

	mu     sync.Mutex
	lines  chan queuedLine // queue of lines to write; Close adds its final line in a reserved slot and closes the channel
	closed bool
	lost   int // lines dropped since the last one that was queued
}

// queuedLine is a line that is waiting to be written.
type queuedLine struct {
	text []byte
	lost int // number of lines dropped just before this line
}

var errOutputBlocked = errors.New("the output is blocked")

// NewAsyncWriter returns an AsyncWriter that writes to dst. It starts a goroutine that exits after Close.
func NewAsyncWriter(dst io.Writer, style Style) *AsyncWriter {
	o := &AsyncWriter{dst: lossyWriter{dst: dst, style: style}, lines: make(chan queuedLine, maxQueuedLines+1), done: make(chan struct{})}
	go o.run()
	return o
}

// Write queues a copy of p, or drops it if the queue is full. It always succeeds.
func (w *AsyncWriter) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case w.closed:
	case len(w.lines) >= cap(w.lines)-1:
		w.lost++
	default:
		w.queueLocked(p)
	}
	return len(p), nil
}

func (w *AsyncWriter) queueLocked(p []byte) {
	w.lines <- queuedLine{append([]byte(nil), p...), w.lost}
	w.lost = 0
}

// Close queues an optional final line, even if the queue is full, and discards all later writes. It waits until all
// lines are written, or returns errOutputBlocked after closeTimeout.
func (w *AsyncWriter) Close(last []byte) error {
	w.mu.Lock()
	if !w.closed {
		w.closed = true
		if len(last) > 0 {
			w.queueLocked(last)
		}
		close(w.lines)
	}
	w.mu.Unlock()
	timeout := time.NewTimer(closeTimeout)
	defer timeout.Stop()
	select {
	case <-w.done:
		return nil
	case <-timeout.C:
		return errOutputBlocked
	}
}

func (w *AsyncWriter) run() {
	defer close(w.done)
	for l := range w.lines {
		w.dst.write(l.text, l.lost)
		if lost := w.takeLostCount(); lost > 0 {
			w.dst.write(nil, lost) // report the loss immediately, because the next line may be hours away
		}
	}
}

// takeLostCount returns and resets the number of lines dropped since the last queued line. It returns 0 while the
// queue is not empty, because the loss must be reported after the queued lines.
func (w *AsyncWriter) takeLostCount() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.lines) > 0 {
		return 0
	}
	lost := w.lost
	w.lost = 0
	return lost
}

// lossyWriter writes lines and counts those that it could not write.
type lossyWriter struct {
	dst   io.Writer
	style Style
	lost  int  // lines lost since the last successful write
	torn  bool // the last line was written only in part
}

// write writes text, which may be empty, preceded by a notice if any lines are missing. The second argument is the
// number of lines dropped since the previous call.
func (w *lossyWriter) write(text []byte, lost int) {
	w.lost += lost
	var out []byte
	if w.torn {
		out = append(out, '\n')
	}
	if w.lost > 0 {
		out = append(out, w.style.formatLostLines(w.lost)...)
	}
	head := len(out)
	out = append(out, text...)
	n, err := w.dst.Write(out)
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
