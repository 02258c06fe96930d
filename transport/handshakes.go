package transport

import (
	"container/list"
	"net"
	"sync"
)

// handshakeSlots limits the number of connections that are not yet authenticated. If all slots are taken, a new
// connection evicts the oldest connection. A normal handshake takes milliseconds, so only slow or hostile clients are
// evicted. If new connections were refused instead, a few silent connections could lock out all other clients.
type handshakeSlots struct {
	limit  int
	mu     sync.Mutex
	closed bool
	conns  list.List // elements are net.Conn, oldest first
}

// acquire adds a connection and returns a function that releases its slot. It returns false
// after close.
func (w *handshakeSlots) acquire(raw net.Conn) (release func(), ok bool) {
	w.mu.Lock()
	if w.closed {
		w.mu.Unlock()
		return nil, false
	}
	var evicted net.Conn
	if w.conns.Len() >= w.limit {
		evicted = w.conns.Remove(w.conns.Front()).(net.Conn)
	}
	slot := w.conns.PushBack(raw)
	w.mu.Unlock()
	if evicted != nil {
		evicted.Close()
	}
	return func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.conns.Remove(slot) // does nothing if the slot was already given to another connection
	}, true
}

// close closes all connections and accepts no more.
func (w *handshakeSlots) close() {
	w.mu.Lock()
	w.closed = true
	var toClose []net.Conn
	for e := w.conns.Front(); e != nil; e = e.Next() {
		toClose = append(toClose, e.Value.(net.Conn))
	}
	w.conns.Init()
	w.mu.Unlock()
	for _, c := range toClose {
		c.Close()
	}
}
