package transport

import (
	"context"
	"net"
	"sync"
	"time"
)

// writeBuffer holds frames that are waiting to be written. Its size is limited, except that an empty buffer accepts
// one frame larger than the limit. All waiting frames are written with a single Write call.
type writeBuffer struct {
	limit   int
	hasData chan struct{} // signals that there are frames to write
	hasRoom chan struct{} // wakes one writer that is waiting for buffer space
	done    chan struct{} // closed when no more frames are written

	mu     sync.Mutex
	buf    []byte
	closed bool
}

func newWriteBuffer(limit int) *writeBuffer {
	return &writeBuffer{
		limit:   limit,
		hasData: make(chan struct{}, 1),
		hasRoom: make(chan struct{}, 1),
		done:    make(chan struct{}),
	}
}

// put adds a frame. It waits for room until ctx ends. After an error, the frame was not added.
// If the buffer is closed, the error is ErrConnLost.
func (o *writeBuffer) put(ctx context.Context, frame []byte) error {
	for {
		added, err := o.tryPut(frame)
		if added || err != nil {
			return err
		}
		select {
		case <-o.hasRoom:
		case <-o.done:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// tryPut adds the frame if there is room now.
func (o *writeBuffer) tryPut(frame []byte) (added bool, err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.closed {
		return false, ErrConnLost
	}
	if len(o.buf) > 0 && len(o.buf)+len(frame) > o.limit {
		return false, nil
	}
	o.buf = append(o.buf, frame...)
	notify(o.hasData)
	if len(o.buf) < o.limit {
		notify(o.hasRoom) // the next waiting frame may fit too
	}
	return true, nil
}

// takeFrames returns all queued frames and empties the buffer. The spare slice becomes the buffer's new storage.
func (o *writeBuffer) takeFrames(spare []byte) []byte {
	o.mu.Lock()
	defer o.mu.Unlock()
	batch := o.buf
	o.buf = spare[:0]
	notify(o.hasRoom)
	return batch
}

// close closes the buffer, so that adding a frame fails and writeTo returns.
func (o *writeBuffer) close() {
	o.mu.Lock()
	defer o.mu.Unlock()
	if !o.closed {
		o.closed = true
		close(o.done)
	}
}

// writeTo writes frames to conn until the buffer is closed or a write fails. It sends a ping frame on each tick of
// the ping channel, which may be nil. The ping is skipped if the buffer is full, because the queued frames already
// prove liveness.
func (o *writeBuffer) writeTo(conn net.Conn, ping <-chan time.Time) error {
	var spare []byte
	pingFrame := appendFrame(nil, kindPing)
	for {
		select {
		case <-o.done:
			return nil
		case <-ping:
			o.tryPut(pingFrame)
			continue
		case <-o.hasData:
		}
		batch := o.takeFrames(spare)
		if err := conn.SetWriteDeadline(time.Now().Add(silenceTimeout)); err != nil {
			return err
		}
		if _, err := conn.Write(batch); err != nil {
			return err
		}
		spare = reuseIfSmall(batch)
	}
}

func notify(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
