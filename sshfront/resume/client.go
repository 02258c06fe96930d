package resume

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"sync"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/sshfront/internal/reconnect"
	"moniker/sshfront/lang"
	"moniker/sshfront/line"
)

const (
	tick     = 250 * time.Millisecond
	escPause = 50 * time.Millisecond // after which a lone Esc is a key
	patience = 12                    // ticks that a node may be silent
	askEvery = 12                    // ticks between two questions whether the node is there, while nothing is typed
	maxTyped = 64 << 10              // bytes that no node has taken in yet; then the terminal waits
)

// Exit statuses of Run, beside those of a session.
const (
	exitFailed = 1
	exitNoNode = 3
)

// Terminal is the user's terminal. It is in raw mode.
type Terminal struct {
	Keys    <-chan []byte   // what is typed; closed when the terminal is gone
	Resized <-chan struct{} // has a value when Size may have changed
	Size    func() (width, height int)
	Screen  io.Writer
	Term    string // its type, as TERM has it
	Env     map[string]string
}

func (t *Terminal) dumb() bool { return t.Term == "" || t.Term == "dumb" }

func (t *Terminal) lang() lang.Lang { return lang.Choose("", t.Env) }

// Config is what Run needs.
type Config struct {
	Nodes []string // their addresses, in the order in which they are tried at the start
	// Learned returns the addresses of further nodes, which are tried when the terminal needs another
	// one. They may be out of the client's reach, so errors of the network are not shown. It may be nil.
	Learned func() []string
	// Dial connects to a node and authenticates. Several nodes may be dialled at a time.
	Dial func(ctx context.Context, address string) (*ssh.Client, error)
	// Open takes the terminal, once a node has let the user in.
	Open func() (Terminal, error)
}

// client carries the terminal. The goroutine that calls Run owns it, and others reach it by post.
type client struct {
	Config
	ctx      context.Context
	running  sync.WaitGroup
	events   chan func()
	terminal Terminal
	size     size

	state   held      // as the last node sent it
	typed   []byte    // what no node has in its state yet
	typedAt time.Time // when it last grew
	from    int64     // how many bytes were typed before that
	sent    int       // how many bytes of typed were sent to the present node
	drawn   []byte    // output whose state has not come yet
	ending  *Ending

	link       *link              // nil while there is no node
	next       *node              // that is to take the terminal from link
	stopSearch context.CancelFunc // nil unless there is a search
	refusal    error              // of this search, once all of Nodes refuse this client for good
	hopeful    bool               // a learned node may still take the terminal in this search
	learnedErr error              // of this search, without the errors of the network
	patience   int
	local      *local // draws while there is no node
	over       bool
	status     int
	err        error
}

// Run connects the terminal to a node, and to the next one when that fails, until the user leaves.
// It returns the exit status. An error has not been shown to the user yet.
func Run(ctx context.Context, cfg Config) (status int, err error) {
	ctx, cancel := context.WithCancel(ctx)
	c := &client{Config: cfg, ctx: ctx, events: make(chan func()), state: held{}, patience: patience}
	defer c.running.Wait()
	defer cancel()
	n, err := c.round(ctx, cfg.Nodes, inTurn)
	if err != nil {
		if refused(err) {
			return exitFailed, err
		}
		return exitNoNode, err
	}
	if c.terminal, err = cfg.Open(); err != nil {
		n.conn.Close()
		return exitFailed, err
	}
	c.measure()
	c.takeTo(n)
	c.loop()
	if c.link != nil {
		c.link.conn.Close()
		for range c.link.frames {
		}
	}
	if c.next != nil {
		c.next.conn.Close()
	}
	var title Title
	if c.state.field("title", &title) == nil && title.Saved { // no node has ended the session
		_, _ = io.WriteString(c.terminal.Screen, line.RestoreTitle)
	}
	_, _ = io.WriteString(c.terminal.Screen, line.End)
	return c.status, c.err
}

func (c *client) loop() {
	ticks := time.NewTicker(tick)
	defer ticks.Stop()
	for !c.over {
		var frames chan frame
		if c.link != nil {
			frames = c.link.frames
		}
		keys := c.terminal.Keys
		if len(c.typed) >= maxTyped {
			keys = nil
		}
		select {
		case p, ok := <-keys:
			if !ok {
				c.finish(exitFailed, nil)
				return
			}
			c.types(p)
		case f, ok := <-frames:
			if !ok {
				c.lost()
				continue
			}
			c.takes(f)
		case f := <-c.events:
			f()
		case <-c.terminal.Resized:
			c.measure()
		case <-ticks.C:
			c.tick()
		case <-c.ctx.Done():
			c.finish(exitFailed, nil)
		}
	}
}

// post has the loop call f. It reports false if ctx has ended before.
func (c *client) post(ctx context.Context, f func()) bool {
	select {
	case c.events <- f:
		return true
	case <-ctx.Done():
		return false
	}
}

func (c *client) finish(status int, err error) {
	c.over = true
	c.status = status
	c.err = err
}

// leave ends the program while there is no node, and shows what was not sent.
func (c *client) leave(status int, err error) {
	var typed Typed
	_ = c.state.field("typed", &typed)
	var drafts []Draft
	_ = c.state.field("drafts", &drafts)
	for _, d := range drafts {
		typed.Back = append(typed.Back, d.Lines...)
	}
	c.local.leave(typed)
	c.finish(status, err)
}

// types takes in what the user has typed.
func (c *client) types(p []byte) {
	if c.local != nil && c.local.mayLeave(time.Now()) && bytes.IndexByte(p, 0x03) >= 0 {
		c.leave(exitNoNode, nil)
		return
	}
	if string(p) == "\r" {
		p = []byte{'\r', Pause}
	}
	if bytes.HasSuffix(c.typed, []byte{0x1b}) && time.Since(c.typedAt) >= escPause {
		p = append([]byte{Pause}, p...)
	}
	c.typed, c.typedAt = append(c.typed, p...), time.Now()
	if c.local != nil {
		c.local.types(p)
	}
	c.sendTyped()
}

// sendTyped sends what was typed and not sent to the present node. It waits for the first state,
// because without one the next node could not know what the first one has done.
func (c *client) sendTyped() {
	if c.link != nil && len(c.state) > 0 && c.sent < len(c.typed) {
		c.link.write(bytes.Clone(c.typed[c.sent:]))
		c.sent = len(c.typed)
	}
}

// measure follows the size of the terminal.
func (c *client) measure() {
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

// takes acts on a frame of the node.
func (c *client) takes(f frame) {
	c.link.silent = 0
	switch f.kind {
	case Output:
		c.drawn = append(c.drawn, f.payload...)
	case Fields:
		if c.state.merge(f.payload) != nil {
			c.link.conn.Close() // it is not the protocol
			return
		}
		_, _ = c.terminal.Screen.Write(c.drawn)
		c.drawn = c.drawn[:0]
		var typed Typed
		_ = c.state.field("typed", &typed)
		if n := int(typed.Taken - c.from); n > 0 && n <= c.sent {
			c.typed = c.typed[n:]
			c.sent = c.sent - n
			c.from = typed.Taken
		}
		c.sendTyped()
		c.heedTrouble()
	case End:
		var e Ending
		if json.Unmarshal(f.payload, &e) == nil {
			c.ending = &e
		}
		c.link.conn.Close()
	}
}

// heedTrouble looks for another node while the present one is in trouble.
func (c *client) heedTrouble() {
	trouble := ""
	_ = c.state.field("trouble", &trouble)
	switch {
	case trouble != "" && c.stopSearch == nil && c.next == nil && len(c.Nodes)+len(c.learned()) > 1:
		c.beginSearch(c.link.address)
	case trouble == "" && c.stopSearch != nil:
		c.endSearch()
	}
}

func (c *client) learned() []string {
	if c.Learned == nil {
		return nil
	}
	return c.Learned()
}

// beginSearch looks for a node other than last, which is tried at the end. The learned ones have a search
// of their own, so that addresses that do not answer never delay those of Nodes. It begins when those have
// failed once, or after stagger.
func (c *client) beginSearch(last string) {
	ctx, cancel := context.WithCancel(c.ctx)
	c.stopSearch = cancel
	learned := reconnect.Order(c.learned(), last)
	c.refusal = nil
	c.learnedErr = nil
	c.hopeful = len(learned) > 0
	headStart, endHeadStart := context.WithTimeout(ctx, stagger)
	c.running.Go(func() {
		defer endHeadStart()
		c.search(ctx, reconnect.Order(c.Nodes, last), func(err error) {
			endHeadStart()
			c.notFound(err)
		})
	})
	if len(learned) > 0 {
		c.running.Go(func() {
			<-headStart.Done()
			c.search(ctx, learned, c.noneLearned)
		})
	}
}

func (c *client) endSearch() {
	if c.stopSearch != nil {
		c.stopSearch()
		c.stopSearch = nil
	}
}

// lost continues after a session has ended. All that the node has written was taken in before.
func (c *client) lost() {
	was := c.link
	if e := c.ending; e != nil && !e.MoveOn {
		c.finish(e.Status, nil)
		return
	}
	c.drawn = c.drawn[:0]
	c.sent = 0
	c.ending = nil
	if c.next == nil && c.stopSearch == nil {
		c.beginSearch(was.address)
	}
	c.link = nil
	c.drawLocally(c.terminal.lang().Text("%s does not answer", was.address))
	if n := c.next; n != nil {
		c.next = nil
		c.takeTo(n)
	}
}

// found goes to a node that can take the terminal.
func (c *client) found(n *node) {
	c.endSearch()
	if c.link != nil { // it is in trouble, and must not do anything more
		c.next = n
		c.link.conn.Close()
		return
	}
	c.takeTo(n)
}

// notFound records why none of Nodes takes the terminal.
func (c *client) notFound(err error) {
	if refused(err) {
		c.refusal = err
	}
	if c.local != nil {
		c.local.why = reasons(c.local.lang, err)
	}
	c.giveUpIfRefused()
}

// noneLearned records that no learned node takes the terminal. Only one that has let the user in is waited for.
func (c *client) noneLearned(err error) {
	var trouble troubleError
	c.hopeful, c.learnedErr = errors.As(err, &trouble), notOfNetwork(err)
	c.giveUpIfRefused()
}

func (c *client) giveUpIfRefused() {
	if c.refusal == nil || c.hopeful {
		return
	}
	c.endSearch()
	if c.link == nil {
		c.leave(exitFailed, c.refusal)
	}
}

// takeTo opens a session on a node.
func (c *client) takeTo(n *node) {
	state := held{}
	for name, value := range c.state {
		state[name] = value
	}
	if c.local != nil {
		state["gone"], _ = json.Marshal(int64(time.Since(c.local.since) / time.Second))
	}
	data, err := state.encode()
	if err != nil {
		n.conn.Close()
		c.leave(exitFailed, lang.New("the terminal cannot move to another node: %s", err))
		return
	}
	at := c.size
	c.running.Go(func() {
		l, err := c.open(n, data, at)
		if !c.post(c.ctx, func() { c.opened(n, l, at, err) }) && l != nil {
			l.conn.Close()
			for range l.frames {
			}
		}
	})
}

func (c *client) opened(n *node, l *link, at size, err error) {
	if err != nil {
		if c.local == nil {
			c.drawLocally(c.terminal.lang().Text("%s does not answer", n.address))
		}
		c.beginSearch(n.address)
		return
	}
	if c.local != nil {
		c.local.end()
		c.local = nil
	}
	c.link = l
	if at != c.size {
		l.resize(c.size)
	}
	c.sendTyped()
}

// tick asks whether the node is there, and gives it up after a silence. It counts ticks and no
// time, because none passes for a program that was suspended. It asks at once if the node has not taken
// in what was typed, and otherwise seldom, because a node answers for all its idle users.
func (c *client) tick() {
	if c.local != nil {
		c.local.tick(time.Now(), c.learnedErr)
	}
	l := c.link
	if l == nil {
		return
	}
	if !l.asked {
		l.rested++
		if l.rested < askEvery && len(c.typed) == 0 {
			return
		}
		l.asked = true
		l.silent = 0
		l.rested = 0
		c.running.Go(func() {
			if _, _, err := l.conn.SendRequest("keepalive@openssh.com", true, nil); err == nil {
				c.post(c.ctx, func() { l.asked, c.patience = false, patience })
			}
		})
		return
	}
	l.silent++
	if l.silent == c.patience {
		c.patience = min(2*c.patience, 8*patience) // the way may be slow, and not the node dead
		l.conn.Close()
	}
}
