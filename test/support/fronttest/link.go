package fronttest

import (
	"net"
	"sync"
	"time"
)

// Link injects faults into the client's end of the connections that it wraps. The zero value has no faults.
type Link struct {
	Latency time.Duration // delays every read; must be set before Wrap

	// Transit is how long written data is in flight. It adds a constant time to each round trip, whereas Latency also
	// delays the data that arrives during an earlier read. It must be set before Wrap.
	Transit time.Duration

	mu    sync.Mutex
	fault fault
}

// fault is the current fault of a Link.
type fault struct {
	kind       faultKind
	ended      chan struct{} // closed when the fault ends
	onSlowRead func()
	rewrite    func([]byte) []byte
}

type faultKind int

const (
	healthy faultKind = iota
	paused
	asleep
	stalled
	slow
	tampering
)

// Pause blocks further reads. A read that is in flight still returns its data.
func (l *Link) Pause() { l.set(fault{kind: paused}) }

// Sleep blocks all reads, including a read that is in flight.
func (l *Link) Sleep() { l.set(fault{kind: asleep}) }

// Stall blocks all reads and writes, as if the remote machine had frozen.
func (l *Link) Stall() { l.set(fault{kind: stalled}) }

// SlowDown limits further reads to one byte per second. The channel is closed when the first slow read begins.
func (l *Link) SlowDown() <-chan struct{} {
	began := make(chan struct{})
	l.set(fault{kind: slow, onSlowRead: sync.OnceFunc(func() { close(began) })})
	return began
}

// Tamper passes all outgoing data through rewrite.
func (l *Link) Tamper(rewrite func([]byte) []byte) { l.set(fault{kind: tampering, rewrite: rewrite}) }

// Resume ends the current fault.
func (l *Link) Resume() { l.set(fault{kind: healthy}) }

func (l *Link) set(f fault) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.fault.ended != nil {
		close(l.fault.ended)
	}
	f.ended = make(chan struct{})
	l.fault = f
}

func (l *Link) current() fault {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.fault
}

// Wrap returns a connection that has the link's faults. Closing the connection unblocks its reads and writes.
func (l *Link) Wrap(nc net.Conn) net.Conn {
	if l.Transit > 0 {
		nc = newTransitConn(nc, l.Transit)
	}
	return &linkConn{Conn: nc, link: l, closed: make(chan struct{})}
}

type linkConn struct {
	net.Conn
	link   *Link
	closed chan struct{}
	once   sync.Once
}

// wait blocks until the fault ends, the connection is closed or the optional timeout fires.
func (c *linkConn) wait(f fault, timeout <-chan time.Time) {
	select {
	case <-f.ended:
	case <-c.closed:
	case <-timeout:
	}
}

func (c *linkConn) Read(p []byte) (int, error) {
	switch f := c.link.current(); f.kind {
	case paused:
		c.wait(f, nil)
	case slow:
		f.onSlowRead()
		c.wait(f, time.After(time.Second))
		p = p[:min(len(p), 1)]
	}
	n, err := c.Conn.Read(p)
	if f := c.link.current(); f.kind == asleep || f.kind == stalled {
		c.wait(f, nil)
	}
	if c.link.Latency > 0 {
		<-time.After(c.link.Latency)
	}
	return n, err
}

func (c *linkConn) Write(p []byte) (int, error) {
	switch f := c.link.current(); f.kind {
	case stalled:
		c.wait(f, nil)
	case tampering:
		if _, err := c.Conn.Write(f.rewrite(p)); err != nil {
			return 0, err
		}
		return len(p), nil
	}
	return c.Conn.Write(p)
}

func (c *linkConn) Close() error {
	defer c.once.Do(func() { close(c.closed) })
	return c.Conn.Close()
}
