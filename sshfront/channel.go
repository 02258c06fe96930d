package sshfront

import (
	"context"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/sshfront/bot"
	"moniker/sshfront/chat/host"
	"moniker/sshfront/limit/budget"
	"moniker/sshfront/terminal/resume"
	"moniker/sshfront/terminal/screen"
	"moniker/sshfront/terminal/session"
	"moniker/sshfront/text/lang"
)

const (
	maxEnv      = 32  // max environment variables stored per channel
	maxEnvBytes = 256 // max length of a variable's name or value

	// resizeInterval is the minimum time between redraws while a window is being resized.
	resizeInterval = 50 * time.Millisecond
)

// channel is one SSH session channel. It collects the client's setup requests, and then runs a session or a command.
type channel struct {
	conn       *conn
	client     *host.Client // owned by the session or the command that runs on this channel
	ssh        ssh.Channel
	in         *budget.Input   // the only reader of the channel, so that all input is accounted for
	wg         *sync.WaitGroup // tracks the connection's goroutines
	serverCtx  context.Context // ends when the server shuts down
	ctx        context.Context // ends with the channel
	hangUp     context.CancelFunc
	term       screen.Terminal
	state      []byte // encoded state of a terminal that is resumed from another node
	stateErr   error  // why the resume state was refused
	started    bool
	launch     func()        // starts the session or command that was accepted; nil once it has been called
	resized    throttle      // notifies the session of a new terminal size
	done       chan struct{} // closed when the server has closed the channel
	startTimer *time.Timer   // drops the connection if the client starts no session or command in time

	abandoned atomic.Bool // a write to the channel got stuck and was abandoned; see the output type
	aborted   atomic.Bool // see abort

	chargedBytes atomic.Int64                // bytes that this channel has charged to the connection's memory account
	isSession    atomic.Bool                 // the channel runs a session, not a command or a bot
	evictionText atomic.Pointer[lang.Phrase] // message for the user if the channel is evicted to free memory
	evicted      chan struct{}               // closed when evictionText is set
}

func newChannel(c *conn, ch ssh.Channel, wg *sync.WaitGroup) *channel {
	h := &channel{
		conn: c, client: c.newClient(), ssh: ch, in: c.account.NewInput(ch), wg: wg,
		done: make(chan struct{}), evicted: make(chan struct{}),
	}
	h.term.Resize(0, 0)
	h.startTimer = time.AfterFunc(c.srv.Limits.Handshake, func() { c.drop(dropNoSession) })
	return h
}

// serve handles requests until the client closes the channel. It returns once the server has closed the channel too.
func (h *channel) serve(reqs <-chan *ssh.Request) {
	h.wg.Go(h.conn.account.NewInput(h.ssh.Stderr()).Discard) // discard the stderr stream, which a client can write to as well
	for evicted := h.evicted; reqs != nil; {
		select {
		case r, ok := <-reqs:
			if ok {
				h.handleRequest(r)
			} else {
				reqs = nil
			}
		case <-evicted:
			evicted = nil
			h.handleEviction()
		}
	}
	h.startTimer.Stop()
	h.dropResumeState()
	h.hangUp()
	if h.started {
		<-h.done
	}
	h.in.Discard()
	h.conn.removeChannel(h)
}

// handleRequest handles a channel request and replies to it. Window size changes are exempt from the rate limit,
// because they are cheap.
func (h *channel) handleRequest(r *ssh.Request) {
	h.conn.Heard()
	ok := !h.isClosed() && (r.Type == "window-change" || h.conn.allowRequest()) && h.dispatchRequest(r)
	if !ok && r.Type == resume.StateRequest {
		h.refuseResumeState(errStateGap)
	}
	reply(r, ok)
	h.launchPending()
}

// isClosed reports whether the server has closed the channel.
func (h *channel) isClosed() bool {
	select {
	case <-h.done:
		return true
	default:
		return false
	}
}

func (h *channel) dispatchRequest(r *ssh.Request) bool {
	switch r.Type {
	case "pty-req":
		return h.handlePTYRequest(r.Payload)
	case "env":
		return h.setenv(r.Payload)
	case "window-change":
		return h.handleWindowChange(r.Payload)
	case "signal":
		return h.handleSignal(r.Payload)
	case "shell":
		return h.startSession(nil)
	case "subsystem":
		var m struct{ Name string }
		return ssh.Unmarshal(r.Payload, &m) == nil && m.Name == bot.Subsystem && h.scheduleRun(h.runBot)
	case resume.StateRequest:
		return h.appendResumeState(r.Payload)
	case resume.ResumeRequest:
		return h.resumeSession()
	case "exec":
		var m struct{ Command string }
		return ssh.Unmarshal(r.Payload, &m) == nil && h.startCommand(m.Command)
	}
	return false
}

func (h *channel) handlePTYRequest(payload []byte) bool {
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
	h.term.IsBare = m.Width == 0 && len(m.Modes) <= 1 // an empty mode list still has a terminator byte
	return true
}

func (h *channel) setenv(payload []byte) bool {
	var m struct{ Name, Value string }
	if h.started || ssh.Unmarshal(payload, &m) != nil || !isSupportedEnvVar(m.Name) {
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

// isSupportedEnvVar reports whether an environment variable changes what the user sees.
func isSupportedEnvVar(name string) bool {
	switch name {
	case "LANG", "NO_COLOR", "TZ", "COLORTERM":
		return true
	}
	return strings.HasPrefix(name, "LC_")
}

func (h *channel) handleWindowChange(payload []byte) bool {
	var m struct{ Width, Height, PW, PH uint32 }
	if !h.term.PTY || ssh.Unmarshal(payload, &m) != nil {
		return false
	}
	h.term.Resize(m.Width, m.Height)
	h.resized.call()
	return true
}

func (h *channel) handleSignal(payload []byte) bool {
	var m struct{ Signal string }
	if !h.started || ssh.Unmarshal(payload, &m) != nil {
		return false
	}
	switch m.Signal {
	case "HUP", "INT", "TERM", "QUIT", "KILL":
		h.abort()
		return true
	}
	return false
}

// abort ends what runs on the channel, even a command that would outlive a hang-up.
func (h *channel) abort() {
	h.aborted.Store(true)
	h.hangUp()
}

// startSession starts a session. resumeState is the terminal state sent by moniker chat, or nil for other clients.
// startSession returns false if the channel already has a session or a command.
func (h *channel) startSession(resumeState *resume.State) bool {
	if h.started {
		return false
	}
	c := h.conn
	s := session.New(c.srv.Host, h.client, channelConn{c, h.ssh, make(chan struct{}, 1)}, session.Channel{
		Terminal: &h.term, Resume: resumeState, Input: h.in, Output: h.stdout(), Errors: h.stderr(),
		Context: h.ctx, ServerContext: h.serverCtx, HangUp: h.hangUp, Go: h.wg.Go, HostKeys: c.hostKeys.state,
	})
	h.resized.f = s.Resized
	h.isSession.Store(true)
	return h.scheduleLaunch(func() {
		c.addSession(s)
		s.Start(func(status int) {
			c.removeSession(s)
			h.exit(status)
		})
	})
}

// startCommand starts a command. It reports false if the channel has already started something.
func (h *channel) startCommand(line string) bool {
	p := newPipe()
	if !h.scheduleRun(func() int { return h.exec(line, p) }) {
		return false
	}
	h.chargeMemory(len(line))
	h.wg.Go(func() { p.fill(h.ctx, h.in, h.chargeMemory) })
	return true
}

// scheduleRun schedules a goroutine that runs a command or a bot, and then exits with the status that f returns. It
// returns false if the channel has already started something.
func (h *channel) scheduleRun(f func() int) bool {
	return h.scheduleLaunch(func() { h.wg.Go(func() { h.exit(f()) }) })
}

// scheduleLaunch stores a function for launchPending to call. The function must not block, and must lead to a call of
// exit. scheduleLaunch returns false if the channel has already started something.
func (h *channel) scheduleLaunch(launch func()) bool {
	if h.started {
		return false
	}
	h.startTimer.Stop()
	h.started, h.launch = true, launch
	return true
}

// launchPending starts the scheduled session or command, if any. It must be called after the reply to the client's
// request has been sent.
func (h *channel) launchPending() {
	if launch := h.launch; launch != nil {
		h.launch = nil
		launch()
	}
}

// exit ends the channel after its session or command has ended with the given status.
func (h *channel) exit(status int) {
	defer close(h.done)
	defer h.hangUp()
	h.conn.hostKeys.waitUntilLearned(h.serverCtx)
	h.finish(status)
}

// finish sends the exit status and closes the channel. Closing can get stuck just like a write, so a watchdog drops
// the connection if closing takes too long.
func (h *channel) finish(status int) {
	defer h.conn.startCloseWatchdog().stop()
	m := struct{ Status uint32 }{uint32(h.reportEviction(status))}
	_, _ = h.ssh.SendRequest("exit-status", false, ssh.Marshal(&m))
	if !h.abandoned.Load() { // CloseWrite must not run concurrently with a write
		_ = h.ssh.CloseWrite()
	}
	_ = h.ssh.Close()
}

// throttle calls f at most once per resizeInterval. Further calls during the interval are coalesced into one call at
// its end.
type throttle struct {
	f           func() // must not block; may be nil
	mu          sync.Mutex
	coolingDown bool
	pending     bool
}

func (c *throttle) call() {
	if c.f == nil {
		return
	}
	c.mu.Lock()
	coolingDown := c.coolingDown
	c.coolingDown, c.pending = true, coolingDown
	c.mu.Unlock()
	if !coolingDown {
		c.f()
		time.AfterFunc(resizeInterval, c.endCooldown)
	}
}

func (c *throttle) endCooldown() {
	c.mu.Lock()
	pending := c.pending
	c.coolingDown, c.pending = pending, false
	c.mu.Unlock()
	if pending {
		c.f()
		time.AfterFunc(resizeInterval, c.endCooldown)
	}
}
