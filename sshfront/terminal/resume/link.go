package resume

import (
	"bufio"
	"errors"
	"slices"
	"sync"
	"time"

	"golang.org/x/crypto/ssh"
)

// nodeSession is the client's session on one node.
type nodeSession struct {
	*node
	frames           chan frame // closed when the session is over
	keepalivePending bool       // a keepalive is awaiting its reply
	silentTicks      int        // ticks of silence since the keepalive was sent
	idleTicks        int        // ticks since the last keepalive reply

	mu   sync.Mutex
	todo []func()      // send operations, queued because sending can block
	wake chan struct{} // signals that the queue is not empty
}

// size is the size of the terminal, in cells.
type size struct{ width, height int }

// resumption holds the state and the input that the client sends to a node to resume the terminal there.
type resumption struct {
	state []byte
	size  size
	input []byte // the keys that the state does not reflect
}

// open resumes the terminal on a node. On failure it closes the connection.
func (c *client) open(n *node, r resumption) (*nodeSession, error) {
	late := time.AfterFunc(readyTimeout, func() { n.Close() })
	defer late.Stop()
	if err := c.requestResume(n.ch, r); err != nil {
		n.Close()
		return nil, err
	}
	l := &nodeSession{node: n, frames: make(chan frame), wake: make(chan struct{}, 1)}
	c.running.Go(l.readLoop)
	c.running.Go(l.sendLoop)
	return l, nil
}

// requestResume takes one round trip, because only its last request waits for a reply.
func (c *client) requestResume(ch ssh.Channel, r resumption) (err error) {
	ask := func(name string, payload any) {
		if err == nil {
			_, err = ch.SendRequest(name, false, ssh.Marshal(payload))
		}
	}
	for name, value := range c.terminal.Env {
		ask("env", struct{ Name, Value string }{name, value})
	}
	ask("pty-req", struct {
		Term                  string
		Width, Height, PW, PH uint32
		Modes                 string
	}{c.terminal.Term, uint32(r.size.width), uint32(r.size.height), 0, 0, "\x00"})
	for piece := range slices.Chunk(r.state, stateChunkSize) {
		if err == nil {
			_, err = ch.SendRequest(StateRequest, false, piece)
		}
	}
	if err == nil {
		_, err = ch.Write(r.input)
	}
	if err != nil {
		return err
	}
	if ok, err := ch.SendRequest(ResumeRequest, true, nil); err != nil || !ok {
		return errors.New("does not take the terminal")
	}
	return nil
}

// readLoop forwards frames to l.frames until the session ends. The caller must drain that channel.
func (l *nodeSession) readLoop() {
	defer close(l.frames)
	r := bufio.NewReader(l.ch)
	for {
		f, err := readFrame(r)
		if err != nil {
			l.conn.Close()
			return
		}
		l.frames <- f
	}
}

// enqueue queues f for sendLoop, which runs functions in order. It does not block.
func (l *nodeSession) enqueue(f func()) {
	l.mu.Lock()
	l.todo = append(l.todo, f)
	l.mu.Unlock()
	select {
	case l.wake <- struct{}{}:
	default:
	}
}

// sendLoop runs the queued send operations until the connection is closed.
func (l *nodeSession) sendLoop() {
	over := make(chan struct{})
	go func() {
		l.conn.Wait()
		close(over)
	}()
	for {
		select {
		case <-over:
			return
		case <-l.wake:
		}
		l.mu.Lock()
		todo := l.todo
		l.todo = nil
		l.mu.Unlock()
		for _, f := range todo {
			f()
		}
	}
}

func (l *nodeSession) write(p []byte) {
	l.enqueue(func() { _, _ = l.ch.Write(p) }) // an error means that the connection has closed
}

func (l *nodeSession) resize(to size) {
	l.enqueue(func() {
		_, _ = l.ch.SendRequest("window-change", false, ssh.Marshal(struct{ Width, Height, PW, PH uint32 }{
			uint32(to.width), uint32(to.height), 0, 0,
		}))
	})
}
