package resume

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/sshfront/internal/texts"
	"moniker/sshfront/lang"
)

const (
	dialStagger       = 500 * time.Millisecond // delay before the next node is dialled in parallel
	sequentialStagger = time.Hour              // a delay so long that nodes are dialled one at a time; used when the user may be prompted
	readyTimeout      = 10 * time.Second       // how long a node has to reply to ReadyRequest
	minBackoff        = 250 * time.Millisecond // initial delay between rounds of dialling; doubles each round
	maxBackoff        = 5 * time.Second
)

// RefusedError is a permanent error from Config.Dial, which a retry cannot fix. Either the user's keys were refused
// or the node's host key does not match.
type RefusedError struct{ Err error }

func (e *RefusedError) Error() string { return e.Err.Error() }

// In returns the error message in the given language.
func (e *RefusedError) In(l lang.Lang) string { return l.Error(e.Err) }

// Unwrap returns Err.
func (e *RefusedError) Unwrap() error { return e.Err }

// DisconnectError is returned by Config.Dial if a node disconnects during login, for example because it is full. Its
// value is the node's reason.
type DisconnectError string

func (e DisconnectError) Error() string { return string(e) }

// ErrKey is wrapped in the error from Config.Dial if the user's key or certificate cannot be used.
var ErrKey error = lang.New("your key cannot be used")

// NodeError describes why one node cannot serve the terminal.
type NodeError struct {
	Node string // the node's address, as in Config.Nodes
	Err  error
}

func (e *NodeError) Error() string { return e.In(lang.English) }

// In returns the error message in the given language.
func (e *NodeError) In(l lang.Lang) string { return e.Node + ": " + l.Error(e.Err) }

// Unwrap returns Err.
func (e *NodeError) Unwrap() error { return e.Err }

// notReadyError is the reason why a node that authenticated the user is temporarily unable to serve the terminal.
type notReadyError string

// errSuspended is the reason of a node that admits nobody after a restore.
var errSuspended = notReadyError(texts.LoginsSuspended.Error())

func (e notReadyError) Error() string { return string(e) }

// In returns the error message in the given language. The node sends the reason in English, because it does not know
// the client's language yet. A reason that this release does not know stays in English.
func (e notReadyError) In(l lang.Lang) string {
	if node, is := strings.CutSuffix(string(e), " cannot reach a majority"); is {
		return l.Text("%s cannot reach a majority", node)
	}
	if e == errSuspended {
		return texts.LoginsSuspended.In(l)
	}
	return string(e)
}

// nodeErrors holds one error per node. Its message has one line per error.
type nodeErrors []error

func (e nodeErrors) Error() string   { return e.In(lang.English) }
func (e nodeErrors) Unwrap() []error { return e }

func (e nodeErrors) In(l lang.Lang) string {
	var lines []string
	for _, err := range e {
		lines = append(lines, l.Error(err))
	}
	return strings.Join(lines, "\n")
}

// joinErrors combines errors into one error that can still be translated. It returns nil if there are none.
func joinErrors(errs []error) error {
	if len(errs) == 0 {
		return nil
	}
	return nodeErrors(errs)
}

// node is a connection to a node that is ready to serve the terminal.
type node struct {
	address string // the node's address, as in Config.Nodes
	name    string
	conn    *ssh.Client
}

// dialNode connects to a node and checks that it is ready to serve the terminal.
func (c *client) dialNode(ctx context.Context, address string) (*node, error) {
	conn, err := c.Dial(ctx, address)
	if err != nil {
		return nil, &NodeError{address, err}
	}
	late := context.AfterFunc(ctx, func() { conn.Close() })
	timer := time.AfterFunc(readyTimeout, func() { conn.Close() })
	ok, answer, err := conn.SendRequest(ReadyRequest, true, nil)
	timer.Stop()
	var is Ready
	switch {
	case !late():
		err = context.Cause(ctx)
	case err != nil:
		err = lang.New("does not answer")
	case !ok || ssh.Unmarshal(answer, &is) != nil:
		err = &RefusedError{lang.New("is not a moniker node")}
	case is.Trouble != "":
		err = notReadyError(is.Trouble)
	default:
		return &node{address, is.Node, conn}, nil
	}
	conn.Close()
	return nil, &NodeError{address, err}
}

// dialFirstReady tries each node once, and returns the first ready node or the errors of all nodes. It dials the next
// node when an attempt fails or after the stagger delay.
func (c *client) dialFirstReady(ctx context.Context, nodes []string, stagger time.Duration) (*node, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type result struct {
		node *node
		err  error
	}
	results := make(chan result, len(nodes))
	next := time.NewTimer(0)
	defer next.Stop()
	var errs []error
	for begun := 0; len(errs) < len(nodes); {
		select {
		case <-next.C:
			if begun == len(nodes) {
				continue
			}
			address := nodes[begun]
			begun++
			c.running.Go(func() {
				n, err := c.dialNode(ctx, address)
				results <- result{n, err}
			})
			next.Reset(stagger)
		case r := <-results:
			if r.node == nil {
				errs = append(errs, r.err)
				next.Reset(0)
				continue
			}
			rest := begun - len(errs) - 1
			c.running.Go(func() {
				for range rest {
					if other := <-results; other.node != nil {
						other.node.conn.Close()
					}
				}
			})
			return r.node, nil
		}
	}
	return nil, joinErrors(errs)
}

// search dials the nodes in rounds with backoff until one is ready, ctx ends, or all refuse the client permanently.
// After each unsuccessful round, it runs the failed callback on the event loop.
func (c *client) search(ctx context.Context, nodes []string, failed func(error)) {
	for wait := minBackoff; ctx.Err() == nil; wait = min(2*wait, maxBackoff) {
		n, err := c.dialFirstReady(ctx, nodes, dialStagger)
		drop := func() {
			if n != nil {
				n.conn.Close()
			}
		}
		if !c.post(ctx, func() {
			switch {
			case ctx.Err() != nil: // the search has ended meanwhile
				drop()
			case n != nil:
				c.handleNodeFound(n)
			default:
				failed(err)
			}
		}) {
			drop()
		}
		if n != nil || isRefusedByAll(err) {
			return
		}
		select {
		case <-ctx.Done():
		case <-time.After(wait/2 + rand.N(wait)): // jitter, so that a failed node's users do not retry in lockstep
		}
	}
}

// isRefusedByAll reports whether err shows that every node refused the client permanently.
func isRefusedByAll(err error) bool {
	all, ok := err.(interface{ Unwrap() []error })
	if !ok {
		return false
	}
	var is *RefusedError
	return !slices.ContainsFunc(all.Unwrap(), func(err error) bool { return !errors.As(err, &is) })
}

// dropNetworkErrors filters an error from dialFirstReady, removing the errors that only say that a node is
// unreachable. It returns nil if none remain.
func dropNetworkErrors(err error) error {
	all, ok := err.(interface{ Unwrap() []error })
	if !ok {
		return nil
	}
	return joinErrors(slices.DeleteFunc(slices.Clone(all.Unwrap()), func(err error) bool {
		return !errors.Is(err, ErrKey) && !errors.As(err, new(*RefusedError)) &&
			!errors.As(err, new(notReadyError)) && !errors.As(err, new(DisconnectError))
	}))
}

// formatReasons joins the distinct lines of an error into one line for the status row.
func formatReasons(l lang.Lang, err error) string {
	var all []string
	for line := range strings.Lines(l.Text("%v", err)) {
		line = strings.TrimSpace(line)
		if !slices.Contains(all, line) {
			all = append(all, line)
		}
	}
	return strings.Join(all, "; ")
}
