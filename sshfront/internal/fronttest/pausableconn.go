package fronttest

import (
	"net"
	"sync"
	"testing"

	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/sshfront/internal/fakecluster"
)

// PausableConn is a client's connection that can stop reading.
type PausableConn struct {
	net.Conn
	mu     sync.Mutex
	paused chan struct{} // non-nil while reads are paused
}

// Read blocks while the connection is paused.
func (c *PausableConn) Read(b []byte) (int, error) {
	c.mu.Lock()
	shut := c.paused
	c.mu.Unlock()
	if shut != nil {
		<-shut
	}
	return c.Conn.Read(b)
}

// Pause blocks further reads.
func (c *PausableConn) Pause() {
	c.mu.Lock()
	c.paused = make(chan struct{})
	c.mu.Unlock()
}

// Resume lets reads continue.
func (c *PausableConn) Resume() {
	c.mu.Lock()
	if c.paused != nil {
		close(c.paused)
		c.paused = nil
	}
	c.mu.Unlock()
}

// NewShortKeepaliveCluster returns a cluster that considers a client gone after one second of silence.
func NewShortKeepaliveCluster(t *testing.T) *fakecluster.Cluster {
	w := fakecluster.New(t)
	w.Set(setting.KeepaliveInterval, int64(id.Second/2))
	w.Set(setting.KeepaliveMisses, 2)
	return w
}
