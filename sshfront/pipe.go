package sshfront

import (
	"bytes"
	"context"
	"io"
	"sync"
)

const pipeReadAhead = 16 << 10 // bytes that a pipe reads before its command asks for them

// pipe is the standard input of a command. The memory budget can detect that an input stream is empty only while the
// stream is being read. Most commands never read their input, so the pipe reads a little ahead on their behalf.
type pipe struct {
	mu      sync.Mutex
	changed sync.Cond
	ahead   bytes.Buffer
	err     error // returned once the buffer is drained
}

func newPipe() *pipe {
	p := &pipe{}
	p.changed.L = &p.mu
	return p
}

// fill copies r into the pipe until r or ctx ends. It calls charge with the size of each read, up to a total of
// pipeBytes.
func (p *pipe) fill(ctx context.Context, r io.Reader, charge func(int)) {
	defer context.AfterFunc(ctx, p.abort)()
	buf, left := make([]byte, 4<<10), pipeBytes
	for {
		n, err := r.Read(buf)
		if charged := min(n, left); charged > 0 {
			left -= charged
			charge(charged)
		}
		if !p.add(buf[:n], err) {
			return
		}
	}
}

// abort ends the input with an error, unless it has already ended.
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
	for p.err == nil && p.ahead.Len() >= pipeReadAhead {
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
