package resume

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"maps"
	"sync"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/sshfront/terminal/line"
	"moniker/sshfront/text/lang"
)

const (
	escPause        = 50 * time.Millisecond // delay after which a lone Esc counts as a key
	maxUnackedBytes = 64 << 10              // max unacknowledged input bytes before the client stops reading keys
)

// Run returns these exit statuses in addition to those of a session.
const (
	exitFailed = 1
	exitNoNode = 3
)

// Terminal is the user's terminal. It is in raw mode.
type Terminal struct {
	Keys    <-chan []byte   // keyboard input; closed when the terminal is gone
	Resized <-chan struct{} // receives a value when Size may have changed
	Size    func() (width, height int)
	Screen  io.Writer
	Term    string // the terminal type, as in $TERM
	Env     map[string]string
}

func (t *Terminal) isDumb() bool { return t.Term == "" || t.Term == "dumb" }

func (t *Terminal) lang() lang.Lang { return lang.Choose("", t.Env) }

// Config configures Run.
type Config struct {
	Nodes []string // node addresses, in the order in which they are tried at startup
	// Learned returns node addresses that the client has learned from the cluster, to be tried in addition to Nodes
	// during a failover. These addresses may be unreachable from the client's network, so their network errors are
	// not shown. Learned may be nil.
	Learned func() []string
	// Dial connects to a node and authenticates. Several nodes may be dialled at a time.
	Dial func(ctx context.Context, address string) (*ssh.Client, error)
	// Waiting is called if no node has admitted the user a second after the start. It may be nil.
	Waiting func(addresses []string)
	// Open sets up the user's terminal. It is called once the node at this address has admitted the user.
	Open func(address string) (Terminal, error)
}

// client moves the terminal between nodes. It is owned by the goroutine that calls Run, and other goroutines access
// it through the post method.
type client struct {
	Config
	ctx      context.Context
	running  sync.WaitGroup
	events   chan func()
	terminal Terminal
	size     size

	state         rawState  // the latest State received from a node
	unacked       []byte    // input that no node has acknowledged yet
	lastInputAt   time.Time // when input last arrived
	unackedOffset int64     // offset of the first unacknowledged byte in the whole input stream
	sent          int       // number of unacknowledged bytes already sent to the current node
	pendingOutput []byte    // output whose State has not arrived yet
	ending        *Ending

	link         *nodeSession // the session on the current node; nil while there is no node
	next         *node        // the node to switch to once the current session ends
	search       *nodeSearch  // nil unless the client is looking for another node
	timeoutTicks int
	local        *offlineEditor // echoes input while there is no node, or the node is silent
	finished     bool
	status       int
	err          error
}

// Run connects the terminal to a node, and fails over to other nodes until the user leaves. It returns the exit
// status. The caller is responsible for showing a returned error to the user.
func Run(ctx context.Context, cfg Config) (status int, err error) {
	ctx, cancel := context.WithCancel(ctx)
	c := &client{Config: cfg, ctx: ctx, events: make(chan func()), state: rawState{}, timeoutTicks: defaultTimeoutTicks}
	defer c.running.Wait()
	defer cancel()
	n, errs := c.findFirstNode()
	if n == nil {
		if errs.isRefusedByAll() {
			return exitFailed, errs
		}
		return exitNoNode, noNodeError{errs}
	}
	if c.terminal, err = cfg.Open(n.address); err != nil {
		n.Close()
		return exitFailed, err
	}
	c.updateSize()
	c.resumeOnNode(n)
	c.loop()
	if c.link != nil {
		c.link.Close()
		for range c.link.frames {
		}
	}
	if c.next != nil {
		c.next.Close()
	}
	var title Title
	if c.state.decodeField("title", &title) == nil && title.Saved { // no node ended the session cleanly, so the title has not been restored
		_, _ = io.WriteString(c.terminal.Screen, line.RestoreTitle)
	}
	_, _ = io.WriteString(c.terminal.Screen, line.End)
	return c.status, c.err
}

func (c *client) loop() {
	ticks := time.NewTicker(tickInterval)
	defer ticks.Stop()
	for !c.finished {
		var frames chan frame
		if c.link != nil {
			frames = c.link.frames
		}
		keys := c.terminal.Keys
		if len(c.unacked) >= maxUnackedBytes {
			keys = nil
		}
		select {
		case p, ok := <-keys:
			if !ok {
				c.finish(exitFailed, nil)
				return
			}
			c.handleInput(p)
		case f, ok := <-frames:
			if !ok {
				c.handleSessionEnd()
				continue
			}
			c.handleFrame(f)
		case f := <-c.events:
			f()
		case <-c.terminal.Resized:
			c.updateSize()
		case <-ticks.C:
			c.tick()
		case <-c.ctx.Done():
			c.finish(exitFailed, nil)
		}
	}
}

// post runs f on the event loop. It returns false if ctx ends first.
func (c *client) post(ctx context.Context, f func()) bool {
	select {
	case c.events <- f:
		return true
	case <-ctx.Done():
		return false
	}
}

func (c *client) finish(status int, err error) {
	c.finished = true
	c.status = status
	c.err = err
}

// exitOffline ends the client while it has no node, and prints the unsent text.
func (c *client) exitOffline(status int, err error) {
	var typed Typed
	_ = c.state.decodeField("typed", &typed)
	var drafts []Draft
	_ = c.state.decodeField("drafts", &drafts)
	for _, d := range drafts {
		typed.Back = append(typed.Back, d.Lines...)
	}
	c.local.clearAndPrintUnsent(typed)
	c.finish(status, err)
}

// handleInput buffers keyboard input, and sends it to the node or echoes it locally.
func (c *client) handleInput(p []byte) {
	if string(p) == "\r" {
		p = []byte{'\r', Pause}
	}
	if bytes.HasSuffix(c.unacked, []byte{0x1b}) && time.Since(c.lastInputAt) >= escPause {
		p = append([]byte{Pause}, p...)
	}
	c.unacked, c.lastInputAt = append(c.unacked, p...), time.Now()
	if c.local != nil {
		wantsExit := c.local.handleInput(p)
		if wantsExit && c.local.canExit(time.Now()) {
			c.exitOffline(exitNoNode, nil)
			return
		}
	}
	c.sendUnackedInput()
}

// sendUnackedInput sends the input that the current node has not received yet. It sends nothing before the first State
// arrives, because without a State the next node could not tell what the first node had processed.
func (c *client) sendUnackedInput() {
	if c.link != nil && len(c.state) > 0 && c.sent < len(c.unacked) {
		c.link.write(bytes.Clone(c.unacked[c.sent:]))
		c.sent = len(c.unacked)
	}
}

// updateSize reads the terminal's size, and passes any change to the node or the offline editor.
func (c *client) updateSize() {
	width, height := c.terminal.Size()
	if now := (size{width, height}); now != c.size {
		c.size = now
		if c.link != nil {
			c.link.resize(now)
		}
		if c.local != nil {
			c.local.ed.Resize(width, height)
			c.local.draw(nil)
		}
	}
}

// handleFrame processes a frame from the node.
func (c *client) handleFrame(f frame) {
	c.handleSignOfLife()
	switch f.kind {
	case Output:
		c.pendingOutput = append(c.pendingOutput, f.payload...)
	case Fields:
		if c.state.merge(f.payload) != nil {
			c.link.Close() // protocol violation
			return
		}
		_, _ = c.terminal.Screen.Write(c.pendingOutput)
		c.pendingOutput = c.pendingOutput[:0]
		var typed Typed
		_ = c.state.decodeField("typed", &typed)
		if n := int(typed.Taken - c.unackedOffset); n > 0 && n <= c.sent {
			c.unacked = c.unacked[n:]
			c.sent = c.sent - n
			c.unackedOffset = typed.Taken
		}
		c.sendUnackedInput()
		c.searchIfNodeUnhealthy()
	case End:
		var e Ending
		if json.Unmarshal(f.payload, &e) == nil {
			c.ending = &e
		}
		c.link.Close()
	}
}

// handleSessionEnd exits or fails over after a session has ended. All of the node's frames have been processed by
// then.
func (c *client) handleSessionEnd() {
	was := c.link
	if e := c.ending; e != nil && !e.MoveOn {
		c.finish(e.Status, nil)
		return
	}
	if c.hasUnansweredLine() {
		c.state["abandoned"] = json.RawMessage("true")
	}
	c.pendingOutput = c.pendingOutput[:0]
	c.sent = 0
	c.ending = nil
	c.beginNodeSearch(was.address, was.isSilent())
	c.link = nil
	c.startOfflineEditor(was.address, time.Now())
	if n := c.next; n != nil {
		c.next = nil
		c.resumeOnNode(n)
	}
}

// hasUnansweredLine reports whether the current node may have a line whose outcome the client does not know.
func (c *client) hasUnansweredLine() bool {
	var typed Typed
	_ = c.state.decodeField("typed", &typed)
	return len(typed.Lines) > 0 || bytes.ContainsAny(c.unacked[:c.sent], "\r\n")
}

// resumeOnNode opens a session on a node with the current State, in the background.
func (c *client) resumeOnNode(n *node) {
	state := rawState{}
	maps.Copy(state, c.state)
	if c.local != nil {
		state["gone"], _ = json.Marshal(int64(time.Since(c.local.since) / time.Second))
	}
	data, err := state.encode()
	if err != nil {
		n.Close()
		c.exitOffline(exitFailed, lang.New("the terminal cannot move to another node: %s", err))
		return
	}
	r := resumption{state: data, size: c.size}
	if len(c.state) > 0 { // see sendUnackedInput
		r.input = bytes.Clone(c.unacked)
	}
	c.running.Go(func() {
		l, err := c.open(n, r)
		if !c.post(c.ctx, func() { c.handleOpenResult(n, l, r, err) }) && l != nil {
			l.Close()
			for range l.frames {
			}
		}
	})
}

func (c *client) handleOpenResult(n *node, l *nodeSession, r resumption, err error) {
	if err != nil {
		c.startOfflineEditor(n.address, time.Now())
		c.beginNodeSearch(n.address, false)
		return
	}
	if c.local != nil {
		c.local.clear()
		c.local = nil
	}
	c.link = l
	c.sent = len(r.input)
	if r.size != c.size {
		l.resize(c.size)
	}
	c.sendUnackedInput()
}
