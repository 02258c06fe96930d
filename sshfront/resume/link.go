package resume

import (
	"bufio"
	"errors"
	"sync"
	"time"

	"golang.org/x/crypto/ssh"
)

// link is the session on a node.
type link struct {
	*node
	ch     ssh.Channel
	frames chan frame // closed when the session is over
	asked  bool       // whether the node is there
	silent int        // ticks since then
	rested int        // ticks since it has answered

	mu   sync.Mutex
	todo []func()      // what is to be sent, because sending can block
	wake chan struct{} // has a value if there is something to do
}

// size is that of the terminal, in cells.
type size struct{ width, height int }

// open opens a session on a node that continues with a state. It closes the connection if it fails.
func (c *client) open(n *node, state []byte, at size) (*link, error) {
	late := time.AfterFunc(readyTimeout, func() { n.conn.Close() })
	defer late.Stop()
	l, err := c.openSession(n, state, at)
	if err != nil {
		n.conn.Close()
		return nil, err
	}
	c.running.Go(l.read)
	c.running.Go(l.send)
	return l, nil
}

func (c *client) openSession(n *node, state []byte, at size) (*link, error) {
	ch, requests, err := n.conn.OpenChannel("session", nil)
	if err != nil {
		return nil, err
	}
	c.running.Go(func() { ssh.DiscardRequests(requests) })
	l := &link{node: n, ch: ch, frames: make(chan frame), wake: make(chan struct{}, 1)}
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
	}{c.terminal.Term, uint32(at.width), uint32(at.height), 0, 0, "\x00"})
	for len(state) > 0 && err == nil {
		piece := state[:min(len(state), pieceSize)]
		state = state[len(piece):]
		_, err = ch.SendRequest(StateRequest, false, piece)
	}
	if err != nil {
		return nil, err
	}
	if ok, err := ch.SendRequest(ResumeRequest, true, nil); err != nil || !ok {
		return nil, errors.New("does not take the terminal")
	}
	return l, nil
}

// read passes on frames until the session is over. The caller reads them all.
func (l *link) read() {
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

// do has f called, after all before it. It does not block.
func (l *link) do(f func()) {
	l.mu.Lock()
	l.todo = append(l.todo, f)
	l.mu.Unlock()
	select {
	case l.wake <- struct{}{}:
	default:
	}
}

// send sends what is to be sent, until the connection is closed.
func (l *link) send() {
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

func (l *link) write(p []byte) {
	l.do(func() { _, _ = l.ch.Write(p) }) // an error means that the connection is over
}

func (l *link) resize(to size) {
	l.do(func() {
		_, _ = l.ch.SendRequest("window-change", false, ssh.Marshal(struct{ Width, Height, PW, PH uint32 }{
			uint32(to.width), uint32(to.height), 0, 0,
		}))
	})
}
