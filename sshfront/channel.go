package sshfront

import (
	"context"
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/sshfront/bot"
	"moniker/sshfront/internal/budget"
	"moniker/sshfront/lang"
	"moniker/sshfront/resume"
	"moniker/sshfront/session"
)

const (
	maxEnv      = 32  // variables kept
	maxEnvBytes = 256 // bytes of a name or value

	// resizePause is how often a screen is drawn anew while its window is dragged.
	resizePause = 50 * time.Millisecond
)

// channel is one SSH session channel. It gathers what the client asks for, and then runs a
// session or a command.
type channel struct {
	conn     *conn
	client   *session.Client // it belongs to the session or the command
	ssh      ssh.Channel
	in       *budget.Input
	wg       *sync.WaitGroup // of the connection
	server   context.Context // ends when the server is to stop
	ctx      context.Context // ends with the channel
	hangUp   context.CancelFunc
	term     session.Terminal
	attended bool   // the terminal has a size and modes; `ssh -tt` with piped input sends neither, and libraries usually no modes
	state    []byte // of a terminal that was at another node
	stateErr error  // why the state is refused
	started  bool
	next     func() int    // the session or command that was accepted and does not run yet
	resized  limited       // has the session look at the terminal's size
	done     chan struct{} // closed when the server has closed the channel
	late     *time.Timer   // drops the connection if nothing is started in time

	abandoned atomic.Bool // a write is stuck, and nothing waits for it: see output

	kept     atomic.Int64                // bytes that are charged to the connection
	terminal atomic.Bool                 // it runs a session
	eviction atomic.Pointer[lang.Phrase] // the text with which it ends, because the connection holds too much
	evicted  chan struct{}               // closed when eviction is set
}

// countedChannel is a channel whose input comes from another reader.
type countedChannel struct {
	ssh.Channel
	in io.Reader
}

func (c countedChannel) Read(b []byte) (int, error) { return c.in.Read(b) }

func newChannel(c *conn, ch ssh.Channel, wg *sync.WaitGroup) *channel {
	h := &channel{
		conn: c, client: c.srv.NewClient(c.key, c.ssh.User(), c.net.RemoteAddr()), in: c.account.Input(ch), wg: wg,
		done: make(chan struct{}), evicted: make(chan struct{}),
	}
	h.ssh = countedChannel{ch, h.in}
	h.client.Bare = c.bare
	h.term.Resize(0, 0)
	h.late = time.AfterFunc(c.srv.Limits.Handshake, func() { c.drop(noSession) })
	return h
}

// serve takes requests until the client has closed the channel, and returns when the server has
// closed it, too.
func (h *channel) serve(reqs <-chan *ssh.Request) {
	h.wg.Go(h.conn.account.Input(h.ssh.Stderr()).Discard) // a client can send extended data, too
	for evicted := h.evicted; reqs != nil; {
		select {
		case r, ok := <-reqs:
			if ok {
				h.answer(r)
			} else {
				reqs = nil
			}
		case <-evicted:
			evicted = nil
			h.giveUp()
		}
	}
	h.late.Stop()
	h.dropState()
	h.hangUp()
	if h.started {
		<-h.done
	}
	h.in.Discard()
	h.conn.remove(h)
}

// answer answers a request. A new window size is always taken, because it costs nothing.
func (h *channel) answer(r *ssh.Request) {
	h.conn.Heard()
	ok := !h.over() && (r.Type == "window-change" || h.conn.spend()) && h.request(r)
	if !ok && r.Type == resume.StateRequest {
		h.refuseState(errStateGap)
	}
	reply(r, ok)
	h.launch()
}

// over reports whether the server has closed the channel.
func (h *channel) over() bool {
	select {
	case <-h.done:
		return true
	default:
		return false
	}
}

func (h *channel) request(r *ssh.Request) bool {
	switch r.Type {
	case "pty-req":
		return h.pty(r.Payload)
	case "env":
		return h.setenv(r.Payload)
	case "window-change":
		return h.windowChange(r.Payload)
	case "signal":
		return h.signal(r.Payload)
	case "shell":
		return h.startSession(nil)
	case "subsystem":
		var m struct{ Name string }
		return ssh.Unmarshal(r.Payload, &m) == nil && m.Name == bot.Subsystem && h.start(h.bot)
	case resume.StateRequest:
		return h.addState(r.Payload)
	case resume.ResumeRequest:
		return h.resume()
	case "exec":
		var m struct{ Command string }
		return ssh.Unmarshal(r.Payload, &m) == nil && h.startCommand(m.Command)
	}
	return false
}

func (h *channel) pty(payload []byte) bool {
	var m struct {
		Term                  string
		Width, Height, PW, PH uint32
		Modes                 string
	}
	if h.started || ssh.Unmarshal(payload, &m) != nil || len(m.Term) > maxEnvBytes {
		return false
	}
	h.term.PTY, h.term.Term = true, m.Term
	h.term.Resize(m.Width, m.Height)
	h.attended = m.Width > 0 && len(m.Modes) > 1 // the modes end with one byte
	return true
}

func (h *channel) setenv(payload []byte) bool {
	var m struct{ Name, Value string }
	if h.started || ssh.Unmarshal(payload, &m) != nil || !wanted(m.Name) {
		return false
	}
	if len(m.Name) > maxEnvBytes || len(m.Value) > maxEnvBytes || len(h.term.Env) >= maxEnv {
		return false
	}
	if h.term.Env == nil {
		h.term.Env = map[string]string{}
	}
	h.term.Env[m.Name] = m.Value
	return true
}

// wanted reports whether an environment variable changes what the user sees.
func wanted(name string) bool {
	switch name {
	case "LANG", "NO_COLOR", "TZ", "COLORTERM":
		return true
	}
	return strings.HasPrefix(name, "LC_")
}

func (h *channel) windowChange(payload []byte) bool {
	var m struct{ Width, Height, PW, PH uint32 }
	if !h.term.PTY || ssh.Unmarshal(payload, &m) != nil {
		return false
	}
	h.term.Resize(m.Width, m.Height)
	h.resized.call()
	return true
}

func (h *channel) signal(payload []byte) bool {
	var m struct{ Signal string }
	if !h.started || ssh.Unmarshal(payload, &m) != nil {
		return false
	}
	switch m.Signal {
	case "HUP", "INT", "TERM", "QUIT", "KILL":
		h.hangUp()
		return true
	}
	return false
}

// startSession starts a session. was is the state of a terminal that moniker chat carries, and nil
// for other clients. It reports false if the channel already has a session, or a command.
func (h *channel) startSession(was *resume.State) bool {
	if h.started {
		return false
	}
	c := h.conn
	s := session.New(c.srv.Host, h.client, link{c, h.ssh}, session.Channel{
		Terminal: &h.term, Resume: was, Input: h.ssh, Output: h.ssh, Errors: h.stderr(),
		Context: h.ctx, ServerContext: h.server, HangUp: h.hangUp, Go: h.wg.Go, HostKeys: c.hostKeys.state,
	})
	h.resized.f = s.Resized
	h.terminal.Store(true)
	return h.start(func() int { return c.runSession(s) })
}

// startCommand starts a command. It reports false if the channel has already started something.
func (h *channel) startCommand(line string) bool {
	p := newPipe()
	if !h.start(func() int { return h.exec(line, p) }) {
		return false
	}
	h.keep(len(line))
	h.ssh = countedChannel{h.ssh, p}
	h.wg.Go(func() { p.fill(h.ctx, h.in, h.keep) })
	return true
}

// start has launch run f. It reports false if the channel has already started something.
func (h *channel) start(f func() int) bool {
	if h.started {
		return false
	}
	h.late.Stop()
	h.started, h.next = true, f
	return true
}

// launch runs what was started, once the client has got the answer to its request, and then
// sends the exit status.
func (h *channel) launch() {
	f := h.next
	if f == nil {
		return
	}
	h.next = nil
	h.wg.Go(func() {
		defer close(h.done)
		defer h.hangUp()
		status := f()
		h.conn.hostKeys.await(h.server)
		h.finish(status)
	})
}

// finish sends the exit status and closes the channel. That can be stuck as a write can.
func (h *channel) finish(status int) {
	defer h.conn.guardClose().stop()
	m := struct{ Status uint32 }{uint32(h.reportEviction(status))}
	_, _ = h.ssh.SendRequest("exit-status", false, ssh.Marshal(&m))
	if !h.abandoned.Load() { // CloseWrite is not safe beside a write
		_ = h.ssh.CloseWrite()
	}
	_ = h.ssh.Close()
}

// limited calls f at most once in a resizePause. Calls that come meanwhile share one call at the
// end of the pause.
type limited struct {
	f       func() // does not block; nil: nothing is called
	mu      sync.Mutex
	resting bool
	again   bool
}

func (c *limited) call() {
	if c.f == nil {
		return
	}
	c.mu.Lock()
	rests := c.resting
	c.resting, c.again = true, rests
	c.mu.Unlock()
	if !rests {
		c.f()
		time.AfterFunc(resizePause, c.rested)
	}
}

func (c *limited) rested() {
	c.mu.Lock()
	again := c.again
	c.resting, c.again = again, false
	c.mu.Unlock()
	if again {
		c.f()
		time.AfterFunc(resizePause, c.rested)
	}
}

// stderr returns where errors are written. A terminal has one stream only.
func (h *channel) stderr() io.Writer {
	if h.term.PTY {
		return h.ssh
	}
	return h.ssh.Stderr()
}
