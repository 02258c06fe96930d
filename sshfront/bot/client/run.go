package client

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"moniker/sshfront/internal/reconnect"
)

const (
	pause      = time.Second      // between two rounds of all nodes
	helloTime  = 15 * time.Second // for the answer to hello
	cutOffTime = 3 * time.Second  // at a node without a majority, which is longer than an election
	gapTime    = 20 * time.Second // to look for a node that has all missed messages
	maxLine    = 16 << 20
)

// trip is the state of Run.
type trip struct {
	*Client
	nick, after string
	admitted    bool      // by any node so far
	troubled    bool      // Trouble was called with an error last
	gapSince    time.Time // when the first of the nodes that were tried last lacked messages
}

// errQuit ends Run after the request quit.
var errQuit = errors.New("the program has quit")

// Run serves the client, and is called once. It returns nil when ctx ends or after the request quit. Otherwise the
// error says why it is of no use to go on: an *Error if the user may not stay, and else the errors of all nodes if
// none has let the client in yet.
func (c *Client) Run(ctx context.Context) error {
	defer c.stop()
	t := trip{Client: c, nick: c.config.Nick, after: c.config.After}
	last := ""
	for ctx.Err() == nil {
		began, nodes := time.Now(), slices.Clone(c.config.Nodes())
		if t.admitted {
			nodes = reconnect.Order(nodes, last)
		}
		var failed []error
		for _, node := range nodes {
			served, err := t.visit(ctx, node)
			if ctx.Err() != nil || err == errQuit {
				return nil
			} else if t.isFinal(err) {
				return err
			}
			t.report(node, err)
			failed = append(failed, fmt.Errorf("%s: %w", node, err))
			if served {
				last = node
				break
			}
		}
		if !t.admitted && !c.config.Persist {
			return cmp.Or(errors.Join(failed...), errors.New("there is no node"))
		}
		select {
		case <-ctx.Done():
		case <-time.After(pause - time.Since(began)):
		}
	}
	return nil
}

// stop ends all calls.
func (c *Client) stop() {
	c.mu.Lock()
	c.stopped = true
	c.mu.Unlock()
	for _, one := range c.take(func(*call) bool { return true }) {
		one.done(Event{}, ErrClosed)
	}
	c.ready.raise()
}

// isFinal reports whether every node would answer with an error.
func (t *trip) isFinal(err error) bool {
	var bye *Error
	switch {
	case !errors.As(err, &bye):
		return false
	case bye.Code == "erased": // to log in again would make the user again
		return true
	case t.config.Persist, t.admitted && bye.Code == "limit": // the sessions on a dead node count until its lease ends
		return false
	}
	return !slices.Contains([]string{"unreachable", "stopping", "silent"}, bye.Code)
}

func (t *trip) report(node string, why error) {
	if t.config.Trouble != nil && (why != nil || t.troubled) {
		t.config.Trouble(node, why)
	}
	t.troubled = why != nil
}

// visit serves one connection, and returns why it has ended. served reports that the node has let the client in.
func (t *trip) visit(ctx context.Context, node string) (served bool, err error) {
	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)
	conn, err := t.config.Dial(ctx, node)
	if err != nil {
		return false, err
	}
	var running sync.WaitGroup
	defer t.forgetConnection()
	defer running.Wait()
	defer end(nil)
	running.Go(func() {
		<-ctx.Done()
		conn.Close()
	})

	v := visit{trip: t, node: node, end: end, greeted: make(chan struct{})}
	v.giveUpIn(helloTime, errors.New("does not answer"))
	defer v.stay()
	hello := map[string]any{"do": "hello", "version": 1}
	for name, value := range map[string]string{"after": t.after, "nick": t.nick} {
		if value != "" {
			hello[name] = value
		}
	}
	if t.config.Person {
		hello["person"] = true
	}
	running.Go(func() { v.write(ctx, conn, hello) })
	err = v.read(ctx, conn)
	if ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	return v.served, err
}

// write sends the hello, and then requests until ctx ends. If a write fails, so does the next read.
func (v *visit) write(ctx context.Context, conn io.Writer, hello any) {
	_ = json.NewEncoder(conn).Encode(hello)
	for wake := v.greeted; ; wake = v.send {
		select {
		case <-wake:
		case <-ctx.Done():
			return
		}
		lines, withheld := v.unwritten(v.asks)
		for _, one := range withheld {
			one.done(Event{}, ErrNodeCannotAsk)
		}
		for _, line := range lines {
			_, _ = conn.Write(line)
		}
	}
}

// forgetConnection prepares the calls for the next node.
func (c *Client) forgetConnection() {
	for _, one := range c.take(func(one *call) bool {
		written := one.written
		one.written = false
		return one.cancelled || (written && one.Do == "command")
	}) {
		one.done(Event{}, &Error{Code: "unknown", Text: "It is not known whether the command was done."})
	}
}

// visit is the state of one connection.
type visit struct {
	*trip
	node    string // as Config.Nodes has it
	name    string // as it calls itself
	end     context.CancelCauseFunc
	greeted chan struct{}
	asks    bool // the node asks for consent; set before greeted is closed
	served  bool
	timer   *time.Timer
}

// giveUpIn ends the connection after a while, unless stay is called before.
func (v *visit) giveUpIn(d time.Duration, why error) {
	v.stay()
	v.timer = time.AfterFunc(d, func() { v.end(why) })
}

func (v *visit) stay() {
	if v.timer != nil {
		v.timer.Stop()
	}
}

// read handles lines until the connection is of no more use, and returns why.
func (v *visit) read(ctx context.Context, conn io.Reader) error {
	lines := bufio.NewScanner(conn)
	lines.Buffer(nil, maxLine)
	for lines.Scan() {
		var e Event
		if err := json.Unmarshal(lines.Bytes(), &e); errors.As(err, new(*json.SyntaxError)) {
			return errors.New("the connection has ended within a line")
		} // a field of another type is one that a later release has added
		if err := v.handle(ctx, e); err != nil {
			return err
		}
	}
	return cmp.Or(lines.Err(), errors.New("the connection has ended"))
}

func (v *visit) handle(ctx context.Context, e Event) error {
	switch e.Event {
	case "hello":
		if err := v.greet(e); err != nil {
			return err
		}
	case "done", "refused":
		return v.answered(e)
	case "bye":
		return errorOf(e)
	case "named":
		v.nick = e.Nick
	case "cut off":
		v.report(v.node, errors.New(strings.TrimPrefix(e.Text, v.name+" ")))
		if len(v.config.Nodes()) > 1 {
			v.giveUpIn(cutOffTime, errors.New("has no majority"))
		}
		return nil
	case "serving":
		v.stay()
		v.report(v.node, nil)
		return nil
	case "skipped":
		if e.Incomplete && v.looksFurther() {
			return errors.New("lacks older messages for now")
		}
		v.gapSince = time.Time{}
	default:
		v.after, v.gapSince = cmp.Or(e.ID, v.after), time.Time{}
	}
	v.deliver(ctx, e)
	return nil
}

func (v *visit) greet(e Event) error {
	if need := v.config.Needs; need != "" && !slices.Contains(e.Requests, need) {
		return errors.New("runs a release that is too old for this client")
	} else if v.served {
		return errors.New("has sent a second hello")
	}
	v.stay()
	v.name = e.Node
	v.asks = e.Person
	v.nick = e.Nick
	v.after = cmp.Or(v.after, e.ID)
	v.admitted = true
	v.served = true
	v.report(v.node, nil)
	close(v.greeted)
	return nil
}

// looksFurther reports whether to ask another node for the messages that this one lacks.
func (t *trip) looksFurther() bool {
	if t.gapSince.IsZero() {
		t.gapSince = time.Now()
	}
	return t.config.Persist || time.Since(t.gapSince) < gapTime
}

func (v *visit) answered(e Event) (err error) {
	first := true // a program may use an id again
	for _, one := range v.take(func(one *call) bool {
		is := first && one.written && one.ID == e.Request
		first = first && !is
		return is
	}) {
		if e.Event == "refused" {
			one.done(e, errorOf(e))
		} else {
			one.done(e, nil)
			if one.Do == "quit" {
				err = errQuit
			}
		}
	}
	return err
}

// LogTo returns a Trouble that writes a line to w. It leaves out what a node's last line has said already.
func LogTo(w io.Writer) func(node string, why error) {
	last := map[string]string{}
	return func(node string, why error) {
		if why == nil {
			clear(last)
			fmt.Fprintf(w, "%s: connected\n", node)
		} else if last[node] != why.Error() {
			last[node] = why.Error()
			fmt.Fprintf(w, "%s: %v\n", node, why)
		}
	}
}
