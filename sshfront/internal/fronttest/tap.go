package fronttest

import (
	"net"
	"sync"
	"testing"

	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/sshfront/internal/fakecluster"
)

// Tap is a client's connection that can stop reading.
type Tap struct {
	net.Conn
	mu     sync.Mutex
	closed chan struct{} // not nil: shut
}

// Read waits while the tap is shut.
func (c *Tap) Read(b []byte) (int, error) {
	c.mu.Lock()
	shut := c.closed
	c.mu.Unlock()
	if shut != nil {
		<-shut
	}
	return c.Conn.Read(b)
}

// Shut blocks further reads.
func (c *Tap) Shut() {
	c.mu.Lock()
	c.closed = make(chan struct{})
	c.mu.Unlock()
}

// Open lets reads continue.
func (c *Tap) Open() {
	c.mu.Lock()
	if c.closed != nil {
		close(c.closed)
		c.closed = nil
	}
	c.mu.Unlock()
}

// Restless returns a world in which clients count as gone after a second of silence.
func Restless(t *testing.T) *fakecluster.World {
	w := fakecluster.New(t)
	w.Set(setting.KeepaliveInterval, int64(id.Second/2))
	w.Set(setting.KeepaliveMisses, 2)
	return w
}
