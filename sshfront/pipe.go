package sshfront

import (
	"bytes"
	"context"
	"io"
	"sync"
)

const pipeAhead = 16 << 10 // bytes that a pipe reads before its command asks for them

// pipe is the input of a command. It reads a little ahead, because the budget knows that a stream is
// empty only while it is being read, and most commands never read theirs.
type pipe struct {
	mu      sync.Mutex
	changed sync.Cond
	ahead   bytes.Buffer
	err     error // comes after ahead
}

func newPipe() *pipe {
	p := &pipe{}
	p.changed.L = &p.mu
	return p
}

// fill reads r until it ends or ctx does. It calls keep with the size of each piece, for the first
// pipeBytes.
func (p *pipe) fill(ctx context.Context, r io.Reader, keep func(int)) {
	defer context.AfterFunc(ctx, p.abort)()
	buf, left := make([]byte, 4<<10), pipeBytes
	for {
		n, err := r.Read(buf)
		if kept := min(n, left); kept > 0 {
			left -= kept
			keep(kept)
		}
		if !p.add(buf[:n], err) {
			return
		}
	}
}

// abort ends the input with an error, unless it has ended.
func (p *pipe) abort() { p.add(nil, io.ErrClosedPipe) }

// add appends the result of a read, and waits until there is room for more. It reports false after
// an error.
func (p *pipe) add(b []byte, err error) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.err == nil {
		p.ahead.Write(b)
		p.err = err
		p.changed.Broadcast()
	}
	for p.err == nil && p.ahead.Len() >= pipeAhead {
		p.changed.Wait()
	}
	return p.err == nil
}

func (p *pipe) Read(b []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for p.ahead.Len() == 0 {
		if p.err != nil {
			return 0, p.err
		}
		p.changed.Wait()
	}
	p.changed.Broadcast()
	return p.ahead.Read(b)
}
